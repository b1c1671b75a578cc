# make deploy OVERLAY=restore-secure: the safekeepers of deploy/restore with tokens. They need this Secret:
# kubectl create secret generic safekeeper-token -n neon --from-file=token --from-file=public-key.pem
# `token` has a token with the scope safekeeperdata, `public-key.pem` the key that verifies tokens.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../restore
patches:
  - target:
      kind: StatefulSet
      name: safekeeper
    path: tokens.yaml
