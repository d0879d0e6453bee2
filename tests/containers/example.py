"""docker/example.yaml, alone in a directory, serves redis-py with its defaults through the loss of each node."""

import json
import os
import pathlib
import tempfile

import redis

from project import ROOT, eventually, manual, shell

NODES = ["kvorum-1", "kvorum-2", "kvorum-3"]
# One client lives through all losses. Any error or lost write ends it.
PROGRAM = """
import itertools, os, time, redis
client = redis.Redis("kvorum", password=os.environ["KVORUM_PASSWORD"])
for n in itertools.count(1):
    client.set(n, n)
    assert client.dbsize() == n
    print(n, flush=True)
    time.sleep(0.05)
"""
APPLICATION = {
    "image": "python:3.13-slim-bookworm",
    "command": ["python3", "-c", PROGRAM],
    "environment": {"KVORUM_PASSWORD": "${KVORUM_PASSWORD}", "PYTHONPATH": "/packages"},
    "volumes": [f"{pathlib.Path(redis.__file__).parents[1]}:/packages:ro"],
}


def check_edits(directory, run):
    """Goal: each edit is in force when `up` returns."""
    up = f"docker compose up -d --wait {' '.join(NODES)}"
    file = directory / "compose.yaml"
    file.write_text(file.read_text().replace('"512MiB"', '"256MiB"').replace('"noeviction"', '"lfu"'))
    run(up)
    settings = json.loads(run("docker compose exec -T kvorum-2 kvorum cluster settings --json --data-dir /data"))
    assert (settings["max_bytes"], settings["eviction"]) == (256 << 20, "lfu"), settings
    old = run(". ./.env; echo $KVORUM_PASSWORD")
    run(f"sed -i s/{old}/another-password/ .env; {up}")
    ping = "docker compose run --rm app python3 -c \"import redis; print(redis.Redis('kvorum', password='{}').ping())\""
    assert run(ping.format("another-password")) == "True"
    assert "AuthenticationError" in run(f"! {ping.format(old)} 2>&1")


def check(directory):
    def run(script):
        return shell(f"cd {directory}\n{script}")

    def writes():
        lines = run("docker logs $(docker compose ps --all --quiet app) 2>&1").splitlines()
        assert all(line.isdigit() for line in lines), lines[-20:]
        return len(lines)

    def goes_on():
        before = writes()
        eventually("further writes", lambda: writes() > before + 20)

    for given in ("KVORUM_PASSWORD", "KVORUM_CLUSTER_SECRET"):
        assert "set it to" in run(f"! {given}=only-one-of-the-secrets docker compose config 2>&1")
    try:
        run(manual("KVORUM_CLUSTER_SECRET"))
        (directory / "compose.override.yaml").write_text(json.dumps({"services": {"app": APPLICATION}}))
        run("docker compose up -d app")
        goes_on()
        for node in NODES:
            run(f"docker compose kill {node}")
            goes_on()
            run(f"docker compose up -d --wait {node}")
        count = writes()
        run(f"docker compose down --timeout 1; docker compose up -d --wait {' '.join(NODES)}")
        assert run(f"docker compose exec -T kvorum-1 kvorum get {count} --data-dir /data") == str(count)
        check_edits(directory, run)
        assert "unauthenticated" in run("! docker compose exec -T kvorum-1 kvorum get 1 2>&1")
    finally:
        run("docker compose down --volumes --timeout 0")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        text = (ROOT / "docker/example.yaml").read_text()
        image = f"image: {os.environ['KVORUM_IMAGE']}"
        pathlib.Path(scratch, "compose.yaml").write_text(text.replace("image: kvorum", image))
        check(pathlib.Path(scratch))
    print("example: ok")
