# Every change: the checks of .ci/run, the image on a real engine, and the whole bundle with its dashboards.

name: test

on:
  push:
    branches: [main]
  pull_request:
  # Alert rules and dashboards meet new versions of their programs only by being tried.
  schedule:
    - cron: 23 4 * * 1

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    name: ${{ matrix.steps }}
    runs-on: ubuntu-24.04
    # The scripts take their programs from the packages of Debian.
    container: debian:bookworm
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        steps:
          - test
          - release fuzz simulate
          - fmt lint doc deny deployment
          - contract clients browser
          - planted
    env:
      STEPS: ${{ matrix.steps }}
    steps:
      - name: Install a compiler
        run: |
          apt-get update -qq
          apt-get install -qq --no-install-recommends ca-certificates curl gcc git libc6-dev python3
          curl --fail --silent --show-error --location https://sh.rustup.rs |
            sh -s -- -y --profile minimal --component clippy,rustfmt --default-toolchain 1.95
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Run the checks
        # The steps are separate words.
        run: |
          git config --global --add safe.directory "$PWD"
          read -ra steps <<< "$STEPS"
          .ci/run tools "${steps[@]}"
        shell: bash

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.95 --profile minimal && rustup default 1.95
      - run: tests/containers/run

  bundle:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      COMPOSE_PROFILES: monitoring,load
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: docker compose up --detach --wait --wait-timeout 600
      - run: python3 tests/deployment/bundle.py
      - name: The image has at most 60 MB
        run: |
          size=$(docker image inspect --format '{{.Size}}' kvorum)
          echo "$size bytes"
          ((size <= 60000000))
      - name: Show the logs
        if: failure()
        run: docker compose ps --all && docker compose logs --tail 200
