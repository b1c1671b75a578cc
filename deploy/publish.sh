#!/bin/sh
# Builds the release $1 from the last commit, pushes its image and chart below the address $2, signs them, and verifies the
# signatures. Called by `make publish`, also in the release workflow. $KEY is a private key of cosign; the workflow needs none.
set -eu
. deploy/common.sh
version=${1:-} image=${2:-}
case $image in
  */*) ;;
  *) fail "IMAGE must be an address in a registry like registry.example.com/safekeeper-operator, not \"$image\"" ;;
esac
[ -n "${KEY:-}${GITHUB_WORKFLOW_REF:-}" ] || fail 'KEY must name a private key: make one with "cosign generate-key-pair"'
for tool in buildah helm cosign; do command -v $tool >/dev/null || fail "$tool is not on the PATH"; done

work=$(mktemp -d)
list=localhost/safekeeper-operator-release:$$
trap 'rm -rf "$work"; buildah manifest rm "$list" >/dev/null 2>&1 || true' EXIT

# Only a registry on this machine may lack TLS.
if printf %s "$image" | grep -Eq '^(localhost|127\.0\.0\.1)(:[0-9]+)?/'; then tls=false plain=true; else tls=true plain=false; fi

if [ -n "${KEY:-}" ]; then
  # Before the long build, because it fails for a wrong password.
  cosign public-key --key "$KEY" >"$work/cosign.pub"
  # Nothing goes to the public transparency log, which would reveal the name of a private image.
  sign() { cosign "$@" --yes --key "$KEY" --use-signing-config=false --tlog-upload=false; }
  verify() { cosign "$@" --key "$work/cosign.pub" --insecure-ignore-tlog >/dev/null; }
else
  sign() { cosign "$@" --yes; }
  verify() {
    cosign "$@" --certificate-oidc-issuer https://token.actions.githubusercontent.com \
      --certificate-identity "$GITHUB_SERVER_URL/$GITHUB_WORKFLOW_REF" >/dev/null
  }
fi

echo '== the files'
deploy/release.sh "$version" "$image"

echo '== the image'
mkdir "$work/source"
tar -xzf "release/safekeeper-operator-source-$version.tar.gz" -C "$work/source"
# Buildah 1.28 does not tell the Dockerfile by itself.
builder=linux/$(buildah info --format '{{.host.arch}}')
for platform in linux/amd64 linux/arm64; do
  buildah build --layers --platform $platform --build-arg "BUILDPLATFORM=$builder" \
    --manifest "$list" --file "$work/source/deploy/Dockerfile" \
    --label "org.opencontainers.image.version=$version" --label "org.opencontainers.image.revision=$(git rev-parse HEAD)" \
    ${GITHUB_REPOSITORY:+--label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"} "$work/source"
done
buildah manifest push --all --tls-verify=$tls --digestfile "$work/digest" "$list" "docker://$image:$version"
pushed_image=$image@$(cat "$work/digest")

echo '== the chart'
chart=$image/charts/safekeeper-operator
helm push --plain-http=$plain "release/safekeeper-operator-chart-$version.tgz" "oci://$image/charts" >"$work/pushed" 2>&1 ||
  fail "helm could not push the chart: $(cat "$work/pushed")"
pushed_chart=$chart@$(grep '^Digest: ' "$work/pushed" | grep -Eo 'sha256:[0-9a-f]{64}')

echo '== the signatures'
# By digest, because a tag could have moved. The chart has no dependencies, so its SBOM is that of the program it runs.
sign sign --recursive "$pushed_image"
sign sign "$pushed_chart"
for subject in "$pushed_image" "$pushed_chart"; do sign attest --type spdxjson --predicate release/sbom.spdx.json "$subject"; done
sign sign-blob --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS

echo '== verifying them, as SECURITY.md tells users to'
for subject in "$image:$version" "$chart:$version"; do
  verify verify "$subject"
  verify verify-attestation --type spdxjson "$subject"
done
verify verify-blob --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS
printf 'Published and verified:\n  %s\n  %s\nThe other files are in release/.\n' "$pushed_image" "$pushed_chart"
