# The image for everything in deploy/. No registry has this name: `make deploy IMG=…` replaces it.
# For a plain `kubectl apply -k`, set `newName` and `newTag`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
images:
  - name: safekeeper-operator
    newName: safekeeper-operator
    newTag: 0.4.0
