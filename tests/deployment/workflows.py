"""Checks that the workflows run the steps of .ci/run: test.yaml those of the gate, and full.yaml all.

A job passes steps to steps.yaml. A step that needs the runner's Docker engine has a job of its name instead, which runs
the script that the step ends with.
"""

import re
import sys

import yaml

from check import ROOT

SCRIPT = (ROOT / ".ci/run").read_text()


def listed(name):
    return set(re.search(rf"^{name}=\((.*?)\)", SCRIPT, re.MULTILINE | re.DOTALL)[1].split())


def jobs_of(file):
    return yaml.safe_load((ROOT / ".github/workflows" / file).read_text())["jobs"]


def called(job):
    return job["uses"].rsplit("/")[-1] if "uses" in job else None


def commands_of(job):
    if called(job):
        return "\n".join(map(commands_of, jobs_of(called(job)).values()))
    return "\n".join(step.get("run", "") for step in job["steps"])


def steps_of(file):
    for name, job in jobs_of(file).items():
        if called(job) == "steps.yaml":
            assert job["with"]["steps"] == "${{ matrix.steps }}", f"{file}: {name} has no matrix of steps"
            yield from " ".join(job["strategy"]["matrix"]["steps"]).split()
            # The steps that precede those of every job.
            yield from re.search(r"\.ci/run ([a-z ]*)", commands_of(job))[1].split()
        elif step := re.search(rf"^step_{name}\(\) \{{\n(?:.*\n)*? *(.*)\n\}}", SCRIPT, re.MULTILINE):
            if re.search(rf"{re.escape(step[1])}( all)?$", commands_of(job), re.MULTILINE):
                yield name
        elif called(job):
            yield from steps_of(called(job))


def faults():
    for file, expected in (("test.yaml", listed("gate")), ("full.yaml", listed("gate") | listed("slow"))):
        found = set(steps_of(file))
        yield from (f"{file}: no job runs the step {step}" for step in sorted(expected - found))
        yield from (f"{file}: .ci/run does not list the step {step} for it" for step in sorted(found - expected))


if __name__ == "__main__":
    sys.exit("\n".join(faults()) or None)
