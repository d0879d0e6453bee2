"""The profile `shards` turns a running cluster into two shards, and the manual's commands turn it back.

`tests/containers/run shards` runs it with the image in KVORUM_IMAGE.
"""

import json
import os
import pathlib
import re
import subprocess
import time
import urllib.parse
import urllib.request

from redis import Redis, RedisCluster

from ports import free_port

ROOT = pathlib.Path(__file__).parent.parent.parent
TIMEOUT_S = 300
KEYS = {f"key:{n}": f"value {n}".encode() for n in range(1000)}

PORTS = {f"KVORUM_{kind}PORT_{n}": free_port() for kind in ("", "REDIS_", "CLUSTER_", "SHARD1_") for n in (1, 2, 3)}
PORTS["KVORUM_PROMETHEUS_PORT"] = free_port()
ENVIRONMENT = {
    **os.environ,
    **{variable: str(port) for variable, port in PORTS.items()},
    "COMPOSE_PROJECT_NAME": f"kvorum-shards-{os.getpid()}",
    "COMPOSE_PROFILES": "",
    "KVORUM_OTLP_ENDPOINT": "",
}


def shell(script):
    command = ["bash", "-euo", "pipefail", "-c", script]
    done = subprocess.run(command, cwd=ROOT, env=ENVIRONMENT, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def manual(words):
    """The commands of the Docker page that contain these words. Grafana and Tempo need a registry."""
    blocks = re.findall(r"```sh\n(.*?)```", (ROOT / "src/docs/docker.md").read_text(), re.DOTALL)
    block = next(block for block in blocks if words in block)
    return block.replace("monitoring,", "").replace("compose exec", "compose exec -T")


def admin(command):
    return shell(f"docker compose exec -T kvorum-1 kvorum {command} --data-dir /data")


def shards():
    return json.loads(admin("shard list --json"))["shards"]


def eventually(what, look):
    deadline = time.monotonic() + 60
    while not look():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.5)


def query(expression):
    url = f"http://127.0.0.1:{PORTS['KVORUM_PROMETHEUS_PORT']}/api/v1/query"
    with urllib.request.urlopen(f"{url}?{urllib.parse.urlencode({'query': expression})}", timeout=10) as response:
        return json.load(response)["data"]["result"]


def by_shard(series):
    return {one["metric"]["shard"]: one["value"][1] for one in series}


def assert_serves_all_keys(client):
    assert {key: client.get(key) for key in KEYS} == KEYS


def check_panels(listed):
    """Goal: Prometheus finds both shards, and every panel about shards has data in each."""
    shell("docker compose up -d --wait prometheus")
    board = json.loads((ROOT / "helm/kvorum/files/dashboards/kvorum-overview.json").read_text())
    panels = {panel["title"]: panel["targets"][0]["expr"] for panel in board["panels"] if panel["type"] != "row"}
    panels = {title: expression for title, expression in panels.items() if "kvorum_shard" in expression}
    keys = {str(shard["id"]): str(shard["keys"]) for shard in listed}
    for shard in listed:

        def ask(title, cluster=shard["cluster"]):
            return query(panels[title].replace("$cluster", cluster).replace("$__rate_interval", "20s"))

        for title in panels:
            eventually(f"data in {title}", lambda title=title: ask(title))
        eventually("the keys of each shard", lambda: by_shard(ask("Keys by shard")) == keys)


def check():
    shell("docker compose up -d --wait")
    token = admin("token create tests --user admin")
    plain = Redis("127.0.0.1", PORTS["KVORUM_REDIS_PORT_1"], password=token)
    plain.mset(KEYS)
    containers = shell("docker compose ps --quiet kvorum-1 kvorum-2 kvorum-3")

    # One command moves half of the keys and replaces no node. Repeating it changes nothing.
    for _ in range(2):
        shell(manual("COMPOSE_PROFILES=monitoring,shards"))
        listed = shards()
        assert [shard["state"] for shard in listed] == ["ok", "ok"], listed
        assert sum(shard["keys"] for shard in listed) == len(KEYS) and min(shard["keys"] for shard in listed) > 400
    assert shell("docker compose ps --quiet kvorum-1 kvorum-2 kvorum-3") == containers
    assert_serves_all_keys(plain)
    assert_serves_all_keys(RedisCluster("127.0.0.1", PORTS["KVORUM_REDIS_PORT_1"], password=token))
    check_panels(listed)

    # With the override, a cluster client on the host connects to both shards.
    shell("COMPOSE_PROFILES=shards docker compose -f compose.yaml -f docker/cluster-ports.yaml up -d --wait")
    published = {port for variable, port in PORTS.items() if "CLUSTER" in variable or "SHARD1" in variable}

    def connect():
        return RedisCluster("127.0.0.1", PORTS["KVORUM_REDIS_PORT_1"], password=token)

    eventually("all cluster ports", lambda: {node.port for node in connect().get_nodes()} == published)
    assert len(connect().get_primaries()) == 2
    assert_serves_all_keys(connect())

    shell(manual("shard remove"))
    assert [shard["keys"] for shard in shards()] == [len(KEYS)]
    assert_serves_all_keys(Redis("127.0.0.1", PORTS["KVORUM_REDIS_PORT_1"], password=token))


if __name__ == "__main__":
    try:
        check()
    finally:
        shell("docker compose --profile '*' down --volumes --timeout 5")
    print("the profile shards works")
