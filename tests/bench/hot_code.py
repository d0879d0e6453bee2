#!/usr/bin/env python3
"""Samples the benchmarks with perf, and writes the linker script that puts their functions side by side.

    tests/bench/hot_code.py target/release/kvorum

The names of symbols have hashes that change with each build, so the script has patterns. A pattern that no longer
matches does no harm."""

import argparse
import collections
import fnmatch
import os
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
SCRIPT = HERE.parent.parent / "src/build/hot_code.ld"

# Rarer functions would only make the hot code larger.
MIN_SAMPLES = 4
MAX_FUNCTIONS = 2_000

# Without more of its name, a pattern may match this many functions, such as the copies of an inlined one.
MAX_MATCHES = 3

# The parts of a Rust symbol that depend on the build: hashes of crates, back references, and disambiguators.
VARYING = re.compile(r"Cs[0-9A-Za-z]+_|B[0-9A-Za-z]*_|s[0-9A-Za-z]{0,2}_")
LENGTH = re.compile(r"([1-9]\d*)_?")

HEAD = """/* Puts the functions that requests run side by side, so that they share pages and cache lines.
   tests/bench/hot_code.py writes this file. */
SECTIONS {
.text.hot : {
"""
TAIL = "}\n} INSERT BEFORE .text;\n"


def loads(binary: pathlib.Path) -> list[list[str]]:
    rows, brief = str(HERE / "wide/run.py"), ["--rounds", "1", "--seconds", "0.5"]
    return [
        [rows, "applications", *brief],
        [rows, "applications", "--nodes", "3", *brief],
        [rows, "get-1k", "set-1k", "incr", "jobs", "limiter", "http-get", *brief],
        [str(HERE / "wide/wakeups.py"), str(binary), "--only", "push", "write", "idle", "--rounds", "2"],
    ]


def sample(binary: pathlib.Path, load: list[str]) -> collections.Counter[str]:
    with tempfile.TemporaryDirectory() as folder:
        data = f"{folder}/perf.data"
        record = ["perf", "record", "-q", "-e", "cpu-clock:u", "-F", "10000", "-o", data, "--", *load]
        subprocess.run(record, env=os.environ | {"KVORUM_BIN": str(binary)}, stdout=subprocess.DEVNULL, check=True)
        report = ["perf", "report", "-i", data, "--stdio", "--no-demangle", "-F", "sample,sym", "--dsos", binary.name]
        lines = re.findall(r"(\d+) +\[\.\] ([\w.$]+)", subprocess.check_output(report, text=True))
    samples: collections.Counter[str] = collections.Counter()
    for count, symbol in lines:
        samples[symbol.partition(".llvm.")[0]] += int(count)
    return samples


def names(symbol: str) -> Iterator[str]:
    """The identifiers in a symbol of Rust's mangling scheme v0, each with its length."""
    at = 0
    while at < len(symbol):
        if varying := VARYING.match(symbol, at):
            at = varying.end()
        elif length := LENGTH.match(symbol, at):
            start, at = at, length.end() + int(length[1])
            yield symbol[start:at]
        else:
            at += 1


def start_of(symbol: str) -> str:
    """The part before the first hash. It lets the linker reject most sections at once."""
    return symbol.partition("Cs")[0]


def pattern(symbol: str, similar: list[str]) -> str:
    """A pattern with as few of the symbol's last names as tell it from the similar ones."""
    if not symbol.startswith("_R"):
        return symbol
    rest = ""
    for name in reversed(list(names(symbol))):
        rest = f"{name}*{rest}"
        similar = fnmatch.filter(similar, f"*{rest}")
        if len(similar) <= MAX_MATCHES:
            break
    return f"{start_of(symbol)}Cs*{rest}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path, help="a release build with its symbols")
    binary = parser.parse_args().binary.resolve()
    samples = sum((sample(binary, load) for load in loads(binary)), collections.Counter[str]())
    by_start = collections.defaultdict(list)
    for symbol in re.findall(r" [tT] (\S+)", subprocess.check_output(["nm", binary], text=True)):
        by_start[start_of(symbol)].append(symbol)
    hot = [symbol for symbol, count in samples.most_common(MAX_FUNCTIONS) if count >= MIN_SAMPLES]
    patterns = dict.fromkeys(pattern(symbol, by_start[start_of(symbol)]) for symbol in hot)
    SCRIPT.write_text(HEAD + "".join(f"*(.text.{one})\n" for one in patterns) + TAIL)
    print(f"{SCRIPT} has {len(patterns)} patterns")


if __name__ == "__main__":
    main()
