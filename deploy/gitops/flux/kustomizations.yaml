# The CRDs and the operator first, then what uses them.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: safekeeper-operator
  namespace: flux-system
spec:
  interval: 10m
  sourceRef:
    kind: GitRepository
    name: flux-system
  path: ./operator
  # Removing this Kustomization must not remove the CRDs, and with them everybody's settings.
  prune: false
  wait: true
  timeout: 5m
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: neon
  namespace: flux-system
spec:
  dependsOn:
    - name: safekeeper-operator
  interval: 10m
  sourceRef:
    kind: GitRepository
    name: flux-system
  path: ./neon
  prune: true
  wait: true
  timeout: 10m
  healthCheckExprs:
    - apiVersion: safekeeper.dev/v1alpha1
      kind: SafekeeperCluster
      failed: &failed status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')
      # A pause is intended, so it counts as healthy.
      current: &current status.conditions.exists(c, c.type in ['Ready', 'Paused'] && c.status == 'True')
    - apiVersion: safekeeper.dev/v1alpha1
      kind: SafekeeperTimeline
      failed: *failed
      current: *current
