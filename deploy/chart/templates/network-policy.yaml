{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "safekeeper-operator.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: metrics
        - port: webhook
{{- end }}
