apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: safekeeper-operator
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: safekeeper-operator
  podMetricsEndpoints:
    - port: metrics
      # Otherwise the namespace of a cluster would be replaced by that of the operator.
      honorLabels: true
