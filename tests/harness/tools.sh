# shellcheck shell=bash
# Shared by the test scripts: installs their tools into the cache directory, and finds the program under test.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/kvorum
export PYTHONPYCACHEPREFIX=$cache/bytecode PYTHONPATH=$root/tests/harness

as_root() {
    if ((EUID == 0)); then "$@"; else sudo "$@"; fi
}

# Installs the requirements.txt of a test directory, by default this one, into a Python environment. Sets `tools` to its path.
# shellcheck disable=SC2120 # the arguments are optional
install_python_tools() { # install_python_tools [TESTS ENVIRONMENT]
    local tests=${1:-$root/tests/harness}
    tools=${2:-$cache/python}
    cmp -s "$tests/constraints.txt" "$tools/constraints.txt" && return
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install --quiet --disable-pip-version-check --no-compile \
        --requirement "$tests/requirements.txt" --constraint "$tests/constraints.txt"
    cp "$tests/constraints.txt" "$tools/constraints.txt"
}

# Installs a package of Debian, unless one of its programs, or a file with an absolute path, is there.
install_debian_tool() { # install_debian_tool PROGRAM PACKAGE
    if [[ $1 == /* && -e $1 ]] || command -v "$1" >/dev/null; then return; fi
    as_root apt-get update -qq
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "$2" >&2
}

# Installs a package of conda-forge, and appends its programs to PATH.
install_conda_tool() { # install_conda_tool NAME=VERSION
    local prefix=$cache/conda/${1/=/-}
    if [[ ! -e $prefix/installed ]]; then
        command -v micromamba >/dev/null || { echo "micromamba is needed to install $1" >&2 && return 1; }
        micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$1"
        touch "$prefix/installed"
    fi
    PATH=$PATH:$prefix/bin
}

install_helm() {
    command -v helm >/dev/null || install_conda_tool kubernetes-helm=4.2.0
}

target_directory() {
    (cd "$root" && cargo metadata --no-deps --format-version 1) |
        python3 -c 'import json, sys; print(json.load(sys.stdin)["target_directory"])'
}

# Builds the program and sets KVORUM_BIN, unless that names a program already.
build_kvorum() {
    [[ -z ${KVORUM_BIN:-} ]] || return 0
    (cd "$root" && cargo build --quiet --release)
    KVORUM_BIN=$(target_directory)/release/kvorum
    export KVORUM_BIN
}
