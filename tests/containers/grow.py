"""docker/redis/cluster.yaml turns a single container into three nodes, with its password and its data.

`tests/containers/run grow` runs it with the image in KVORUM_REDIS_IMAGE.
"""

import json

from application import KVORUM, READS, application, real_redis
from project import NAME, ROOT, eventually, manual

NODES = ["kvorum-1", "kvorum-2", "kvorum-3"]
PASSWORD = 'a "b" $c'
VARIABLES = manual("REDIS_VOLUME=", "guide/three_nodes", "dotenv")
LOGIN = f"-a '{PASSWORD}'"


def include(app, variables):
    (app.directory / ".env").write_text(variables)
    app.describe(include=[str(ROOT / "docker/redis/cluster.yaml")])


def leader(app):
    """Waits for three healthy voters. Docker's restarts must not hide a crash."""

    def look():
        status = app.shell(manual("cluster status", "guide/three_nodes").strip() + " --json")
        members = json.loads(status)["members"]
        roles = sorted((one["role"], one["name"]) for one in members if one["state"] == "ok")
        return [role for role, _ in roles] == ["leader", "voter", "voter"] and roles[0][1].split(":")[0]

    found = eventually("three voters", look)
    restarts = app.shell("docker inspect --format '{{.RestartCount}}' $(docker compose ps --all --quiet)")
    assert set(restarts.split()) == {"0"}, "a container has crashed"
    return found


def check_kill(app, replies):
    """Goal: after a kill of the leader, the other nodes have the old keys, and each new client writes exactly once."""
    victim = leader(app)
    assert app.send("INCR count") == "1"
    app.shell(f"docker compose kill {victim}")
    counts = [app.send("INCR count") for _ in range(6)]
    assert counts == list("234567"), counts
    assert app.send(READS) == replies
    app.up()
    leader(app)


def check_lost_quorum(app):
    """Goal: one `up --wait` brings the quorum back."""
    app.shell("docker compose kill kvorum-1 kvorum-2")
    eventually("an unhealthy node", lambda: "unhealthy" in app.shell("docker compose ps kvorum-3"))
    app.up()
    assert app.send("GET count") == "7"


def check_lost_volume(app, replies):
    """Goal: an empty node 1 creates no second cluster, even while the others are down. It joins when they are back."""
    app.shell(f"docker compose stop {' '.join(NODES)} && docker compose rm --force kvorum-1")
    app.shell(f"docker volume rm {NAME}_redis-data && docker compose up -d kvorum-1")
    eventually("node 1 waits", lambda: "not a member of a cluster yet" in app.logs("kvorum-1"))
    assert app.send("SET count 0") != "OK"
    app.up()
    leader(app)
    assert app.send(f"{READS}\nSELECT 0\nGET count", f"-h kvorum-1 {LOGIN}") == f"{replies}\nOK\n7"


def check_stale_files(app):
    """Goal: a node that rejoins does not load the files of Redis again. It names them, and joins without them."""
    assert app.send("DEL text") == "1"
    app.shell("docker compose stop kvorum-1")
    app.in_volume("rm -r kvorum", "kvorum-1")
    app.up()
    assert "dump.rdb" in app.logs("kvorum-1")
    leader(app)
    assert app.send("EXISTS text\nGET count", "-h kvorum-1") == "0\n7"


def check_other_cluster(app):
    """Goal: node 1 does not start on the volume of another server."""
    app.shell("docker compose stop kvorum-1")
    app.in_volume("rm -r kvorum; redis-server & until redis-cli -e ping; do sleep 0.2; done", "kvorum-1")
    assert "mount the right volume" in app.shell("! docker compose run --rm kvorum-1 2>&1")


def from_kvorum():
    """Goal: the manual's variables carry over a running container, with the writes that Redis never saw."""
    service = {"command": ["--requirepass", PASSWORD.replace("$", "$$"), "--appendonly", "yes"]}
    with application(f"-h redis {LOGIN}") as app:
        app.fill(service)
        app.start(service | {"image": KVORUM})
        assert app.send("RPUSH queue third") == "3"
        replies = app.send(READS)
        include(app, VARIABLES.replace("my-password", PASSWORD))
        app.up()
        assert app.send(READS) == replies
        for node in NODES:
            assert app.send("GET text", f"-h {node}").startswith("NOAUTH")
            assert app.server_uid(node) == 999
            assert "interval" not in app.in_volume("cat kvorum/running.json", node)
        assert app.send("CONFIG GET maxmemory") == f"maxmemory\n{2**30}"
        check_kill(app, replies)
        check_lost_volume(app, replies)


def from_redis():
    """Goal: the nodes take over the host directory of a running Redis. A missing or relative value is an error."""
    with application("-h redis") as app:
        app.fill({"volumes": ["./redis:/data"]})
        assert app.send("RPUSH queue saved-at-the-stop") == "3"
        replies = app.send(READS)
        for given, missing in (("REDIS_PASSWORD=", "REDIS_VOLUME"), ("REDIS_VOLUME=redis-data", "REDIS_PASSWORD")):
            include(app, given)
            assert missing in app.shell("! docker compose up -d 2>&1")
        include(app, f"REDIS_PASSWORD=\nREDIS_VOLUME={app.directory}/redis")
        assert "absolute path" in app.shell("! docker compose run --rm -e REDIS_VOLUME=./redis kvorum-2 2>&1")
        app.up()
        assert app.send(READS) == replies
        check_kill(app, replies)
        check_lost_quorum(app)
        check_stale_files(app)
        check_other_cluster(app)


def back_to_redis():
    """Goal: members that stop together leave Redis all their writes, in both kinds of files."""
    for flags in ("", "--appendonly yes"):
        service = {"command": f"--requirepass pw {flags}"}
        with application("-h redis -a pw") as app:
            app.fill(service)
            before = (app.directory / "compose.yaml").read_text()
            include(app, f"REDIS_VOLUME=redis-data\nREDIS_PASSWORD=pw\nREDIS_FLAGS='{flags}'")
            app.up()
            leader(app)
            assert app.send("RPUSH queue third\nDEL text") == "3\n1"
            replies = app.send(READS)
            app.shell("docker compose down")
            app.shell(f"docker volume rm {NAME}_kvorum-2 {NAME}_kvorum-3 {NAME}_kvorum-cluster")
            (app.directory / "compose.yaml").write_text(before)
            app.up()
            eventually("the keys in Redis", lambda app=app, replies=replies: app.send(READS) == replies)


def back_from_redis():
    """Goal: no node serves the keys from before a return to Redis, until the user chooses them."""
    with application("-h redis -a pw") as app:
        app.fill({"command": "--requirepass pw"})
        before = (app.directory / "compose.yaml").read_text()
        variables = "REDIS_VOLUME=redis-data\nREDIS_PASSWORD=pw\n"
        include(app, variables)
        app.up()
        leader(app)
        assert app.send("SET order old") == "OK"
        app.shell("docker compose down")
        (app.directory / "compose.yaml").write_text(before)
        app.up()
        eventually("a write to Redis", lambda: app.send("SET order paid") == "OK")
        app.shell("docker compose down")

        include(app, variables)
        app.shell(f"docker compose up -d {' '.join(NODES)}")
        for node, text in zip(NODES, ["KVORUM_START_FROM=store", *["waiting for kvorum-1"] * 2], strict=True):
            eventually(text, lambda node=node, text=text: text in app.shell(f"docker compose logs {node}"))
        assert "Ready to accept" not in app.shell("docker compose logs")
        include(app, f"{variables}KVORUM_START_FROM=store\n")
        app.up()
        leader(app)
        assert app.send("GET order") == "old"


if __name__ == "__main__":
    with real_redis():
        for check in (from_kvorum, from_redis, back_to_redis, back_from_redis):
            check()
            print(f"{check.__name__}: ok", flush=True)
