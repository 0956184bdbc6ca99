apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: protogate
subjects:
  - { kind: ServiceAccount, name: protogate }
# If the gateway hosts nothing, use protogate-client. To change the role later, delete this binding first.
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: protogate-member }
