"""Checks how the chart and Compose pass on eviction rules, the policy and `redeliver-pops`.

python eviction.py chart|compose
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import tomllib

import yaml

import api_server
from chart import CHART, NAMESPACE, ROOT, SOUND, containers_of, helm, pods_of, render
from chart_shards import followed, followed_key

RULES, REDELIVER = "KVORUM_EVICTION_RULES", "KVORUM_REDELIVER_POPS"
PREFIXES = "KVORUM_REDELIVER_PREFIXES"
ANNOUNCE = "KVORUM_ANNOUNCE_CLUSTER"
POLICY = "KVORUM_STORE__EVICTION"
DEFAULTS = yaml.safe_load((CHART / "values.yaml").read_text())["store"]["evictionRules"]


def release(*flags, **store):
    return render({**SOUND, "shards": 2, "store": store}, *flags)


def variable(objects, name, nodes="kvorum"):
    """The value that a node gets. A pod must also start after a rollback has removed the key."""
    variables = objects["StatefulSet", nodes]["spec"]["template"]["spec"]["containers"][0]["env"]
    (source,) = (one["valueFrom"]["configMapKeyRef"] for one in variables if one["name"] == name)
    assert source["optional"]
    return objects["ConfigMap", source["name"]]["data"].get(source["key"], "")


def commands(objects):
    return sorted(" ".join(one.get("args", [])) for _, pod in pods_of(objects) for one in containers_of(pod))


def store_section(objects):
    return tomllib.loads(objects["ConfigMap", "kvorum"]["data"]["kvorum.toml"])["store"]


def check_rules():
    """Goal: the rules seed shard 0, and can be replaced or left out. No job applies them."""
    plain = release()
    assert variable(plain, RULES).split(",") == DEFAULTS
    assert variable(plain, RULES, "kvorum-shard-1") == ""
    own = ["never database=0", 'normal database=15 prefix={"$(a)":']
    assert variable(release(evictionRules=own), RULES).split(",") == own
    for none in (release(evictionRules=[]), release(evictionRules=None), release("--set", "store.evictionRules={}")):
        assert variable(none, RULES) == ""
    assert commands(release("--is-upgrade", evictionRules=own)) == commands(release("--is-upgrade", evictionRules=[]))


def check_classes():
    """Goal: a cache never evicts a known job or lock, but it evicts their results."""
    prefixes = {rule.partition("prefix=")[2]: rule.split()[0] for rule in DEFAULTS if "prefix=" in rule}

    def class_of(key):
        return prefixes.get(max(filter(key.startswith, prefixes), key=len, default=None))

    kept = "queue:default celery celery-taskset-meta-1.j unacked unacked_mutex bull:mail:id rq:job:1 lock:a"
    assert set(map(class_of, kept.split())) == {"never"}
    assert class_of("celery-task-meta-1") == class_of("rq:results:1") == "normal"
    assert "last collections" in DEFAULTS


def check_no_policy():
    """Goal: by default, no file, job or test of any shard names a policy."""
    for values in ({}, {"store": {"eviction": None}}):
        for flags in ((), ("--is-upgrade",)):
            objects = render(SOUND | {"shards": 2} | values, *flags)
            assert not re.search(r"eviction ?=|EVICTION\b", json.dumps(list(objects.values()))), (values, flags)


def check_file_name():
    """Goal: the pods of chart 0.7.0 find their file during an upgrade and a rollback."""
    assert [followed_key(release(), nodes) for nodes in ("kvorum", "kvorum-shard-1")] == ["store.toml"] * 2


def check_redelivery():
    """Goal: the nodes of shard 0 follow the value, and `helm test` checks it, only if it is set."""
    for value, word in ((None, ""), (True, "yes"), (False, "no")):
        objects = release("--is-upgrade", redeliverPops=value)
        assert variable(objects, REDELIVER) == word
        assert variable(objects, REDELIVER, "kvorum-shard-1") == ""
        assert followed(objects).get("redeliver_pops") is value
        found = {flag for command in commands(objects) for flag in command.split() if "redeliver" in flag}
        assert found == ({f"--redeliver-pops={word}"} if word else set())


def check_announcement():
    """Goal: the value seeds shard 0, whose nodes follow it only if it is set."""
    for value, word in ((None, ""), (True, "yes"), (False, "no")):
        objects = release("--is-upgrade", announceCluster=value)
        assert [variable(objects, ANNOUNCE, nodes) for nodes in ("kvorum", "kvorum-shard-1")] == [word, ""]
        assert followed(objects).get("announce_cluster") is value


def check_prefixes():
    """Goal: the queues of Sidekiq and Celery seed shard 0, and can be replaced or left out."""
    assert variable(release(), PREFIXES) == "queue:,celery"
    assert variable(release(), PREFIXES, "kvorum-shard-1") == ""
    assert variable(release(redeliverPrefixes=["mail"]), PREFIXES) == "mail"
    assert variable(release(redeliverPrefixes=None), PREFIXES) == ""


def check_running_nodes():
    """Goal: the values restart no node, and a policy has the name that chart 0.7.0 gives it."""
    for policy in ("lru", "lfu"):
        objects = release(eviction=f"allkeys-{policy}", evictionRules=["never database=0"], redeliverPops=True)
        assert objects["StatefulSet", "kvorum"]["spec"] == release()["StatefulSet", "kvorum"]["spec"]
        assert set(store_section(objects)) == {"eviction", "max_bytes", "max_keys"}
        assert store_section(objects)["eviction"] == policy
        assert sum(f"--eviction={policy} " in f"{command} " for command in commands(objects)) == 1
    assert store_section(release(eviction="allkeys-random"))["eviction"] == "allkeys-random"


def online(command, **values):
    """The output of a Helm command that asks an empty cluster."""
    with api_server.namespace_with(NAMESPACE, ()) as kubeconfig, tempfile.NamedTemporaryFile("w") as file:
        print(kubeconfig, file=file, flush=True)
        flags = ("--dry-run=server", "--kubeconfig", file.name)
        return helm(command, "kvorum", CHART, *flags, values=SOUND | values)


def check_size_warnings():
    """Goal: the notes name a request or a volume that is too small for the store, with the size that it needs."""
    large = {"store": {"maxBytes": "4GiB"}, "resources": {"limits": {"memory": "6Gi"}}}
    notes = online("install", **large)
    assert "the keys alone take up to 4096Mi" in notes and "takes up to 18Gi" in notes
    large["resources"]["requests"] = {"memory": "6Gi"}
    for values in ({}, large | {"persistence": {"size": "18Gi"}}, large | {"persistence": {"size": "1Pi"}}):
        assert "WARNING" not in online("install", **values).split("NOTES:")[1]


def composed(variables, service="kvorum-1", command=("docker", "compose")):
    """The environment of a service, when the shell has these variables."""
    shell = {name: value for name, value in os.environ.items() if name not in (RULES, REDELIVER, PREFIXES, POLICY)}
    command = [*command, "--profile", "*", "config", "--format", "json"]
    config = json.loads(subprocess.check_output(command, cwd=ROOT, env=shell | variables))
    return config["services"][service]["environment"]


def check_policy():
    """Goal: only the variable names a policy, for both shards and on three hosts. The trial is always a cache."""
    host = {"KVORUM_HOST": "10.0.0.1", "KVORUM_SEEDS": "10.0.0.1:7000"}
    for variables in ({}, {"COMPOSE_PROFILES": "load"}, {POLICY: "lfu"}):
        nodes = [composed(variables), composed(variables, "shard1-1")]
        nodes.append(composed(variables | host, "kvorum", ("docker", "compose", "--file", "docker/host.yaml")))
        assert [node[POLICY] for node in nodes] == [variables.get(POLICY, "")] * 3
        assert composed(variables, command=["docker/trial"])[POLICY] == "lru"


def check_compose():
    """Goal: Compose has the defaults of the chart, and the shell can replace them, also with none."""
    plain = composed({})
    assert (plain[RULES].split(", "), plain[REDELIVER]) == (DEFAULTS, "")
    further = composed({REDELIVER: "yes"}, "shard1-1")
    assert plain[PREFIXES] == "queue:,celery"
    assert further[RULES] == further[PREFIXES] == further[REDELIVER] == ""
    for variables in ({RULES: "", PREFIXES: ""}, {RULES: "never database=0", REDELIVER: "yes", ANNOUNCE: "no"}):
        assert composed(variables) == plain | variables


CHECKS = {
    "chart": [
        check_rules, check_redelivery, check_announcement, check_prefixes, check_running_nodes,
        check_size_warnings, check_classes, check_no_policy, check_file_name,
    ],
    "compose": [check_compose, check_policy],
}

if __name__ == "__main__":
    for check in CHECKS[sys.argv[1]]:
        check()
