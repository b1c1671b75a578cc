# Safekeepers and pageservers find each other through it. It stores nothing.
apiVersion: v1
kind: Service
metadata:
  name: storage-broker
  namespace: neon
spec:
  selector:
    app: storage-broker
  ports:
    - name: grpc
      port: 50051
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: storage-broker
  namespace: neon
spec:
  selector:
    matchLabels:
      app: storage-broker
  template:
    metadata:
      labels:
        app: storage-broker
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: storage-broker
          image: ghcr.io/neondatabase/neon:release-9129
          command:
            - storage_broker
            - --listen-addr=0.0.0.0:50051
          ports:
            - name: grpc
              containerPort: 50051
          readinessProbe:
            tcpSocket: { port: grpc }
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
