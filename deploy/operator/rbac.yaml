# Only the permissions that the operator uses. deploy/one-namespace limits them to one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters]
    verbs: [get, list, watch]
  # An object is read again before a recovery starts and after a conflict. The inventory creates objects for timelines, and
  # deletes its own when their timelines are gone.
  - apiGroups: [safekeeper.dev]
    resources: [safekeepertimelines]
    verbs: [get, list, watch, create, delete]
  # For server-side apply.
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters/status, safekeepertimelines/status]
    verbs: [patch]
  # The status page lists them.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list]
  # Tokens and certificates that a SafekeeperCluster in the same namespace refers to, and whether a pod's own exist.
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [get]
  # The ledger: what the operator has read of each timeline, for its successor and for the restore container.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create, patch, delete]
    resourceNames:
      - safekeeper-operator-ledger-0
      - safekeeper-operator-ledger-1
      - safekeeper-operator-ledger-2
      - safekeeper-operator-ledger-3
      - safekeeper-operator-ledger-4
      - safekeeper-operator-ledger-5
      - safekeeper-operator-ledger-6
      - safekeeper-operator-ledger-7
      - safekeeper-operator-ledger-8
      - safekeeper-operator-ledger-9
      - safekeeper-operator-ledger-10
      - safekeeper-operator-ledger-11
      - safekeeper-operator-ledger-12
      - safekeeper-operator-ledger-13
      - safekeeper-operator-ledger-14
      - safekeeper-operator-ledger-15
      - safekeeper-operator-ledger-16
  # For spec.discovery, and to reach pods that were replaced before DNS knows their addresses.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  # Holds evictions of safekeepers back while timelines have no replica to spare.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, watch, create, patch, delete]
  # To warn of a majority in one zone, and to restart no pod that its node would not take back.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: safekeeper-operator
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
---
# Leader election. The name of the lease depends on --namespace, so the rule has none.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: safekeeper-operator
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: safekeeper-operator
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: safekeeper-operator
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
