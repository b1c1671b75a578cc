# Three safekeepers at fixed addresses that require tokens. The Secret is in the same namespace and has a token with the scope
# safekeeperdata:
# kubectl create secret generic safekeeper-token -n neon --from-file=token --from-file=public-key.pem
apiVersion: safekeeper.dev/v1alpha1
kind: SafekeeperCluster
metadata:
  name: neon
  namespace: neon
spec:
  safekeepers:
    - id: 1
      url: http://safekeeper-1.safekeepers.neon.svc:7676
    - id: 2
      url: http://safekeeper-2.safekeepers.neon.svc:7676
    - id: 3
      url: http://safekeeper-3.safekeepers.neon.svc:7676
  auth:
    tokenSecretRef:
      name: safekeeper-token
      key: token
  # For https addresses: CAs of the safekeepers' certificates. By default those of the system.
  # tls:
  #   caConfigMapRef:
  #     name: safekeeper-authorities
  #     key: ca.crt
