# make deploy OVERLAY=one-namespace: an operator for the namespace `neon`, without permissions in others.
# For another namespace change the name here and in rights.yaml. The CRDs come first: kubectl apply -k crds/
# Applied for a second namespace it would take the operator of the first one away: install several with Helm (docs/guides/deployment.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../operator
  - rights.yaml
components:
  - ../image
patches:
  - target:
      kind: Deployment
      name: safekeeper-operator
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --namespace=neon
  - patch: |-
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata:
        name: safekeeper-operator
