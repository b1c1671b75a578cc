apiVersion: apps/v1
kind: Deployment
metadata:
  name: safekeeper-operator
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
    app.kubernetes.io/component: safekeeper-operator
spec:
  # One replica works, the other one takes over within seconds.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: safekeeper-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: safekeeper-operator
        # The same under every name of a Helm release: `status` and NetworkPolicies find the pods by it.
        app.kubernetes.io/component: safekeeper-operator
    spec:
      serviceAccountName: safekeeper-operator
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: safekeeper-operator
      # No runAsUser: the image has a user, and OpenShift chooses its own.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: safekeeper-operator
          args: [operator, --health-listen, ":8080", --webhook=safekeeper-operator-webhook, --status-page=local]
          ports:
            - name: metrics
              containerPort: 8080
            - name: webhook
              containerPort: 9443
          # Liveness fails only when a restart helps. A standby is always ready, a leader once its caches are filled.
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
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
