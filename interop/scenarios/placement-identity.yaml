# Activation of virtual actors in C# clusters with the lookup PartitionIdentity: its directory, and the handover.

- id: cluster/4.4/directory
  title: Activates an identity as its directory node, and returns the same PID to later requests
  proves: [cluster/handover-needed, cluster/directory]
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Counter]
  steps:
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send: &activate
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "${new.identity}", kind: Counter } }
    - receive:
        {
          type: cluster.ActivationResponse,
          to: me,
          target_request_id: 5,
          body: { pid: { address: "${peer.address}", id: "/./" }, failed: false },
        }
      as: activation
    - send: { type: hello.Add, to: "${activation.body.pid.id}", from: "${kit.address}/me", body: { delta: 3 } }
    - receive: { type: hello.Total, to: me, body: { value: 3 } }
    - send: *activate
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { id: "${activation.body.pid.id}" } } }

- id: cluster/4.1/directory
  title: Asks the directory node of an identity for its PID
  proves: cluster/lookups
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - find_identity: { owner: "${kit.address}" }
      as: new
    - command: { op: where, kind: Hello, identity: "${new.identity}" }
    - receive:
        type: cluster.ActivationRequest
        to: $partition-identity
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello }, topology_hash: "/[1-9]/" }
    - result: { address: "${peer.address}" }

- id: cluster/4.4/forwards-to-directory-node
  title: Forwards a request with another topology hash to the directory node of the identity
  proves: cluster/directory
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - intercept: { type: cluster.ActivationRequest }
    - find_identity: { owner: "${kit.address}" }
      as: new
    - send:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello }, topology_hash: 1 }
    - receive:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello } }

- id: cluster/4.4/equal-hashes
  title: Does not forward a request with its own topology hash
  proves: cluster/directory
  level: should
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - command: { op: members }
    - result: { hash: "/./" }
      as: topology
    - find_identity: { owner: "${kit.address}" }
      as: new
    - send:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello }, topology_hash: "${topology.hash}" }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { address: "${peer.address}" } } }
    - receive_nothing: { type: cluster.ActivationRequest }

- id: cluster/4.4/asks-a-host
  title: Asks a member that hosts the kind once, and returns its reply to all requesters
  proves: cluster/directory
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - intercept: &request { type: cluster.ActivationRequest }
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send: &ask-for-kit-kind
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "${new.identity}", kind: "${kit.kind}" } }
    - send:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 6
        body: { cluster_identity: { identity: "${new.identity}", kind: "${kit.kind}" } }
    - receive:
        &asked {
          type: cluster.ActivationRequest,
          to: $partition-activator,
          body: { cluster_identity: { identity: "${new.identity}", kind: "${kit.kind}" } },
        }
      as: request
    - receive_nothing: *request
    - send: &activated
        type: cluster.ActivationResponse
        to: "${request.from}"
        target_request_id: "${request.sender_request_id}"
        body: { pid: { address: "${kit.address}", id: one } }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { address: "${kit.address}", id: one } } }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 6, body: { pid: { address: "${kit.address}", id: one } } }

- id: cluster/4.4/host
  title: Activates an identity for its directory node, and returns the topology hash of the request
  proves: cluster/directory
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    # protogate activates only for a member that has proved who it is. Its reply waits for this proof.
    - send: { type: actor.Touch, to: $partition-identity, from: "${kit.address}/me" }
    - receive: { type: actor.Touched, to: me }
    - send:
        type: cluster.ActivationRequest
        to: $partition-activator
        from: "${kit.address}/me"
        sender_request_id: 5
        body: { cluster_identity: { identity: "a-${unique}", kind: Hello }, topology_hash: 77 }
    - receive:
        {
          type: cluster.ActivationResponse,
          to: me,
          target_request_id: 5,
          body: { pid: { address: "${peer.address}", id: "/./" }, topology_hash: 77 },
        }

- id: cluster/4.4/failed-activation
  title: Replies with `failed` if the host cannot activate the identity, and asks again later
  proves: cluster/directory
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - intercept: *request
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send: *ask-for-kit-kind
    - receive: *asked
      as: request
    - send:
        {
          type: cluster.ActivationResponse,
          to: "${request.from}",
          target_request_id: "${request.sender_request_id}",
          body: { failed: true },
        }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { failed: true, pid: null } }
    - send: *ask-for-kit-kind
    - receive: *asked
      as: request
    - send: *activated

- id: cluster/4.4/pid-with-failed
  title: Stores a PID that arrives together with `failed`
  proves: cluster/directory
  level: observed
  for: [csharp-1]
  lookup: partition-identity
  node: member
  steps:
    - intercept: *request
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send: *ask-for-kit-kind
    - receive: *asked
      as: request
    - send:
        {
          type: cluster.ActivationResponse,
          to: "${request.from}",
          target_request_id: "${request.sender_request_id}",
          body: { failed: true, pid: { address: "${kit.address}", id: one } },
        }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5 }
    - send: *ask-for-kit-kind
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { address: "${kit.address}", id: one } } }

- id: cluster/4.4/activation-terminated
  title: Removes an identity after ActivationTerminated, but only if the PID is the stored one
  proves: cluster/directory
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - intercept: *request
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send: *ask-for-kit-kind
    - receive: *asked
      as: request
    - send: *activated
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5 }
    - send:
        type: cluster.ActivationTerminated
        to: $eventstream
        body: { pid: { address: "${kit.address}", id: other }, cluster_identity: { identity: "${new.identity}", kind: "${kit.kind}" } }
    - send: *ask-for-kit-kind
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { id: one } } }
    - send:
        type: cluster.ActivationTerminated
        to: $eventstream
        body: { pid: { address: "${kit.address}", id: one }, cluster_identity: { identity: "${new.identity}", kind: "${kit.kind}" } }
    - send: *ask-for-kit-kind
    - receive: *asked
      as: request
    - send: *activated

- id: cluster/4.4/handover
  title: Replies to an IdentityHandoverRequest with the activations that belong to the requester
  proves: [cluster/handover-needed, cluster/handover]
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - find_identity: { kind: Hello, at: "${peer.address}" }
      as: hello
    - send:
        type: cluster.IdentityHandoverRequest
        to: $partition-activator
        from: "${kit.address}/me"
        body:
          address: "${kit.address}"
          current_topology: &only-kit { topology_hash: 77, members: [{ host: "${kit.host}", port: "${kit.port}", id: a }] }
    - receive:
        type: cluster.RemoteIdentityHandover
        to: me
        from: "/./"
        body:
          chunk_id: 1
          final: true
          topology_hash: 77
          sent: "/[1-9]/"
          skipped: 0
          actors:
            address: "${peer.address}"
            actors:
              { $contains: { name: Hello, activations: { $contains: { identity: "${hello.identity}", activation_id: "${hello.id}" } } } }

- id: cluster/4.4/empty-handover
  title: Replies to an IdentityHandoverRequest with one empty chunk if no activation belongs to the requester
  proves: cluster/handover
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - find_identity: { kind: Hello, at: "${peer.address}" }
      as: hello
    - send:
        type: cluster.IdentityHandoverRequest
        to: $partition-activator
        from: "${kit.address}/me"
        body: { address: "other:1", current_topology: *only-kit }
    - receive:
        {
          type: cluster.RemoteIdentityHandover,
          to: me,
          from: "/./",
          body: { chunk_id: 1, final: true, topology_hash: 77, sent: 0, skipped: 0, actors: { address: "${peer.address}", actors: [] } },
        }

- id: cluster/4.4/delta-handover
  title: Leaves out activations that belonged to the requester before
  proves: cluster/handover
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - find_identity: { kind: Hello, at: "${peer.address}" }
      as: hello
    - send:
        type: cluster.IdentityHandoverRequest
        to: $partition-activator
        from: "${kit.address}/me"
        body: { address: "${kit.address}", current_topology: *only-kit, delta_topology: *only-kit }
    - receive:
        {
          type: cluster.RemoteIdentityHandover,
          to: me,
          from: "/./",
          body: { chunk_id: 1, final: true, topology_hash: 77, sent: 0, skipped: "/[1-9]/" },
        }

- id: cluster/4.4/rebalance
  title: Asks each member for its activations when the member list changes, and creates no activation before all have replied
  proves: [cluster/handover-needed, cluster/directory, cluster/rebalance]
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - intercept: { type: cluster.IdentityHandoverRequest, from: "/^${peer.address}/" }
    - join: second
    - receive: &handover-request
        type: cluster.IdentityHandoverRequest
        to: $partition-activator
        from: "/^${peer.address}/"
        body: { address: "${peer.address}", current_topology: { topology_hash: "/[1-9]/", members: { $contains: { id: "${second.id}" } } } }
      within: 15s
    - find_identity: { owner: "${peer.address}" }
      as: new
    - send:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 8
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello } }
    - receive_nothing: { to: me, target_request_id: 8 }
    - receive: *handover-request
      within: 4s
      as: request
    - send: &no-activations
        type: cluster.RemoteIdentityHandover
        to: "${request.from}"
        from: "${kit.address}/$partition-activator"
        body:
          {
            chunk_id: 1,
            final: true,
            topology_hash: "${request.body.current_topology.topology_hash}",
            actors: { address: "${kit.address}" },
          }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 8, body: { pid: { address: "${peer.address}" } } }
    - gossip: { "reb:done": { value: { topology_hash: "${request.body.current_topology.topology_hash}" } } }

- id: cluster/4.4/handover-after-dead-letter
  title: Asks a member again if its placement actor does not exist yet
  proves: cluster/rebalance
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - intercept: { type: cluster.IdentityHandoverRequest, from: "/^${peer.address}/" }
    - join: third
    - receive:
        &request-with-third {
          type: cluster.IdentityHandoverRequest,
          from: "/^${peer.address}/",
          body: { current_topology: { members: { $contains: { id: "${third.id}" } } } },
        }
      within: 15s
      as: request
    - gossip: { "reb:ready": { value: { topology_hash: "${request.body.current_topology.topology_hash}" } } }
    # Twice, because the node also repeats its request every 2 s, and the step `gossip` has used a part of this time.
    - &no-placement-actor
      send:
        { type: actor.DeadLetterResponse, to: "${request.from}", body: { target: { address: "${kit.address}", id: $partition-activator } } }
    - &asks-again
      receive: *request-with-third
      within: 1500ms
      as: request
    - *no-placement-actor
    - *asks-again
    - send: *no-activations

- id: cluster/4.4/chunk-without-actors
  title: Ignores a chunk without `actors`, and asks again
  proves: cluster/handover
  level: observed
  for: [csharp-1]
  lookup: partition-identity
  node: member
  steps:
    - intercept: { type: cluster.IdentityHandoverRequest, from: "/^${peer.address}/" }
    - join: fourth
    - receive:
        &asked-after-join {
          type: cluster.IdentityHandoverRequest,
          from: "/^${peer.address}/",
          body: { current_topology: { members: { $contains: { id: "${fourth.id}" } } } },
        }
      within: 15s
      as: request
    - send:
        type: cluster.RemoteIdentityHandover
        to: "${request.from}"
        from: "${kit.address}/$partition-activator"
        body: { chunk_id: 1, final: true, topology_hash: "${request.body.current_topology.topology_hash}" }
    - receive: *asked-after-join
      within: 4s
      as: request
    - send: *no-activations

- id: cluster/4.4/host-leaves
  title: Removes an identity from its directory after the host has left
  proves: cluster/rebalance
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - join: second
    # Otherwise a list from before the join would count as the list after the departure.
    - gossip: { "${gossip.topology}": { value: { members: { $contains: { id: "${second.id}" } } } } }
    - intercept: &to-host { type: cluster.ActivationRequest, to: $partition-activator }
    - find_identity: { owner: "${peer.address}" }
      as: one
    - find_identity: { owner: "${peer.address}" }
      as: two
    # Two members host the kind. Each of them gets one of the requests.
    - send: &ask-for-two
        - {
            type: cluster.ActivationRequest,
            to: $partition-identity,
            from: "${kit.address}/me",
            sender_request_id: 5,
            body: { cluster_identity: { identity: "${one.identity}", kind: "${kit.kind}" } },
          }
        - {
            type: cluster.ActivationRequest,
            to: $partition-identity,
            from: "${kit.address}/me",
            sender_request_id: 6,
            body: { cluster_identity: { identity: "${two.identity}", kind: "${kit.kind}" } },
          }
    - receive: *to-host
      as: request
    - send:
        {
          type: cluster.ActivationResponse,
          to: "${request.from}",
          target_request_id: "${request.sender_request_id}",
          body: { pid: { address: "${second.address}", id: one } },
        }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 5, body: { pid: { address: "${second.address}" } } }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 6, body: { pid: { address: "${second.address}" } } }
    - leave: second
    - gossip: { "${gossip.topology}": { value: { members: { $not: { $contains: { id: "${second.id}" } } } } } }
    - send: *ask-for-two
    # The directory replies after its rebalance, which can take 10 s.
    - receive: { type: cluster.ActivationRequest, to: $partition-activator, body: { cluster_identity: { identity: "${one.identity}" } } }
      within: 15s
      as: request
    - send: *activated
    - receive: { type: cluster.ActivationRequest, to: $partition-activator, body: { cluster_identity: { identity: "${two.identity}" } } }
      as: request
    - send: *activated

- id: cluster/4.4/host-leaves-before-answer
  title: Replies with `failed` if the host leaves while it activates an identity
  proves: cluster/rebalance
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - join: second
    - intercept: *to-host
    - intercept: *to-host
      by: second
    - find_identity: { owner: "${peer.address}" }
      as: one
    - find_identity: { owner: "${peer.address}" }
      as: two
    - send: *ask-for-two
    - receive: *to-host
      as: request
    - receive: *to-host
      by: second
    - send:
        {
          type: cluster.ActivationResponse,
          to: "${request.from}",
          target_request_id: "${request.sender_request_id}",
          body: { pid: { address: "${kit.address}", id: one } },
        }
    - receive: { type: cluster.ActivationResponse, to: me, body: { pid: { id: one } } }
    - leave: second
    - receive: { type: cluster.ActivationResponse, to: me, body: { failed: true } }
      within: 7s

- id: cluster/4.4/unreachable-member
  title: Creates no activation while an unreachable member is listed
  proves: cluster/unreachable-member
  level: observed
  for: [csharp]
  lookup: partition-identity
  node: member
  slow: true
  kinds: [Hello]
  steps:
    - register: { ID: "x-${unique}", Meta: { id: "${unique}" }, Address: 127.0.0.7, Port: 77 }
    - gossip: { "${gossip.topology}": { value: { members: { $contains: { id: "${unique}" } } } } }
    - find_identity: { owner: "${peer.address}" }
      as: new
    - wait: 11s
    - send:
        type: cluster.ActivationRequest
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 9
        body: { cluster_identity: { identity: "${new.identity}", kind: Hello } }
    - receive_nothing: { to: me, target_request_id: 9 }
    - register: { ID: "x-${unique}", Meta: { id: "${unique}" }, Address: 127.0.0.7, Port: 77, Checks: [critical] }
    - receive: { type: cluster.ActivationResponse, to: me, target_request_id: 9, body: { pid: { address: "${peer.address}" } } }

- id: cluster/4.4/push
  title: Sends its activations to the directory of each other member, and repeats a chunk that gets no reply
  proves: cluster/push-mode
  level: observed
  for: [csharp-1]
  flags: --mode push
  lookup: partition-identity
  node: member
  steps:
    - intercept: &pushed { type: cluster.RemoteIdentityHandover, to: $partition-identity, from: "/^${peer.address}/" }
    - join: second
    - receive: *pushed
      within: 15s
    - receive:
        {
          type: cluster.RemoteIdentityHandover,
          to: $partition-identity,
          from: "/^${peer.address}/",
          body: { chunk_id: 1, final: true, topology_hash: "/[1-9]/", actors: { address: "${peer.address}" } },
        }
      within: 4s
      as: chunk
    - send:
        type: cluster.IdentityHandoverAck
        to: "${chunk.from}"
        target_request_id: "${chunk.sender_request_id}"
        body: { chunk_id: 1, topology_hash: "${chunk.body.topology_hash}" }

- id: cluster/4.4/push-acknowledgement
  title: Acknowledges a chunk, and reports a different topology
  proves: cluster/push-mode
  level: must
  for: [csharp-1]
  flags: --mode push
  lookup: partition-identity
  node: member
  steps:
    - command: { op: members }
    - result: { hash: "/./" }
      as: topology
    - send:
        type: cluster.RemoteIdentityHandover
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 1
        body: { chunk_id: 1, final: true, topology_hash: 77, actors: { address: "${kit.address}" } }
    - receive:
        {
          type: cluster.IdentityHandoverAck,
          to: me,
          target_request_id: 1,
          body: { chunk_id: 1, topology_hash: 77, processing_state: INCORRECT_TOPOLOGY },
        }
    - send:
        type: cluster.RemoteIdentityHandover
        to: $partition-identity
        from: "${kit.address}/me"
        sender_request_id: 2
        body: { chunk_id: 1, final: true, topology_hash: "${topology.hash}", actors: { address: "${kit.address}" } }
    - receive:
        {
          type: cluster.IdentityHandoverAck,
          to: me,
          target_request_id: 2,
          body: { chunk_id: 1, topology_hash: "${topology.hash}", processing_state: 0 },
        }

- id: cluster/4.4/chunks
  title: Sends activations in chunks of the configured size
  proves: cluster/handover
  level: must
  for: [csharp-1]
  flags: --chunk 1
  lookup: partition-identity
  node: member
  kinds: [Hello]
  steps:
    - find_identity: { kind: Hello, at: "${peer.address}" }
      as: one
    - find_identity: { kind: Hello, at: "${peer.address}" }
      as: two
    - send:
        type: cluster.IdentityHandoverRequest
        to: $partition-activator
        from: "${kit.address}/me"
        body: { address: "${kit.address}", current_topology: *only-kit }
    - receive: { type: cluster.RemoteIdentityHandover, to: me, body: { chunk_id: 1, final: false, topology_hash: 77 } }
    - receive: { type: cluster.RemoteIdentityHandover, to: me, body: { chunk_id: 2, topology_hash: 77 } }
