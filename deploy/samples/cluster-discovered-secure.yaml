# Safekeepers that require tokens and are found by the labels of their pods, here those of deploy/restore-secure. The Secret is
# in the same namespace and has a token with the scope safekeeperdata:
# kubectl create secret generic safekeeper-token -n neon --from-file=token --from-file=public-key.pem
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
  auth:
    tokenSecretRef:
      name: safekeeper-token
      key: token
  # Needs the permissions of deploy/protection; see docs/guides/protection.md.
  protection:
    injectRestore: true
    failurePolicy: Fail
    guardRollouts: true
