#!/bin/sh
# Builds all files of a release from the last commit in release/. Called by `make release` and publish.sh.
set -eu
version=${1:-}
image=${2:-$(sed -n 's/^ *newName: *//p' deploy/image/kustomization.yaml)}
fail() { echo "release: $*" >&2; exit 2; }
printf %s "$version" | grep -Eq '^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$' || fail "VERSION must be like 1.2.3, not \"$version\""
newest=$(git show HEAD:CHANGELOG.md | awk '$1 == "##" && !seen++ { print $2 }')
[ "$newest" = "$version" ] || fail "the last commit is not $version: the first section of its CHANGELOG.md is \"$newest\""
git show HEAD:test/compatibility/released.txt | grep -Fxq "release $version" ||
  fail "the public names of $version are not recorded: run RECORD_SURFACE=1 make test FILE=test/compatibility, and commit"
printf %s "$image" | grep -Eq '^[a-z0-9][a-z0-9.:-]*(/[a-z0-9._-]+)*$' || fail "IMAGE must be an address without a tag, not \"$image\""
command -v kubectl >/dev/null || fail "kubectl is missing: it renders the manifests"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf release
mkdir release
out=$(cd release && pwd)
git archive HEAD | tar -x -C "$work"
cd "$work"
npm version "$version" --no-git-tag-version --allow-same-version >/dev/null
IMG=$image:$version deploy/render.sh >"$out/install.yaml"
sed -i.old "s|newName: .*|newName: $image|; s|newTag: .*|newTag: $version|" deploy/image/kustomization.yaml
sed -i.old "s|^version: .*|version: $version|; s|^appVersion: .*|appVersion: $version|" deploy/chart/Chart.yaml
sed -i.old "s|^  repository: .*|  repository: $image|" deploy/chart/values.yaml
# Only the release workflow knows where a browser finds the runbooks of this version.
if [ -n "${GITHUB_REPOSITORY:-}" ]; then
  sed -i.old "s|^  runbookBaseUrl: .*|  runbookBaseUrl: $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$version|" deploy/chart/values.yaml
fi
find deploy -name '*.old' -delete

source=safekeeper-operator-source-$version.tar.gz
tar -czf "$out/$source" .
npm ci --loglevel=error >/dev/null
node scripts/pack.mjs "$out" >/dev/null
cp -R deploy/chart "$work/safekeeper-operator"
tar -czf "$out/safekeeper-operator-chart-$version.tgz" -C "$work" safekeeper-operator
cp dist/sbom.spdx.json dist/THIRD-PARTY-NOTICES.txt "$out"
cd "$out"
sha256sum -- * >SHA256SUMS
cat SHA256SUMS
echo "These files are in $out."
