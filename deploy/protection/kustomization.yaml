# Allows the operator to protect pods in the namespace neon. `kubectl safekeepers check` prints the same for any namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - permissions.yaml
  - rollout-guard.yaml
