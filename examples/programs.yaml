# A gateway for the actors in python/counter.py, go/counter and shell/counter.sh. It needs Consul, and nats-server with JetStream.
memberships:
  - {
      name: dotnet,
      dialect: csharp,
      cluster: demo,
      listen: 127.0.0.1:0,
      provider: { consul: { url: "${CONSUL_URL:-http://127.0.0.1:8500}" } },
    }
nats: { url: "${NATS_URL:-nats://127.0.0.1:4222}" }
http: { listen: "${HTTP_LISTEN:-127.0.0.1:8080}" }
schemas: [../proto/demo]
programs:
  - { kind: Counter, in: dotnet, state: { bucket: COUNTERS } }
