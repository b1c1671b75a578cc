# The operator, and a Neon cluster that it heals.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: safekeeper-operator
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform.git
    targetRevision: main
    path: operator
  destination:
    server: https://kubernetes.default.svc
  syncPolicy:
    automated:
      selfHeal: true
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: neon
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform.git
    targetRevision: main
    path: neon
  destination:
    server: https://kubernetes.default.svc
  syncPolicy:
    automated:
      selfHeal: true
    # The CRDs may not be there yet.
    syncOptions: [SkipDryRunOnMissingResource=true]
    retry:
      limit: 10
