# For a gateway that hosts actors. It also writes labels on its own pod, as C# and Go members do.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: protogate-member
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list, watch, patch] }
