"""Measures what consensus costs beside Valkey. Prints Markdown tables."""

import argparse
import pathlib

import rig
from latency import everysec, far, idle, near
from zones import zones


def main():
    parts = {part.__name__: part for part in (zones, near, far, everysec, idle)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", nargs="*", help=f"any of {', '.join(parts)}; by default all")
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--rounds", type=int, default=5, help="repetitions, of which the median counts")
    parser.add_argument("--seconds", type=int, default=2, help="the length of a round")
    parser.add_argument("--dir", help="the parent of the data directories")
    options = parser.parse_args()
    if unknown := set(options.what) - set(parts):
        parser.error(f"unknown: {', '.join(sorted(unknown))}")
    if options.kvorum:
        rig.programs["kvorum"] = options.kvorum.resolve()
    for name in options.what or parts:
        parts[name](options)


if __name__ == "__main__":
    main()
