# For a gateway that only calls actors. It reads the pods of the members, and writes nothing. Only the doctor needs get.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: protogate-client
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list, watch] }
