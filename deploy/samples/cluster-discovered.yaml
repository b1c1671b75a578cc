# Safekeepers that the operator finds by the labels of their pods, here those of deploy/restore. With tokens take
# cluster-discovered-secure.yaml; for CAs see cluster-static-secure.yaml.
apiVersion: safekeeper.dev/v1alpha1
kind: SafekeeperCluster
metadata:
  name: neon
  namespace: neon
spec:
  discovery:
    pods:
      selector:
        matchLabels:
          app: safekeeper
      scheme: HTTP
      port: 7676
      # The name stays when a pod is replaced, its address does not.
      host: "{pod}.safekeepers.{namespace}.svc"
  # Needs the permissions of deploy/protection; see docs/guides/protection.md.
  protection:
    injectRestore: true
    failurePolicy: Fail
    guardRollouts: true
