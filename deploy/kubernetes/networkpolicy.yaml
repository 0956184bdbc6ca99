# If members or HTTP clients run in other namespaces, add them here.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: protogate
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: protogate }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {} # All pods in this namespace
    - from:
        # Prometheus. Replace "monitoring" if it runs in another namespace.
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
          podSelector:
            # Not matchLabels, because kustomize would add the labels of the gateway.
            matchExpressions: [{ key: app.kubernetes.io/name, operator: In, values: [prometheus] }]
      ports: [{ port: http }]
