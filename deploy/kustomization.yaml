# make deploy: the CRDs, and the operator for all namespaces.
# Never run `kubectl delete -k deploy/`: it deletes the CRDs, and with them the settings of all clusters. `make undeploy` keeps them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crds
  - operator
components:
  - image
