apiVersion: v1
kind: ConfigMap
metadata:
  name: protogate
data:
  gateway.yaml: |
    memberships:
      # A client: the gateway only calls the C# members.
      - name: dotnet
        dialect: csharp
        cluster: orders
        listen: 0.0.0.0:8090
        advertise: ${POD_IP}:8090 # The members must be able to connect to the pod
        provider: { kubernetes: {} }
      # A member: the gateway hosts Order for the Go members. A pod can be a member of only one cluster.
      - name: go
        dialect: go
        cluster: orders-go
        listen: 0.0.0.0:8091
        advertise: ${POD_IP}:8091
        provider: { kubernetes: {} }
    nats: { url: nats://nats:4222 } # Remove this line if you have no NATS server
    http: { listen: 0.0.0.0:8080 } # The probes connect to the address of the pod
    schemas: [order.proto]
    federation:
      - { kind: Order, from: dotnet, to: [go] }
  # Replace this file by those of your members.
  order.proto: |
    syntax = "proto3";

    message PlaceOrder { string item = 1; }
    message Placed { string id = 1; }

    service Order {
      rpc Place (PlaceOrder) returns (Placed);
    }
