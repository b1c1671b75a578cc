{{/*
The name of all objects. As a dependency the chart adds its own name, because the parent's objects have that of the release.
*/}}
{{- define "safekeeper-operator.name" -}}
{{- $own := .Values.nameOverride | default .Chart.Name | lower | replace "_" "-" | trunc 25 | trimSuffix "-" }}
{{- $isDependency := contains "/charts/" .Template.BasePath }}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride }}
{{- else if and (or $isDependency .Values.nameOverride) (ne .Release.Name $own) }}
{{- .Release.Name | trunc (sub 49 (len $own) | int) | trimSuffix "-" }}-{{ $own }}
{{- else }}
{{- .Release.Name | trunc 50 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{/* The selector of a Deployment is immutable: a change here breaks `helm upgrade`. */}}
{{- define "safekeeper-operator.selector" -}}
app.kubernetes.io/name: {{ include "safekeeper-operator.name" . | quote }}
{{- end }}

{{/* Takes a list: the context, then maps of labels. The selector wins over these, and they win over commonLabels. */}}
{{- define "safekeeper-operator.labelsWith" -}}
{{- $root := first . }}
{{- $labels := dict }}
{{- range concat (list $root.Values.commonLabels) (rest .) (list (include "safekeeper-operator.selector" $root | fromYaml)) }}
{{- range $key, $value := . }}{{ $_ := set $labels $key (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- define "safekeeper-operator.labels" -}}
{{ include "safekeeper-operator.labelsWith" (list .) }}
{{- end }}

{{- define "safekeeper-operator.image" -}}
{{- with .Values.image }}
{{- if .digest }}
{{- .repository }}{{ with .tag }}:{{ . }}{{ end }}@{{ .digest }}
{{- else }}
{{- .repository }}:{{ .tag | default $.Chart.AppVersion }}
{{- end }}
{{- end }}
{{- end }}

{{/* Here and elsewhere a default is in the template, because `helm upgrade --reuse-values` ignores new ones in values.yaml. */}}
{{- define "safekeeper-operator.accountName" -}}
{{- if dig "create" true .Values.serviceAccount }}
{{- .Values.serviceAccount.name | default (include "safekeeper-operator.name" .) }}
{{- else }}
{{- required "serviceAccount.name must name an existing account when serviceAccount.create is false" .Values.serviceAccount.name }}
{{- end }}
{{- end }}

{{- define "safekeeper-operator.account" -}}
- kind: ServiceAccount
  name: {{ include "safekeeper-operator.accountName" . }}
  namespace: {{ .Release.Namespace }}
{{- end }}
