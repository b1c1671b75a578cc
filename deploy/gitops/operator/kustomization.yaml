# The operator at a fixed version. In your own repository one resource is enough: the address of this project with a tag, like
#   - https://git.example.com/safekeeper-operator.git//deploy?ref=v0.4.0
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../crds
  - ../../operator
images:
  - name: safekeeper-operator
    newName: registry.example.com/safekeeper-operator
    newTag: 0.4.0
