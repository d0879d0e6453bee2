#!/usr/bin/env bash
# Installs the prebuilt tools of the deployment, container and Kubernetes tests into the cache directory. Source this file.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/kvorum
helm_version=4.2.0

as_root() {
    if ((EUID == 0)); then "$@"; else sudo "$@"; fi
}

# Puts a Python environment with the pinned packages of a test directory on the PATH.
use_python() { # use_python TESTS ENVIRONMENT
    if ! cmp -s "$1/constraints.txt" "$2/constraints.txt"; then
        rm -rf "$2"
        python3 -m venv "$2"
        "$2/bin/pip" install --quiet --disable-pip-version-check --no-compile \
            --requirement "$1/requirements.txt" --constraint "$1/constraints.txt"
        cp "$1/constraints.txt" "$2/constraints.txt"
    fi
    export PATH=$2/bin:$PATH
}

# Puts Helm on the PATH: the machine's own, or else the build of conda-forge.
use_helm() {
    local prefix=$cache/helm-$helm_version
    export PATH=$PATH:$prefix/bin
    command -v helm >/dev/null && return
    command -v micromamba >/dev/null || { echo "helm is missing: install Helm $helm_version, or micromamba" >&2 && return 1; }
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
        "kubernetes-helm=$helm_version" </dev/null
}
