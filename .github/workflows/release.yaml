# A tag such as v1.2.3 makes a release: two images for both architectures, the chart, the program, checksums and licences.
#
# Each image carries an SBOM and its provenance. GitHub signs images, chart and files; `gh attestation verify` checks that.

name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

# Naming the shell turns on pipefail.
defaults:
  run:
    shell: bash

env:
  IMAGE: ghcr.io/${{ github.repository }}

jobs:
  # Each architecture compiles on a machine of its own kind.
  build:
    name: ${{ matrix.architecture }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    permissions:
      contents: read
      packages: write
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
      TOKEN: ${{ secrets.GITHUB_TOKEN }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: The tag is the version of Cargo.toml
        run: grep --quiet --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build and push the images
        run: |
          echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          docker buildx create --use
          for target in "" redis; do
            docker buildx build --file docker/Dockerfile --push --sbom=true --provenance=mode=max \
              --build-arg PROFILE=small --target "$target" \
              --build-arg VERSION="${GITHUB_REF_NAME#v}" --build-arg REVISION="$GITHUB_SHA" \
              --build-arg SOURCE="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
              --tag "${IMAGE,,}:${GITHUB_REF_NAME#v}${target:+-$target}-$ARCHITECTURE" .
          done
      - name: Take the program out of the image
        run: |
          container=$(docker create "${IMAGE,,}:${GITHUB_REF_NAME#v}-$ARCHITECTURE")
          docker cp "$container:/usr/local/bin/kvorum" kvorum
          tar -czf "kvorum-${GITHUB_REF_NAME#v}-linux-$ARCHITECTURE.tar.gz" kvorum LICENSE README.md
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.architecture }}
          path: "*.tar.gz"
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    env:
      GH_TOKEN: ${{ secrets.GITHUB_TOKEN }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          path: files
          merge-multiple: true
      - name: Join the images of both architectures
        id: image
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          name=${IMAGE,,} version=${GITHUB_REF_NAME#v}
          for suffix in "" -redis; do
            tag=$name:$version$suffix
            docker buildx imagetools create --tag "$tag" "$tag-amd64" "$tag-arm64"
            digest=$(docker buildx imagetools inspect "$tag" --format '{{.Manifest.Digest}}')
            echo "digest$suffix=$digest" >>"$GITHUB_OUTPUT"
          done
          echo "name=$name" >>"$GITHUB_OUTPUT"
      - name: List licences and checksums
        run: |
          cargo install cargo-deny --locked --version 0.20.2
          cargo deny --locked list --layout crate >files/licences.txt
          (cd files && sha256sum -- * >SHA256SUMS)
      - name: Sign the image
        uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - name: Sign the image that replaces Redis
        uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest-redis }}
          push-to-registry: true
      - name: Push the chart
        id: chart
        run: |
          registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts version=${GITHUB_REF_NAME#v}
          sed -i "s|^  repository: kvorum$|  repository: ${IMAGE,,}|" helm/kvorum/values.yaml
          helm package helm/kvorum
          echo "$GH_TOKEN" | helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          digest=$(helm push "kvorum-$version.tgz" "oci://$registry" 2>&1 | tee /dev/stderr | sed -n 's/^Digest: *//p')
          printf 'name=%s\ndigest=%s\n' "$registry/kvorum" "$digest" >>"$GITHUB_OUTPUT"
      - name: Sign the chart
        uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-name: ${{ steps.chart.outputs.name }}
          subject-digest: ${{ steps.chart.outputs.digest }}
          push-to-registry: true
      - name: Sign the files
        uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-path: files/*
      - name: Make the release
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes files/*
