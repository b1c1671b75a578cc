# Needs Kubernetes 1.30. Before that, apply only permissions.yaml.
# Leaves the deletion of guarded pods to the operator. If an overlay moves or renames the operator, change its account below.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: safekeeper-operator-rollouts
  labels:
    safekeeper.dev/rollout-guard: "true"
spec:
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector:
      matchExpressions:
        - { key: safekeeper.dev/guarded, operator: Exists }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE], scope: "*" }
  matchConditions:
    - name: controllers
      expression: >-
        request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller',
        'system:serviceaccount:kube-system:replicaset-controller', 'system:kube-controller-manager']
  validations:
    # By the last two lines the policy ends with the operator's permission to evict, or with its namespace.
    - expression: >-
        has(oldObject.metadata.deletionTimestamp) ||
        namespaceObject.status.phase == 'Terminating' ||
        !has(oldObject.status.conditions) ||
        !oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') ||
        !authorizer.serviceAccount('safekeeper-operator', 'safekeeper-operator').group('').resource('pods').subresource('eviction').namespace(request.namespace).check('create').allowed() ||
        !authorizer.serviceAccount('safekeeper-operator', 'safekeeper-operator').group('coordination.k8s.io').resource('leases').namespace('safekeeper-operator').check('update').allowed()
      message: safekeeper-operator holds this deletion back, and replaces the pod once each timeline has a replica to spare
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: safekeeper-operator-rollouts
  labels:
    safekeeper.dev/rollout-guard: "true"
spec:
  policyName: safekeeper-operator-rollouts
  validationActions: [Deny]
---
# RBAC cannot limit the permission to create pods to dry runs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: safekeeper-operator-dry-runs
spec:
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: "*" }
  matchConditions:
    - name: operator
      # Also any other account that has the role, as when an overlay moves the operator. The last line spares those with `*`.
      expression: >-
        request.userInfo.username in ['system:serviceaccount:safekeeper-operator:safekeeper-operator'] ||
        request.userInfo.username.startsWith('system:serviceaccount:') &&
        authorizer.group('safekeeper.dev').resource('safekeeperclusters').namespace(request.namespace).name('ONLY-DRY-RUN').check('update').allowed() &&
        !authorizer.group('safekeeper.dev').resource('safekeeperclusters').namespace(request.namespace).check('update').allowed()
  validations:
    - expression: request.dryRun
      message: safekeeper-operator creates pods only in dry runs
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: safekeeper-operator-dry-runs
spec:
  policyName: safekeeper-operator-dry-runs
  validationActions: [Deny]
---
# In this file, so that it comes and goes with the policy above.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: safekeeper-operator-dry-runs
  namespace: neon
  labels:
    app.kubernetes.io/name: safekeeper-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: safekeeper-operator-dry-runs
subjects:
  - kind: ServiceAccount
    name: safekeeper-operator
    namespace: safekeeper-operator
