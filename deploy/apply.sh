#!/bin/sh
# Applies what render.sh prints, and waits until it can be used. Called by `make deploy` and `make example`.
set -eu
. deploy/common.sh
manifests=$(deploy/render.sh "$@")

if [ "${1:-}" = example ]; then
  foreign=$(kubectl get statefulsets,deployments -n neon -l '!safekeeper.dev/example' -o name)
  if echo "$foreign" | grep -Eq 'safekeepers?(-[0-9]+)?$|/storage-broker$'; then
    fail 'the namespace neon already has safekeepers or a storage broker, which the example would change. Try it on another cluster.'
  fi
  # The image of a Job is immutable.
  kubectl delete job example-timelines -n neon --ignore-not-found
fi

printf '%s\n' "$manifests" | kubectl apply -f -
objects=$(printf '%s\n' "$manifests" | kubectl get -f - --no-headers -o custom-columns=:.kind,:.metadata.namespace,:.metadata.name)
echo "$objects" | while read -r kind namespace name; do
  case $kind in
    CustomResourceDefinition) kubectl wait "crd/$name" --for=condition=Established --timeout=1m; continue ;;
    Deployment) set -- rollout status ;;
    Job) set -- wait --for=condition=Complete ;;
    *) continue ;;
  esac
  [ "${WAIT:=5m}" != 0 ] || continue
  kubectl "$@" "$kind/$name" -n "$namespace" --timeout="$WAIT" && continue
  kubectl get pods -n "$namespace" >&2
  fail "$kind $name is not ready after $WAIT. Run \`kubectl describe pods -n $namespace\`."
done
