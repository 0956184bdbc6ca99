# kubectl apply -k deploy/kubernetes --namespace <namespace of the members>
resources:
  - serviceaccount.yaml
  - role-client.yaml
  - role-member.yaml
  - rolebinding.yaml
  - configmap.yaml
  - deployment.yaml
  - service.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
images:
  - { name: protogate, newName: protogate, newTag: latest } # your image
