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
# For a second deployment in the same namespace, copy this folder, change the instance, and set nameSuffix.
labels:
  - { pairs: { app.kubernetes.io/instance: protogate }, includeSelectors: true }
images:
  - { name: protogate, newName: protogate, newTag: latest } # your image
