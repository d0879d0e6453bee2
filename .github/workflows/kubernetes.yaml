# Tests the chart on real clusters: runs tests/kubernetes on the three newest versions of Kubernetes.

name: kubernetes

on:
  push:
    branches: [main]
  pull_request:
    paths: [.github/workflows/kubernetes.yaml, docker/**, helm/**, src/**, tests/kubernetes/**]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: kubernetes-${{ github.ref }}
  cancel-in-progress: true

jobs:
  chart:
    name: Kubernetes ${{ matrix.version }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # The images that were made for KIND. Another release of kind has others.
        include:
          - version: 1.37.0
            digest: sha256:a1ed56cfb0e7b93589bdf97c8cd566405a265939e3620fc4f5de89adff580ae5
          - version: 1.36.4
            digest: sha256:099e049362a1526b2db71494e1947aae99bd16290d7c895f2b7ea312e3cbfaed
          - version: 1.35.8
            digest: sha256:07b2536e30b803ed61d1677a79df6115f798ce64c80f9e22f6ed45afd09323c0
    env:
      KIND: v0.33.0
      NODE: kindest/node:v${{ matrix.version }}@${{ matrix.digest }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Build the image
        run: |
          docker buildx build --load --file docker/Dockerfile --build-arg PROFILE=dev --tag kvorum:test .
          docker tag kvorum:test kvorum:second
      - name: Start a cluster
        run: |
          go install "sigs.k8s.io/kind@$KIND"
          kind=$(go env GOPATH)/bin/kind
          "$kind" create cluster --image "$NODE" --config tests/kubernetes/kind.yaml --wait 5m
          "$kind" load docker-image kvorum:test kvorum:second
      - name: Install micromamba
        run: |
          curl --fail --silent --show-error --location https://micro.mamba.pm/api/micromamba/linux-64/2.9.0 |
            sudo tar -xj -C /usr/local bin/micromamba
      - name: Run the tests
        run: KUBECONFIG=$HOME/.kube/config tests/kubernetes/run all
