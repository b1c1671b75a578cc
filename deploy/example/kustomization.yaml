# make example: the safekeepers of deploy/restore with some timelines, to try the operator on.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - ../restore
  - timelines.yaml
components:
  - ../image
# `make example` changes no safekeepers that lack it.
labels:
  - pairs:
      safekeeper.dev/example: "true"
