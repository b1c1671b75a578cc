#!/bin/sh
# Prints the manifests of deploy/, or of its directory $1, with the image $IMG. It changes no file.
set -eu
. deploy/common.sh
check_image
overlay=${1:-.}
[ -d "deploy/$overlay" ] || fail "OVERLAY must be a directory of deploy/ like one-namespace, not \"$overlay\""

default=$(awk '$1 == "newName:" { name = $2 } $1 == "newTag:" { tag = $2 } END { print name ":" tag }' deploy/image/kustomization.yaml | tr -d \"\')
manifests=$(kubectl kustomize "deploy/$overlay")
printf '%s\n' "$manifests" | sed "s|\([ =]\)$default\$|\1$IMG|"
