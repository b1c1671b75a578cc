# Three safekeepers whose pods refill an empty disk from the others before they start; see docs/guides/restore.md.
# Their ids are 1, 2 and 3, because computes read id 0 as "no safekeeper". Never change the id of a safekeeper: for a cluster
# that already has an id 0, remove `ordinals`, and let the list of peers begin with safekeeper-0.
apiVersion: v1
kind: Service
metadata:
  name: safekeepers
  namespace: neon
spec:
  clusterIP: None
  # Safekeepers must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: safekeeper
  ports:
    - name: pg
      port: 5454
    - name: http
      port: 7676
---
# The restore checks whether the other pods have disks, and does not wait for a pod that never existed.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: safekeeper
  namespace: neon
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: safekeeper
  namespace: neon
rules:
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: safekeeper
  namespace: neon
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: safekeeper
subjects:
  - kind: ServiceAccount
    name: safekeeper
    namespace: neon
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: safekeeper
  namespace: neon
spec:
  serviceName: safekeepers
  replicas: 3
  # Needs Kubernetes 1.27.
  ordinals:
    start: 1
  # With OrderedReady a pod that cannot start would block all later ones.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: safekeeper
  template:
    metadata:
      labels:
        app: safekeeper
    spec:
      serviceAccountName: safekeeper
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Preferences, so that the example also starts on one node. With three nodes or zones write DoNotSchedule.
      # The scheduler ignores the spread of nodes that lack one of its keys, so the anti-affinity covers clusters without zones.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: safekeeper
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: safekeeper
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: safekeeper
      # Refills an empty disk. Without it the safekeeper starts empty, and the operator restores it while it runs.
      initContainers:
        - name: restore
          image: safekeeper-operator:0.4.0
          args:
            - restore
            - --data-dir=/data
            - --id=$(POD_INDEX)
            # The operator's list of peers, which follows scaling and replacements.
            - --roster=/run/safekeeper-operator/roster
            # Until there is one. All pods have the same list, and each leaves itself out.
            - --peer=http://safekeeper-1.safekeepers:7676,http://safekeeper-2.safekeepers:7676,http://safekeeper-3.safekeepers:7676
            - --peer-claim=data-{pod}
            - --own-url=http://$(POD_NAME).safekeepers:7676
            # The remote storage of the safekeepers, if they have one: s3://bucket/prefix or azure://account/container/prefix.
            # - --remote-storage=s3://bucket/safekeeper
            # Wait until everything is restored or sealed.
            - --on-partial=wait
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # Needs Kubernetes 1.28.
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
          # Not more than the safekeeper requests, because a pod reserves the largest request of its containers permanently.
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
          volumeMounts:
            - name: data
              mountPath: /data
            - name: safekeeper-operator
              mountPath: /run/safekeeper-operator
              readOnly: true
      containers:
        - name: safekeeper
          image: ghcr.io/neondatabase/neon:release-9129
          command:
            - safekeeper
            - --datadir=/data
            - --id=$(POD_INDEX)
            - --listen-pg=0.0.0.0:5454
            - --listen-http=0.0.0.0:7676
            - --advertise-pg=$(POD_NAME).safekeepers:5454
            - --broker-endpoint=http://storage-broker:50051
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
          ports:
            - name: pg
              containerPort: 5454
            - name: http
              containerPort: 7676
          # This path needs no token.
          readinessProbe:
            httpGet: { path: /v1/status, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
      volumes:
        - name: safekeeper-operator
          projected:
            sources:
              # The ledger, in which the operator lists every timeline.
              - configMap: { name: safekeeper-operator-ledger-0, optional: true }
              - configMap: { name: safekeeper-operator-ledger-1, optional: true }
              - configMap: { name: safekeeper-operator-ledger-2, optional: true }
              - configMap: { name: safekeeper-operator-ledger-3, optional: true }
              - configMap: { name: safekeeper-operator-ledger-4, optional: true }
              - configMap: { name: safekeeper-operator-ledger-5, optional: true }
              - configMap: { name: safekeeper-operator-ledger-6, optional: true }
              - configMap: { name: safekeeper-operator-ledger-7, optional: true }
              - configMap: { name: safekeeper-operator-ledger-8, optional: true }
              - configMap: { name: safekeeper-operator-ledger-9, optional: true }
              - configMap: { name: safekeeper-operator-ledger-10, optional: true }
              - configMap: { name: safekeeper-operator-ledger-11, optional: true }
              - configMap: { name: safekeeper-operator-ledger-12, optional: true }
              - configMap: { name: safekeeper-operator-ledger-13, optional: true }
              - configMap: { name: safekeeper-operator-ledger-14, optional: true }
              - configMap: { name: safekeeper-operator-ledger-15, optional: true }
              - configMap: { name: safekeeper-operator-ledger-16, optional: true }
              # Last, so that no key of a ConfigMap replaces it.
              - downwardAPI:
                  items:
                    - path: roster
                      fieldRef:
                        fieldPath: metadata.annotations['safekeeper.dev/roster']
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
