{{- if .Values.monitoring.enabled }}
{{- range list "files/pod-monitor.yaml" "files/prometheus-rule.yaml" }}
{{- $object := $.Files.Get . | fromYaml }}
{{- $_ := set $object.metadata "name" (include "safekeeper-operator.name" $) }}
{{- $_ := set $object.metadata "namespace" $.Release.Namespace }}
{{- $_ := set $object.metadata "labels" (include "safekeeper-operator.labelsWith" (list $ $.Values.monitoring.labels) | fromYaml) }}
{{- if $object.spec.selector }}{{ $_ := set $object.spec.selector "matchLabels" (include "safekeeper-operator.selector" $ | fromYaml) }}{{ end }}
{{- with $base := $.Values.monitoring.runbookBaseUrl }}
{{- range $object.spec.groups }}
{{- range .rules }}
{{- $_ := set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $base) .annotations.runbook) }}
{{- end }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "safekeeper-operator.name" . }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labelsWith" (list . (.Values.monitoring.dashboardLabels | default (dict "grafana_dashboard" "1"))) | nindent 4 }}
data:
  dashboard.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
