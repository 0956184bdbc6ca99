# Gossip between members.

- id: cluster/6.2/topology
  title: Gossips its member list and the hash of this list
  proves: [cluster/gossip-keys, cluster/packages, cluster/topology-of-go]
  level: must
  node: member
  steps:
    - gossip:
        ${gossip.topology}:
          value:
            "@type": type.googleapis.com/cluster.ClusterTopology
            topology_hash: "${kit.topologyHash}"
            members: { $contains: { id: "${peer.id}" } }

- id: cluster/6.2/heartbeat-in-csharp
  title: Gossips a heartbeat with the number of actors of each kind
  proves: [cluster/gossip-keys, cluster/heartbeat-statistics]
  level: should
  for: [csharp]
  node: member
  kinds: [Hello]
  steps:
    - gossip:
        cluster:heartbeat:
          value:
            "@type": type.googleapis.com/cluster.MemberHeartbeat
            actor_statistics: { actor_count: { Hello: { $not: null } } }

- id: cluster/6.2/heartbeat-since-2024-04
  title: Gossips its heartbeat under the key `heartbeat`
  proves: cluster/gossip-keys
  level: should
  for: [go]
  node: member
  steps:
    - gossip: { heartbeat: { value: { "@type": type.googleapis.com/cluster.MemberHeartbeat } } }

- id: cluster/6.2/heartbeat-before-2024-04
  title: Gossips its heartbeat under the misspelled key `heathbeat`
  proves: cluster/gossip-keys
  level: observed
  for: [go-p]
  node: member
  steps:
    - gossip: { heathbeat: { value: { "@type": type.googleapis.com/cluster.MemberHeartbeat } } }

- id: cluster/6.4/member-id
  title: Writes the id of the receiver in `member_id`
  proves: [cluster/member-id-in-go, cluster/gossip-messages, cluster/packages]
  level: observed
  for: [go]
  node: member
  steps:
    - receive: { type: "${gossip.request}", to: "${names.gossip}", body: { member_id: "${kit.id}" } }

- id: cluster/6.5/member-id
  title: Writes its own id in `member_id`
  proves: cluster/member-id-in-csharp
  level: must
  for: [csharp]
  node: member
  steps:
    - receive: { type: "${gossip.request}", to: "${names.gossip}", body: { member_id: "${peer.id}" } }

- id: cluster/12.2/answer-gossip
  title: Replies to gossip within 500 ms
  proves: [cluster/gossip-time-limit, cluster/well-known-ids]
  level: must
  node: member
  steps:
    - send:
        type: ${gossip.request}
        to: ${names.gossip}
        from: ${kit.address}/me
        sender_request_id: 11
        body: { member_id: "${gossip.memberId}", state: {} }
    - receive: { type: "${gossip.response}", to: me, target_request_id: 11, body: { rejected: false } }
      within: 500ms

- id: cluster/6.5/stranger
  title: Rejects gossip from a node that is not a member
  proves: cluster/member-id-in-csharp
  level: should
  for: [csharp]
  node: member
  steps:
    - send:
        type: ${gossip.request}
        to: ${names.gossip}
        from: ${kit.address}/me
        sender_request_id: 12
        body: { member_id: "x${unique}", state: {} }
    - receive: { type: "${gossip.response}", to: me, target_request_id: 12, body: { rejected: true } }

- id: cluster/6.3/one-counter
  title: Numbers all its entries with one counter
  proves: cluster/gossip-merging
  level: observed
  node: member
  steps:
    - receive:
        type: ${gossip.request}
        body: { state: { members: { "${peer.id}": { values: { $contains: { sequence_number: '/\d\d/' } } } } } }
    - register: { ID: "x-${unique}", Meta: { id: "${unique}" }, Address: 127.0.0.7, Port: 77 }
    - gossip:
        ${gossip.topology}:
          value: { members: { $contains: { id: "${unique}" } } }
          sequence_number: '/\d\d/'

- id: cluster/6.3/forwarding
  title: Forwards the newest entries of other members, with its own timestamp
  proves: [cluster/gossip-merging, cluster/gossip-messages]
  level: must
  node: member
  steps:
    - join: second
    - register: { ID: "x-${unique}", Meta: { id: "${unique}" }, Address: 127.0.0.7, Port: 77 }
    - gossip: { "${gossip.topology}": { value: { members: { $contains: { id: "${unique}" } } } } }
    - send:
        - type: ${gossip.request}
          to: ${names.gossip}
          from: ${kit.address}/me
          body: &newer
            member_id: ${gossip.memberId}
            state:
              members:
                ${unique}:
                  values:
                    note:
                      sequence_number: 2
                      value: { "@type": type.googleapis.com/cluster.ClusterIdentity, identity: newer }
                      local_timestamp_unix_milliseconds: 1
        - type: ${gossip.request}
          to: ${names.gossip}
          from: ${kit.address}/me
          body:
            member_id: ${gossip.memberId}
            state:
              members:
                ${unique}:
                  values:
                    note:
                      sequence_number: 1
                      value: { "@type": type.googleapis.com/cluster.ClusterIdentity, identity: older }
                      local_timestamp_unix_milliseconds: 1
    - receive:
        type: ${gossip.request}
        from: "/^${peer.address}/"
        body:
          state:
            members:
              ${unique}:
                values:
                  note: { sequence_number: 2, value: { identity: newer }, local_timestamp_unix_milliseconds: '/^\d{13}$/' }
      by: second

- id: cluster/6.2/rebalance
  title: Gossips that it has finished the rebalance
  proves: cluster/gossip-keys
  level: must
  for: [csharp]
  lookup: partition-identity
  node: member
  steps:
    - gossip:
        reb:ready: { value: { "@type": type.googleapis.com/cluster.ReadyForRebalance, topology_hash: "${kit.topologyHash}" } }
        reb:done: { value: { "@type": type.googleapis.com/cluster.RebalanceCompleted, topology_hash: "${kit.topologyHash}" } }

- id: cluster/6.1/interval
  title: Sends gossip several times per second
  proves: cluster/gossip-interval
  level: should
  node: member
  steps:
    - receive: { type: "${gossip.request}" }
    - receive: { type: "${gossip.request}" }
      within: 700ms
    - receive: { type: "${gossip.request}" }
      within: 700ms

- id: cluster/7.1/first-gossip
  title: Sends gossip to a new member within a second
  proves: cluster/first-messages
  level: should
  node: member
  steps:
    - join: new
    - receive: { type: "${gossip.request}", from: "/^${peer.address}/" }
      by: new
      within: 1s

- id: cluster/6.5/unanswered
  title: Repeats an entry until the receiver has replied
  proves: cluster/sent-again
  level: should
  for: [csharp]
  node: member
  steps:
    - intercept: { type: "${gossip.request}" }
    - &register-x { register: { ID: "x-${unique}", Meta: { id: "x${unique}" }, Address: 127.0.0.7, Port: 77 } }
    - &topology-with-x
      receive:
        type: ${gossip.request}
        body:
          state:
            { members: { "${peer.id}": { values: { "${gossip.topology}": { value: { members: { $contains: { id: "x${unique}" } } } } } } } }
      as: request
    - *topology-with-x

- id: cluster/6.5/rejected
  title: Repeats an entry after the reply `rejected`
  proves: cluster/member-id-in-csharp
  level: should
  for: [csharp]
  node: member
  steps:
    - intercept: { type: "${gossip.request}" }
    - *register-x
    - *topology-with-x
    - send:
        { type: "${gossip.response}", to: "${request.from}", target_request_id: "${request.sender_request_id}", body: { rejected: true } }
    - *topology-with-x

- id: cluster/6.4/unanswered
  title: Sends an entry only once, even if the receiver does not reply
  proves: [cluster/sent-once, cluster/topology-of-go]
  level: observed
  for: [go-p, go-s]
  node: member
  steps:
    - intercept: { type: "${gossip.request}" }
    - *register-x
    - *topology-with-x
    - receive: { type: "${gossip.request}" }
    # That request can be an earlier one. So a node that repeats the entry gets two more intervals.
    - wait: 600ms
    - receive_nothing:
        type: ${gossip.request}
        body: { state: { members: { "${peer.id}": { values: { "${gossip.topology}": {} } } } } }

- id: cluster/6.4/own-member-id
  title: Does not send its entries to a member that writes its own id in `member_id`
  proves: cluster/member-id-in-go
  level: observed
  for: [go-p, go-s]
  node: member
  steps:
    # An entry is sent if an interval ends between these two steps. So the case tries it three times.
    - command: { op: gossip-set, key: "1${unique}", value: x }
    - result: true
    - &gossip-with-own-id
      send: { type: "${gossip.request}", to: "${names.gossip}", from: "${kit.address}/me", body: { member_id: "${kit.id}", state: {} } }
    - command: { op: gossip-set, key: "2${unique}", value: x }
    - result: true
    - *gossip-with-own-id
    - command: { op: gossip-set, key: "3${unique}", value: x }
    - result: true
    - *gossip-with-own-id
    - receive: { type: "${gossip.response}", to: me }
    - receive: { type: "${gossip.response}", to: me }
    - receive: { type: "${gossip.response}", to: me }
    - command: { op: gossip-set, key: "4${unique}", value: x }
    - gossip: { "4${unique}": {} }
    - gossip: { $not: { "1${unique}": {}, "2${unique}": {}, "3${unique}": {} } }

- id: cluster/6.4/request-without-state
  title: Continues to gossip after a request without `state`
  proves: cluster/missing-state
  level: must
  destructive: true
  restart: true
  node: member
  steps:
    # A new topology would start the gossip of a Go node again.
    - &kit-is-listed { gossip: { "${gossip.topology}": { value: { members: { $contains: { id: "${kit.id}" } } } } } }
    - &request-without-state
      send: { type: "${gossip.request}", to: "${names.gossip}", from: "${kit.address}/me", body: { member_id: "${gossip.memberId}" } }
    # `Touched` separates the gossip before the request from the gossip after it.
    - &touch { send: { type: actor.Touch, to: "${names.pubSubDelivery}", from: "${kit.address}/me", sender_request_id: 9 } }
    - &still-gossips
      receive:
        [
          { type: actor.Touched, target_request_id: 9 },
          { type: "${gossip.request}" },
          { type: "${gossip.request}" },
          { type: "${gossip.request}" },
        ]
      within: 2s

- id: cluster/6.4/state-after-restart
  title: Forgets its gossip after a request without `state`
  proves: cluster/missing-state
  level: observed
  for: [go-p, go-s]
  destructive: true
  restart: true
  node: member
  steps:
    - command: { op: gossip-set, key: "k${unique}", value: x }
    - gossip: { "k${unique}": {} }
    - *request-without-state
    - wait: 100ms
    - command: { op: gossip-get, key: "k${unique}" }
    - result: { "${peer.id}": null }

- id: cluster/6.4/empty-values
  title: Continues to gossip after an empty map of values
  proves: cluster/empty-values
  level: must
  destructive: true
  restart: true
  node: member
  steps:
    - *kit-is-listed
    - send:
        type: ${gossip.request}
        to: ${names.gossip}
        from: ${kit.address}/me
        body:
          member_id: ${gossip.memberId}
          state:
            members:
              x${unique}: {}
              y${unique}: { values: { note: { sequence_number: 1, value: { "@type": type.googleapis.com/cluster.ClusterIdentity } } } }
    - send:
        type: ${gossip.request}
        to: ${names.gossip}
        from: ${kit.address}/me
        body:
          member_id: ${gossip.memberId}
          state:
            members:
              x${unique}: { values: { note: { sequence_number: 1, value: { "@type": type.googleapis.com/cluster.ClusterIdentity } } } }
    - *touch
    - *still-gossips

- id: cluster/6.8/consensus-in-csharp
  title: Reaches consensus when all members gossip the same hash
  proves: cluster/consensus
  level: must
  for: [csharp-1]
  node: member
  steps:
    - command: { op: state }
    - result: { topologyConsensus: { reached: true, hash: "${kit.topologyHash}" } }

- id: cluster/6.8/consensus-in-go
  title: Does not reach consensus
  proves: cluster/consensus
  level: observed
  for: [go-p, go-s]
  node: member
  steps:
    - command: { op: state }
    - result: { memberId: "${peer.id}", consensus: null }
