# Objects are named after the release; in a dependency, or with nameOverride, <release>-<name of this chart>.
nameOverride: ""
fullnameOverride: ""
# For all objects, and the pods.
commonLabels: {}

image:
  # Address of the image that `make image` has pushed, without its tag.
  repository: safekeeper-operator
  # When empty, the appVersion of the chart.
  tag: ""
  # sha256:…, which wins over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# One replica works, the others take over within seconds.
replicas: 2
# Limits the operator to this namespace. When empty, it manages all.
watchNamespace: ""
# A web page at port 8080 shows all clusters and timelines. False serves it only through kubectl port-forward, true to everybody
# who can reach the port.
statusPage: false
logLevel: info
extraArgs: []
# As in a container, for example [{name: HTTPS_PROXY, value: "http://proxy:3128"}].
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

protection:
  # Where the operator may change pods, as spec.protection of a SafekeeperCluster needs it.
  namespaces: []
  # False installs no webhook: `kubectl safekeepers check --patch` then adds the restore container.
  webhook: true

# CRDs are upgraded with the chart. They stay when it is uninstalled, because all settings depend on them.
crds:
  install: true

resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 512Mi
nodeSelector: {}
tolerations: []
affinity: {}
# When empty, over nodes where that is possible. A constraint without a labelSelector selects the operator's pods.
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# Merged over settings that meet the pod security standard "restricted".
podSecurityContext: {}
containerSecurityContext: {}
serviceAccount:
  create: true
  # When empty, the name of the other objects.
  name: ""
  annotations: {}

# Needs the Prometheus operator.
monitoring:
  enabled: false
  # For the PodMonitor and the PrometheusRule. kube-prometheus-stack ignores both without {release: <name of its release>}.
  labels: {}
  # By which Grafana's sidecar finds the dashboard. When empty, {grafana_dashboard: "1"}.
  dashboardLabels: {}
  # Where a browser shows the files of this release, such as https://git.example.com/safekeeper-operator/blob/main. Each alert then
  # has a runbook_url below that address. When empty, alerts name their runbook only by its path.
  runbookBaseUrl: ""
# Allows connections to the operator only on ports 8080 and 9443.
networkPolicy:
  enabled: false
