# Requests to virtual actors: lookup, retries, and the end of an activation.

- id: cluster/4.1/lookup
  title: Asks the owner of an identity for its PID, and sends the request to this PID
  proves: cluster/lookups
  level: must
  node: member
  steps:
    - command:
        &request { op: request, kind: "${kit.kind}", identity: "r-${unique}", type: hello.HelloRequest, json: { name: Ann }, raw: true }
    - receive: &lookup { type: cluster.ActivationRequest, body: { cluster_identity: { identity: "r-${unique}", kind: "${kit.kind}" } } }
    - receive: { type: hello.HelloRequest, body: { name: Ann } }
    - result: { type: hello.HelloRequest, json: { name: Ann } }

- id: cluster/5.1/retry-after-dead-letter
  title: Sends a request again if the activation does not exist any more
  proves: cluster/retries
  level: must
  node: member
  steps:
    - intercept: { type: hello.HelloRequest }
    - command: *request
    - receive: { type: hello.HelloRequest, body: { name: Ann } }
      as: first
    - send:
        {
          type: actor.DeadLetterResponse,
          to: "${first.from}",
          target_request_id: "${first.sender_request_id}",
          body: { target: { address: "${kit.address}", id: "${first.to}" } },
        }
    - receive: { type: hello.HelloRequest, body: { name: Ann } }
      as: second
    - send: { type: hello.HelloResponse, to: "${second.from}", target_request_id: "${second.sender_request_id}", body: { message: Hello } }
    - result: { type: hello.HelloResponse, json: { message: Hello } }

- id: cluster/5.1/three-attempts
  title: Gives up after three refused lookups
  proves: cluster/retries
  level: observed
  for: [go-p, go-s]
  node: member
  steps:
    - intercept: *lookup
    - command: *request
    - receive: *lookup
      as: first
    - send:
        { type: cluster.ActivationResponse, to: "${first.from}", target_request_id: "${first.sender_request_id}", body: { failed: true } }
    - receive: *lookup
      as: second
    - send:
        { type: cluster.ActivationResponse, to: "${second.from}", target_request_id: "${second.sender_request_id}", body: { failed: true } }
    - receive: *lookup
      as: third
    - send:
        { type: cluster.ActivationResponse, to: "${third.from}", target_request_id: "${third.sender_request_id}", body: { failed: true } }
    - error: .
    - receive_nothing: *lookup

- id: cluster/5.1/not-sent-again
  title: Does not send a request again while it waits for the reply
  proves: cluster/retries
  level: observed
  for: [go-p, go-s]
  node: member
  slow: true
  steps:
    - intercept: { type: hello.HelloRequest }
    - command:
        {
          op: request,
          kind: "${kit.kind}",
          identity: "r-${unique}",
          type: hello.HelloRequest,
          json: { name: Ann },
          raw: true,
          timeoutMs: 8000,
        }
    - receive: { type: hello.HelloRequest, body: { name: Ann } }
      as: request
    - wait: 6s
    - receive_nothing: { type: hello.HelloRequest }
    - send:
        { type: hello.HelloResponse, to: "${request.from}", target_request_id: "${request.sender_request_id}", body: { message: Hello } }
    - result: { type: hello.HelloResponse, json: { message: Hello } }

- id: cluster/5.4/sent-again
  title: Sends a request again after 5 s, with the same sender and request id
  proves: [cluster/repeated-request, cluster/retries]
  level: observed
  for: [csharp-1]
  node: member
  steps:
    - intercept: { type: hello.HelloRequest }
    - command:
        {
          op: request,
          kind: "${kit.kind}",
          identity: "r-${unique}",
          type: hello.HelloRequest,
          json: { name: Ann },
          raw: true,
          timeoutMs: 20000,
        }
    - receive: { type: hello.HelloRequest, body: { name: Ann } }
      as: first
    - receive_nothing: { type: hello.HelloRequest }
    - receive: { type: hello.HelloRequest, to: "${first.to}", from: "${first.from}", sender_request_id: "${first.sender_request_id}" }
      within: 8s
    - send: { type: hello.HelloResponse, to: "${first.from}", target_request_id: "${first.sender_request_id}", body: { message: Hello } }
    - result: { type: hello.HelloResponse, json: { message: Hello } }

- id: cluster/5.1/lookups-time-out
  title: Gives up after lookups of 5 s in total, even if the caller waits longer
  proves: cluster/retries
  level: observed
  for: [csharp-1]
  node: member
  slow: true
  steps:
    - intercept: *lookup
    - command:
        { op: request, kind: "${kit.kind}", identity: "r-${unique}", type: hello.HelloRequest, json: { name: Ann }, timeoutMs: 60000 }
    - error: TimeoutException
      within: 20s

- id: cluster/4.1/disthash-time-limit
  title: Asks the owner again after 5 s without a reply
  proves: [cluster/lookups, cluster/retries]
  level: observed
  for: [go-p, go-s]
  node: member
  slow: true
  steps:
    - intercept: *lookup
    - command:
        { op: request, kind: "${kit.kind}", identity: "r-${unique}", type: hello.HelloRequest, json: { name: Ann }, timeoutMs: 10000 }
    - receive: *lookup
    - wait: 4s
    - receive_nothing: *lookup
    - receive: *lookup
      within: 2s
      as: second
    - send:
        {
          type: cluster.ActivationResponse,
          to: "${second.from}",
          target_request_id: "${second.sender_request_id}",
          body: { pid: { address: "${kit.address}", id: nobody } },
        }
    - error: .

- id: cluster/5.5/forgets-pid
  title: Looks up an activation again after its ActivationTerminated
  proves: cluster/forgotten-pid
  level: must
  for: [csharp]
  node: member
  steps:
    - command: *request
    - receive: *lookup
    - receive: { type: hello.HelloRequest }
      as: request
    - result: { type: hello.HelloRequest }
    - send: &terminated
        type: cluster.ActivationTerminated
        to: "${names.eventStream}"
        body:
          { pid: { address: "${kit.address}", id: "${request.to}" }, cluster_identity: { identity: "r-${unique}", kind: "${kit.kind}" } }
    - send: &after { type: actor.Touch, to: "nobody-${unique}", from: "${kit.address}/me", sender_request_id: 1 }
    - receive: &handled { to: me, target_request_id: 1 }
    - command: *request
    - receive: *lookup
    - result: { type: hello.HelloRequest }

- id: cluster/5.5/ignores-activation-terminated
  title: Still uses the PID of an activation after its ActivationTerminated
  proves: cluster/forgotten-pid
  level: observed
  for: [go-p, go-s]
  node: member
  steps:
    - command: *request
    - receive: *lookup
    - receive: { type: hello.HelloRequest }
      as: request
    - result: { type: hello.HelloRequest }
    - send: *terminated
    - send: *after
    - receive: *handled
    - command: *request
    - result: { type: hello.HelloRequest }
    - receive_nothing: *lookup

- id: cluster/5.5/activation-terminated
  title: Tells all members that an activation has ended
  proves: cluster/forgotten-pid
  level: should
  node: member
  kinds: [Counter]
  steps:
    - find_identity: { kind: Counter, at: "${peer.address}" }
      as: actor
    - send: { type: actor.PoisonPill, to: "${actor.id}" }
    - receive:
        type: cluster.ActivationTerminated
        to: "${names.eventStream}"
        body: { pid: { address: "${peer.address}", id: "${actor.id}" }, cluster_identity: { identity: "${actor.identity}", kind: Counter } }

- id: cluster/12.1/watched-activation
  title: Lets other nodes touch, watch and stop a virtual actor
  proves: cluster/required-messages
  level: must
  node: member
  kinds: [Counter]
  steps:
    - find_identity: { kind: Counter, at: "${peer.address}" }
      as: actor
    - send:
        - { type: actor.Watch, to: "${actor.id}", body: { watcher: { address: "${kit.address}", id: me } } }
        - { type: actor.Touch, to: "${actor.id}", from: "${kit.address}/me", sender_request_id: 1 }
    - receive: { type: actor.Touched, to: me, target_request_id: 1 }
    - send: { type: actor.Stop, to: "${actor.id}" }
    - receive: { type: actor.Terminated, to: me, body: { who: { address: "${peer.address}", id: "${actor.id}" }, why: 0 } }
    - receive: { type: cluster.ActivationTerminated, to: "${names.eventStream}", body: { pid: { id: "${actor.id}" } } }
    - send: { type: hello.Add, to: "${actor.id}", from: "${kit.address}/me", sender_request_id: 2 }
    - receive: { type: actor.DeadLetterResponse, to: me, target_request_id: 2 }

- id: cluster/5.4/deduplication
  title: Drops a request with the same sender and request id, if its kind opts in
  proves: [cluster/deduplication, cluster/repeated-request]
  level: observed
  for: [csharp-1]
  flags: --dedup
  node: member
  kinds: [Counter]
  steps:
    - join: second
    - find_identity: { kind: Counter, at: "${peer.address}" }
      as: counter
    - send:
        - { type: hello.Add, to: "${counter.id}", from: "${kit.address}/$17", sender_request_id: 5, body: { delta: 1 } }
        - { type: hello.Add, to: "${counter.id}", from: "${kit.address}/$17", sender_request_id: 5, body: { delta: 1 } }
        - { type: hello.Add, to: "${counter.id}", from: "${second.address}/$17", sender_request_id: 5, body: { delta: 1 } }
        - { type: hello.Add, to: "${counter.id}", from: "${kit.address}/me", sender_request_id: 5, body: { delta: 1 } }
        - { type: hello.Add, to: "${counter.id}", from: "${kit.address}/me", sender_request_id: 5, body: { delta: 1 } }
    - receive: { type: hello.Total, to: $17, target_request_id: 5, body: { value: 1 } }
    - receive: { type: hello.Total, to: me, target_request_id: 5, body: { value: 3 } }
    - receive: { type: hello.Total, to: me, target_request_id: 5, body: { value: 4 } }
