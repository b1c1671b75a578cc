{{- if .Values.crds.install }}
{{- range $path, $_ := .Files.Glob "files/safekeeper.dev_*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml | merge (dict "metadata" (dict "annotations" (dict "helm.sh/resource-policy" "keep"))) }}
{{- with omit (include "safekeeper-operator.labels" $ | fromYaml) "app.kubernetes.io/name" }}
{{- $_ := merge $crd.metadata (dict "labels" .) }}
{{- end }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
