{{- if dig "create" true .Values.serviceAccount }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "safekeeper-operator.accountName" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters]
    verbs: [get, list, watch]
  - apiGroups: [safekeeper.dev]
    resources: [safekeepertimelines]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters/status, safekeepertimelines/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list]
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create, patch, delete]
    resourceNames:
      {{- range until 17 }}
      - safekeeper-operator-ledger-{{ . }}
      {{- end }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if .Values.watchNamespace }}RoleBinding{{ else }}ClusterRoleBinding{{ end }}
metadata:
  name: {{ include "safekeeper-operator.name" . }}{{ if eq .Values.watchNamespace .Release.Namespace }}-timelines{{ end }}
  {{- with .Values.watchNamespace }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "safekeeper-operator.name" . }}
subjects: {{- include "safekeeper-operator.account" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "safekeeper-operator.name" . }}
subjects: {{- include "safekeeper-operator.account" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "safekeeper-operator.name" . }}-view
  labels:
    {{- include "safekeeper-operator.labels" . | nindent 4 }}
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
  name: {{ include "safekeeper-operator.name" . }}-edit
  labels:
    {{- include "safekeeper-operator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [safekeeper.dev]
    resources: [safekeeperclusters, safekeepertimelines]
    verbs: [create, update, patch, delete]
