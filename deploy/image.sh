#!/bin/sh
# Builds the image $IMG, and pushes it or loads it into the local cluster $LOAD. Called by `make image`.
set -eu
. deploy/common.sh
check_image

case ${LOAD:-} in
  '')
    [ "${IMG#*/}" != "$IMG" ] || fail "IMG \"$IMG\" names no registry to push to. Add one, or set LOAD=kind or LOAD=minikube." ;;
  kind | minikube)
    command -v "$LOAD" >/dev/null || fail "$LOAD is not on the PATH"
    name=${IMG##*/}
    case ${name%:latest} in
      *:*) ;;
      *) fail "IMG needs a tag other than latest, or Kubernetes pulls the image although it is loaded" ;;
    esac ;;
  *) fail "LOAD must be kind or minikube, not \"$LOAD\"" ;;
esac

find_tool() {
  for tool in docker podman buildah; do
    if "$tool" info >/dev/null 2>&1; then echo "$tool"; return; fi
  done
  fail 'none of docker, podman and buildah works here. Start one, or set CONTAINER_TOOL.'
}
tool=${CONTAINER_TOOL:-$(find_tool)}

$tool build ${PLATFORM:+--platform "$PLATFORM"} --file deploy/Dockerfile --tag "$IMG" .
if [ -z "${LOAD:-}" ]; then $tool push "$IMG"; exit; fi

# Through an archive, because kind and minikube look for an image by name only in Docker.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
case $tool in
  *buildah* | *podman*) $tool push "$IMG" "docker-archive:$work/image.tar:$IMG" ;;
  *) $tool save --output "$work/image.tar" "$IMG" ;;
esac
case $LOAD in
  kind) kind load image-archive "$work/image.tar" ;;
  minikube) minikube image load "$work/image.tar" ;;
esac
