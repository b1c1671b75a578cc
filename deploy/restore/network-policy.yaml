# Without tokens, whoever reaches the HTTP API of a safekeeper can delete its timelines.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: safekeeper
  namespace: neon
spec:
  podSelector:
    matchLabels:
      app: safekeeper
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
        # The operator, in whatever namespace.
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/component: safekeeper-operator
        # For Prometheus or a storage controller elsewhere: kubectl label namespace NAME safekeeper.dev/client=true
        - namespaceSelector:
            matchLabels:
              safekeeper.dev/client: "true"
    # Computes and pageservers may be anywhere. Remove this rule when their namespaces have the label above.
    - ports:
        - port: pg
