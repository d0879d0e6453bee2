# Runs steps of .ci/run on Debian, whose packages the scripts install.

name: steps

on:
  workflow_call:
    inputs:
      steps:
        required: true
        type: string

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      # The tests of full disks mount file systems.
      options: --privileged
    timeout-minutes: 240
    env:
      STEPS: ${{ inputs.steps }}
      # The nightly run reports every failure. In a call, `github.workflow` is the first caller.
      KEEP_GOING: ${{ github.workflow == 'full' && 'yes' || '' }}
    steps:
      - name: Install Rust and micromamba
        run: |
          apt-get update -qq
          apt-get install -qq --no-install-recommends bzip2 ca-certificates curl docker.io gcc git libc6-dev make python3
          curl --fail --silent --show-error --location https://sh.rustup.rs |
            sh -s -- -y --profile minimal --component clippy,rustfmt --default-toolchain 1.100
          curl --fail --silent --show-error --location https://micro.mamba.pm/api/micromamba/linux-64/2.9.0 |
            tar -xj -C /usr/local bin/micromamba
        shell: bash
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          # The step `upgrade` builds earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - name: Run the steps
        run: |
          git config --global --add safe.directory '*'
          read -ra steps <<< "$STEPS"
          .ci/run ${KEEP_GOING:+--keep-going} tools "${steps[@]}"
        shell: bash
