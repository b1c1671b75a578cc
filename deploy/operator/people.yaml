# Adds permissions for safekeepers to the roles `view`, `edit` and `admin` of Kubernetes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator-view
  labels:
    app.kubernetes.io/name: safekeeper-operator
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters, safekeepertimelines]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator-edit
  labels:
    app.kubernetes.io/name: safekeeper-operator
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters, safekeepertimelines]
    verbs: [create, update, patch, delete]
