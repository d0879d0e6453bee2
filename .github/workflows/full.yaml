# Every night: the steps of `.ci/run full` in parallel jobs, and the whole bundle with its dashboards.

name: full

on:
  schedule:
    - cron: 23 4 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  gate:
    uses: $/.github/workflows/test.yaml

  kubernetes:
    uses: $/.github/workflows/kubernetes.yaml

  checks:
    name: ${{ matrix.steps }}
    strategy:
      fail-fast: false
      matrix:
        steps:
          - release install million portability
          - advisories doc
          - deployment generated
          - repeat
          - debug pages
          - instructions
          - upgrade
          - calm faults simulate linearize fuzz
          - contract browser
          - libraries
          - planted
    uses: $/.github/workflows/steps.yaml
    with:
      steps: ${{ matrix.steps }}

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.100 --profile minimal --component clippy && rustup default 1.100
      - name: Install micromamba
        run: |
          curl --fail --silent --show-error --location https://micro.mamba.pm/api/micromamba/linux-64/2.9.0 |
            sudo tar -xj -C /usr/local bin/micromamba
      - run: tests/containers/run
      - run: tests/bench/queues/run undo_workers
        if: ${{ !cancelled() }}
      - run: cargo clippy --profile quick --package kvorum-containers --all-targets -- -D warnings
        if: ${{ !cancelled() }}

  bundle:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        metrics: [scrape, otlp]
    env:
      COMPOSE_PROFILES: monitoring,load
      KVORUM_METRICS: ${{ matrix.metrics }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: docker compose up --detach --wait --wait-timeout 600
      - run: python3 tests/deployment/bundle.py
      - name: Show the logs
        if: failure()
        run: docker compose ps --all && docker compose logs --tail 200
