{{- $component := dict "app.kubernetes.io/component" "safekeeper-operator" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labelsWith" (list . $component) | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "safekeeper-operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "safekeeper-operator.labelsWith" (list . $component .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "safekeeper-operator.accountName" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $overNodes := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" }}
      {{- with .Values.topologySpreadConstraints | default (list $overNodes) }}
      {{- $own := dict "matchLabels" (include "safekeeper-operator.selector" $ | fromYaml) }}
      topologySpreadConstraints:
        {{- range . }}
        {{- list (set (deepCopy .) "labelSelector" (.labelSelector | default $own)) | toYaml | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- $pod := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
      securityContext: {{- .Values.podSecurityContext | default dict | mergeOverwrite $pod | toYaml | nindent 8 }}
      {{- with .Values.extraVolumes }}
      volumes: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "safekeeper-operator.image" . | quote }}
          {{- if ne .Values.image.pullPolicy "IfNotPresent" }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- end }}
          args:
            - operator
            - --health-listen
            - ":8080"
            {{- if dig "webhook" true (.Values.protection | default dict) }}
            - --webhook={{ include "safekeeper-operator.name" . }}-webhook
            {{- end }}
            {{- with .Values.watchNamespace }}
            - --namespace={{ . }}
            {{- end }}
            - --status-page{{ if not .Values.statusPage }}=local{{ end }}
            {{- if ne .Values.logLevel "info" }}
            - --log-level={{ .Values.logLevel }}
            {{- end }}
            {{- with .Values.extraArgs }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.extraEnv }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: metrics
              containerPort: 8080
            - name: webhook
              containerPort: 9443
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            initialDelaySeconds: 5
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- $container := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
          securityContext: {{- .Values.containerSecurityContext | default dict | mergeOverwrite $container | toYaml | nindent 12 }}
          {{- with .Values.extraVolumeMounts }}
          volumeMounts: {{- toYaml . | nindent 12 }}
          {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "safekeeper-operator.name" . }}-metrics
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "safekeeper-operator.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "safekeeper-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "safekeeper-operator.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "safekeeper-operator.selector" . | nindent 6 }}
