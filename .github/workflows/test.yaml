# The gate: the steps of `.ci/run`, on every change.

name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

# In a call, `github.workflow` is the caller, so no other workflow cancels the gate of a release.
concurrency:
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    name: ${{ matrix.steps }}
    strategy:
      fail-fast: false
      matrix:
        steps:
          - build bugs test
          - fmt python chart deny lint
          - clients grpc large
    uses: $/.github/workflows/steps.yaml
    with:
      steps: ${{ matrix.steps }}

  smoke:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: cargo build --release --locked
      - run: tests/containers/run smoke
