{{- $name := include "safekeeper-operator.name" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-admission
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [{{ $name }}-webhook]
    verbs: [get, watch, update, delete]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingadmissionpolicies, mutatingadmissionpolicybindings]
    resourceNames: [{{ $name }}-webhook]
    verbs: [get, create, patch, delete]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicybindings]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies]
    verbs: [get]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-pods
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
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
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-dry-runs
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [create]
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters]
    resourceNames: [ONLY-DRY-RUN]
    verbs: [update]
{{- if dig "webhook" true (.Values.protection | default dict) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-webhook
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
spec:
  selector: {{- include "safekeeper-operator.selector" $ | nindent 4 }}
  ports:
    - name: webhook
      port: 9443
      targetPort: webhook
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: {{ $name }}-webhook
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-webhook
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-webhook]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-webhook
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-webhook
subjects: {{- include "safekeeper-operator.account" $ | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-webhook
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
{{- end }}
{{- with (.Values.protection | default dict).namespaces }}
{{- $hasPolicies := semverCompare ">=1.30-0" $.Capabilities.KubeVersion.Version }}
{{- range $namespace := . }}
{{- range ternary (list "pods" "dry-runs") (list "pods") $hasPolicies }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-{{ . }}
  namespace: {{ $namespace | quote }}
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-{{ . }}
subjects: {{- include "safekeeper-operator.account" $ | nindent 2 }}
{{- end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-admission
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-admission
subjects: {{- include "safekeeper-operator.account" $ | nindent 2 }}
{{- if $hasPolicies }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-rollouts
  labels: {{- include "safekeeper-operator.labelsWith" (list $ (dict "safekeeper.dev/rollout-guard" "true")) | nindent 4 }}
spec:
  {{- /* With the API server's defaults: Helm takes over what `check` has printed only if this is equal as a whole. */}}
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
    - expression: >-
        has(oldObject.metadata.deletionTimestamp) ||
        namespaceObject.status.phase == 'Terminating' ||
        !has(oldObject.status.conditions) ||
        !oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') ||
        !authorizer.serviceAccount('{{ $.Release.Namespace }}', '{{ include "safekeeper-operator.accountName" $ }}').group('').resource('pods').subresource('eviction').namespace(request.namespace).check('create').allowed() ||
        !authorizer.serviceAccount('{{ $.Release.Namespace }}', '{{ include "safekeeper-operator.accountName" $ }}').group('coordination.k8s.io').resource('leases').namespace('{{ $.Release.Namespace }}').check('update').allowed()
      message: safekeeper-operator holds this deletion back, and replaces the pod once each timeline has a replica to spare
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-rollouts
  labels: {{- include "safekeeper-operator.labelsWith" (list $ (dict "safekeeper.dev/rollout-guard" "true")) | nindent 4 }}
spec:
  policyName: {{ $name }}-rollouts
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-dry-runs
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
spec:
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: "*" }
  matchConditions:
    - name: operator
      expression: >-
        request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "safekeeper-operator.accountName" $ }}'] ||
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
  name: {{ $name }}-dry-runs
  labels: {{- include "safekeeper-operator.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}-dry-runs
  validationActions: [Deny]
{{- end }}
{{- end }}
