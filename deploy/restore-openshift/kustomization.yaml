# make deploy OVERLAY=restore-openshift: the safekeepers of deploy/restore without fixed users and groups, which OpenShift chooses
# itself.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../restore
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: safekeeper
        namespace: neon
      spec:
        template:
          spec:
            securityContext: { runAsUser: null, runAsGroup: null, fsGroup: null, fsGroupChangePolicy: null }
  - patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: storage-broker
        namespace: neon
      spec:
        template:
          spec:
            securityContext: { runAsUser: null }
