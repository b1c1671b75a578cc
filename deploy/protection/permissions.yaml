apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: safekeeper-operator-pods
  namespace: neon
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: safekeeper-operator-pods
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: safekeeper-operator-admission
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: safekeeper-operator-admission
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
