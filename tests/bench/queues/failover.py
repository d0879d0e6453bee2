"""Runs BullMQ, Sidekiq and Celery with their default settings while servers fail, and times Kvorum's failover."""

import argparse
import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

from rig import build_kvorum, note
from systems import SYSTEMS

FAULTS = {"kill": "kill", "freeze": "freeze", "partition": "partition", "restart": "rolling restart"}

# In the order of the table.
TRIALS = [
    ("kill", "kvorum"),
    ("kill", "valkey"),
    ("freeze", "kvorum"),
    ("freeze", "valkey"),
    ("partition", "kvorum"),
    ("partition", "valkey"),
    ("partition", "valkey-min-replicas"),
    ("restart", "kvorum"),
    ("restart", "valkey"),
]

TITLES = {
    "kvorum": "Kvorum",
    "valkey": "Valkey",
    "valkey-min-replicas": "Valkey with `min-replicas-to-write`",
}

COLUMNS = ["jobs", "errors", "worker exits", "lost", "stalled", "ran twice"]


def run_trial(options, fault, system):
    """The results of each application, or None if the trial broke off."""
    started = time.monotonic()
    with tempfile.TemporaryDirectory(dir=options.dir) as directory:
        arguments = {
            "system": system,
            "fault": fault,
            "rounds": 3 if fault == "restart" else options.rounds,
            "rate": options.rate,
            "jobs": options.jobs,
            "directory": os.path.abspath(directory),
            "kvorum": str(options.kvorum),
        }
        command = [sys.executable, pathlib.Path(__file__).with_name("trial.py"), json.dumps(arguments)]
        done = subprocess.run(command, stdout=subprocess.PIPE)
        if options.keep:
            ignore = shutil.ignore_patterns("data", "appendonlydir", "secret")
            shutil.copytree(directory, options.keep / f"{fault}-{system}", ignore=ignore, dirs_exist_ok=True)
    note(f"{fault}, {system}: {'broke off' if done.returncode else 'done'} after {time.monotonic() - started:.0f} s")
    return None if done.returncode else json.loads(done.stdout)


def jobs(options):
    """Prints the table of the applications, and returns whether it is complete."""
    trials = [(fault, system) for fault, system in TRIALS if fault in options.faults and system in options.systems]
    with concurrent.futures.ThreadPoolExecutor(options.parallel) as pool:
        # Valkey takes longer to recover, so its trials start first.
        order = sorted(trials, key=lambda trial: trial[1].startswith("kvorum"))
        results = dict(zip(order, pool.map(lambda trial: run_trial(options, *trial), order), strict=True))
    print(f"| fault | system | program | {' | '.join(COLUMNS)} | longest pause |\n|{'---|' * (len(COLUMNS) + 4)}")
    causes = []
    for fault, system in trials:
        for name, result in (results[fault, system] or {}).items():
            counts = " | ".join(f"{result['counts'][column]:,}" for column in COLUMNS)
            print(f"| {FAULTS[fault]} | {TITLES[system]} | {name} | {counts} | {result['pause_s']:.1f} s |")
            causes += [f"{fault}, {system}, {name}: {count} x {text}" for text, count in result["causes"].items()]
    print(flush=True)
    note("\n".join([*causes, ""]))
    return all(results.values())


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["jobs", "timings"], help="one of the two tables (default: both)")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS), help="default: all")
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=list(FAULTS), help="default: all")
    parser.add_argument("--rounds", type=int, default=4, help="kills, freezes or partitions in a trial (default 4)")
    parser.add_argument("--rate", type=int, default=20, help="jobs a second of each producer, at most (default 20)")
    parser.add_argument("--jobs", type=int, default=3000, help="jobs of each producer in a trial (default 3000)")
    parser.add_argument("--parallel", type=int, default=3, help="trials that run at once (default 3)")
    parser.add_argument("--samples", type=int, default=5, help="faults for each timing (default 5)")
    parser.add_argument("--keep", type=pathlib.Path, help="a directory for the logs and records of the trials")
    parser.add_argument("--dir", help="where the servers keep their data (default: the system's temporary directory)")
    parser.add_argument("--kvorum", type=pathlib.Path, help="a kvorum binary (default: built from this checkout)")
    options = parser.parse_args()
    if min(options.rounds, options.rate, options.parallel, options.samples) < 1:
        parser.error("--rounds, --rate, --parallel and --samples must be at least 1")
    if options.kvorum and not options.kvorum.is_file():
        parser.error(f"no such binary: {options.kvorum}")
    return options


def main():
    options = parse_options()
    options.kvorum = options.kvorum.resolve() if options.kvorum else build_kvorum()
    is_complete = options.only == "timings" or jobs(options)
    if options.only != "jobs":
        command = [sys.executable, pathlib.Path(__file__).with_name("timings.py"), options.kvorum]
        with tempfile.TemporaryDirectory(dir=options.dir) as directory:
            is_complete &= subprocess.run([*command, os.path.abspath(directory), str(options.samples)]).returncode == 0
    sys.exit(0 if is_complete else "the tables are incomplete")


if __name__ == "__main__":
    main()
