# What spec.protection needs. Nothing here touches a pod until deploy/protection binds the ClusterRoles.
apiVersion: v1
kind: Service
metadata:
  name: safekeeper-operator-webhook
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
spec:
  selector:
    app.kubernetes.io/name: safekeeper-operator
  ports:
    - name: webhook
      port: 9443
      targetPort: webhook
---
# The operator adds an entry for each cluster with spec.protection.injectRestore, and one for evictions where it can have no budget.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: safekeeper-operator-webhook
  labels:
    app.kubernetes.io/name: safekeeper-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator-admission
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  # Some API servers let only those give an object an owner who may delete it.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [safekeeper-operator-webhook]
    verbs: [get, watch, update, delete]
  # Adds the restore container while no operator runs. It can do no more than the webhook.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingadmissionpolicies, mutatingadmissionpolicybindings]
    resourceNames: [safekeeper-operator-webhook]
    verbs: [get, create, patch, delete]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicybindings]
    verbs: [list, watch]
  # Whether a policy that refuses a dry run depends on who asks.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies]
    verbs: [get]
  # Whether a pod can run only on its present node.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
---
# Bound in each namespace whose cluster has spec.protection.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator-pods
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets, deployments, replicasets]
    verbs: [get, list, watch]
  # An annotation makes a controller try again whose pod was refused while the webhook was away.
  - apiGroups: [apps]
    resources: [statefulsets/status, replicasets/status]
    verbs: [patch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [resourcequotas, limitranges]
    verbs: [list]
---
# Dry runs show whether the next pod would be admitted. A role of its own, so that it is never bound without the policy that
# refuses real pods. That policy knows the role's holders by the second rule, which allows nothing: no object can have that name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: safekeeper-operator-dry-runs
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [create]
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters]
    resourceNames: [ONLY-DRY-RUN]
    verbs: [update]
---
# The webhook's certificate; the operator's own pod, whose image it injects; and its own namespace, with which the webhook is deleted.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: safekeeper-operator-webhook
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [safekeeper-operator-webhook]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: safekeeper-operator-webhook
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: safekeeper-operator-webhook
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
---
# The operator fills it.
apiVersion: v1
kind: Secret
metadata:
  name: safekeeper-operator-webhook
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
