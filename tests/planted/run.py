#!/usr/bin/env python3
"""Plants known bugs, one at a time, and expects a test to catch each. src/docs/testing.md has the format of a bug.

Bugs go into a copy of the tree with a target directory of its own, so cargo never takes a build with a bug for the
build of the checkout. Both stay in the cache directory.
"""

import argparse
import fcntl
import os
import re
import shutil
import subprocess
import sys
import time
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kvorum/planted"
TREE = CACHE / "tree"
LOG = CACHE / "log"
TEST_TIMEOUT_S = 600


class BugError(Exception):
    """A bug cannot be planted, or its test does not catch it."""


def edited_files(bug, sources):
    """Returns the files that a bug changes. Any run of white space matches any other, so indentation may change."""
    edited = {}
    for edit in bug["edit"]:
        pattern = re.compile(r"\s+".join(map(re.escape, edit["replace"].split())))
        matches = [(path, match) for path, text in (sources | edited).items() for match in pattern.finditer(text)]
        if len(matches) != 1:
            raise BugError(f"{len(matches)} places match: {edit['replace'].strip().splitlines()[0]}")
        path, match = matches[0]
        edited[path] = match.string[: match.start()] + edit["by"].strip() + match.string[match.end() :]
    return edited


def read_sources(tree):
    return {path: path.read_text() for path in (tree / "src").rglob("*.rs")}


def cargo_test(binary):
    return ["cargo", "test", "--workspace", "--locked", *(["--lib"] if binary == "lib" else ["--test", binary])]


def copy_tree():
    """Writes only the files that differ, so that cargo compiles only what has changed."""
    listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], cwd=ROOT, text=True)
    wanted = {TREE / name: ROOT / name for name in listed.split("\0") if (ROOT / name).is_file()}
    for path in TREE.rglob("*"):
        if path.is_file() and path not in wanted:
            path.unlink()
    for copy, original in wanted.items():
        if not copy.exists() or copy.read_bytes() != original.read_bytes():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(original, copy)


def run_in_copy(command):
    environment = os.environ | {"CARGO_TARGET_DIR": str(CACHE / "target"), "CARGO_INCREMENTAL": "1", "CI": "true"}
    done = subprocess.run(command, cwd=TREE, env=environment, capture_output=True, text=True, check=False)
    with LOG.open("a") as log:
        log.write(f"=== {' '.join(command)}\n{done.stderr}{done.stdout}")
    return done


def test_passes(bug):
    command = cargo_test(bug["binary"])
    if run_in_copy([*command, "--no-run"]).returncode != 0:
        raise BugError("the tree does not compile")
    done = run_in_copy(["timeout", "--kill-after=10", str(TEST_TIMEOUT_S), *command, "--", "--exact", bug["test"]])
    if done.returncode in (124, 137, -9):
        raise BugError(f"the test hangs for {TEST_TIMEOUT_S} s")
    if "running 1 test\n" not in done.stdout:
        raise BugError(f"there is no test {bug['test']}")
    return done.returncode == 0


def passes_without(bug):
    if not test_passes(bug):
        raise BugError("the test fails without the bug")


def fails_with(bug):
    sources = read_sources(TREE)
    edited = edited_files(bug, sources)
    try:
        for path, text in edited.items():
            path.write_text(text)
        if test_passes(bug):
            raise BugError(f"survived: {bug['what']}")
    finally:
        for path in edited:
            path.write_text(sources[path])


def try_each(bugs, step, success=None):
    """Returns the bugs for which `step` succeeds."""
    good = {}
    for name, bug in bugs.items():
        started = time.monotonic()
        try:
            step(bug)
            good[name], result = bug, success
        except BugError as error:
            result = f"FAILED: {error}"
        if result:
            print(f"{name:50} {time.monotonic() - started:4.0f} s  {result}", flush=True)
    return good


def check(bugs):
    sources = read_sources(ROOT)
    tests = {
        binary: subprocess.check_output([*cargo_test(binary), "--quiet", "--", "--list"], cwd=ROOT, text=True)
        for binary in {bug["binary"] for bug in bugs.values()}
    }

    def matches(bug):
        edited_files(bug, sources)
        if not bug.get("what"):
            raise BugError("`what` is missing")
        if f"{bug['test']}: test" not in tests[bug["binary"]].splitlines():
            raise BugError(f"there is no test {bug['test']}")

    return try_each(bugs, matches)


def plant(bugs):
    TREE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        LOG.write_text("")
        print(f"The output of cargo is in {LOG}", flush=True)
        copy_tree()
        # All tests run without a bug first, so that each bug costs one build and not two.
        return try_each(try_each(bugs, passes_without), fails_with, "caught")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", default=["*"], help="names of bugs, or patterns such as 'wal-*'")
    parser.add_argument("--check", action="store_true", help="only check that each bug matches and names a test")
    arguments = parser.parse_args()
    bugs = {}
    for name in arguments.names:
        paths = sorted(HERE.glob(f"{name}.toml")) or parser.error(f"there is no bug {name}")
        bugs |= {path.stem: tomllib.loads(path.read_text()) for path in paths}
    good = check(bugs) if arguments.check else plant(bugs)
    print(f"planted: {len(good)} passed, {len(bugs) - len(good)} failed")
    return len(good) < len(bugs)


if __name__ == "__main__":
    sys.exit(main())
