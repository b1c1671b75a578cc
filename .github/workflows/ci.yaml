name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The tests build the earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      # For the S3 server of the tests.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  neon:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      NEON_IMAGE: ghcr.io/neondatabase/neon:release-9129
      COMPUTE_IMAGE: ghcr.io/neondatabase/compute-node-v17:release-compute-9073
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - uses: mamba-org/setup-micromamba@v2
      - name: Take the programs out of Neon's images
        run: |
          container=$(docker create "$NEON_IMAGE")
          docker cp "$container:/usr/local" "$RUNNER_TEMP/neon"
          container=$(docker create "$COMPUTE_IMAGE")
          docker cp "$container:/usr/local/bin/compute_ctl" "$RUNNER_TEMP/neon/bin"
          echo "NEON_BIN=$RUNNER_TEMP/neon/bin" >>"$GITHUB_ENV"
          echo "POSTGRES_DISTRIB_DIR=$RUNNER_TEMP/neon" >>"$GITHUB_ENV"
      - name: Allow user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make test-neon HISTORIES=all

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm audit --omit=dev --audit-level=high

  publish:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      # cosign signs with the identity of this workflow, so there is no key to keep.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: azure/setup-helm@v4
      - uses: sigstore/cosign-installer@v4.0.0
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Name the release
        # Registries take lower case only.
        run: |
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - run: make release
      - name: Publish the image
        run: |
          mkdir source
          tar -xzf "release/safekeeper-operator-source-$VERSION.tar.gz" -C source
          docker buildx build --platform linux/amd64,linux/arm64 --sbom=true \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.version=$VERSION" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" \
            --file source/deploy/Dockerfile --tag "$IMAGE:$VERSION" --metadata-file image.json --push source
          digest=$(jq -er '."containerimage.digest"' image.json)
          echo "IMAGE_BY_DIGEST=$IMAGE@$digest" >>"$GITHUB_ENV"
      - name: Publish the chart
        run: |
          helm push "release/safekeeper-operator-chart-$VERSION.tgz" "oci://$IMAGE/charts" 2>&1 | tee pushed.txt
          digest=$(grep -oP '^Digest: \Ksha256:[0-9a-f]{64}$' pushed.txt)
          echo "CHART_BY_DIGEST=$IMAGE/charts/safekeeper-operator@$digest" >>"$GITHUB_ENV"
      - name: Sign both, and attest their SBOM
        # By digest, because a tag could have moved. The chart has no dependencies, so its SBOM is that of the program it runs.
        run: |
          cosign sign --yes --recursive "$IMAGE_BY_DIGEST"
          cosign sign --yes "$CHART_BY_DIGEST"
          for subject in "$IMAGE_BY_DIGEST" "$CHART_BY_DIGEST"; do
            cosign attest --yes --type spdxjson --predicate release/sbom.spdx.json "$subject"
          done
          cosign sign-blob --yes --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS
      - name: Verify them as SECURITY.md tells users to
        run: |
          signer=(--certificate-oidc-issuer https://token.actions.githubusercontent.com
            --certificate-identity "$GITHUB_SERVER_URL/$GITHUB_WORKFLOW_REF")
          for subject in "$IMAGE:$VERSION" "$IMAGE/charts/safekeeper-operator:$VERSION"; do
            cosign verify "${signer[@]}" "$subject" >/dev/null
            cosign verify-attestation "${signer[@]}" --type spdxjson "$subject" >/dev/null
          done
          cosign verify-blob "${signer[@]}" --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS
      - name: Publish the manifest and the other files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          flags=(--verify-tag --generate-notes)
          if [[ $VERSION == *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" release/*
