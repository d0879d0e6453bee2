"""Services that run on Redis keep working, with their data, when only their image changes.

They cover the commands, directives, variables, health checks and volumes that are common in public deployments.
`tests/containers/run replace` runs it with the images in KVORUM_REDIS_IMAGE and KVORUM_IMAGE.
"""

import dataclasses
import os

from application import KVORUM, PASSWORD, READS, application, real_redis
from ports import free_port
from project import NAME, eventually, manual, shell

LOGIN = f"-h redis -a {PASSWORD}"
WITH_FILE = ["redis-data:/data", "./redis.conf:/etc/redis.conf:ro"]
CHECKSUMS = "find . -path ./kvorum -prune -o -type f -exec sha256sum {} + | cut -c -64"


@dataclasses.dataclass
class Case:
    service: dict
    health: str | list | None = None
    client: str = "-h redis"
    conf: str = ""
    # Who owns the volume before the change, if not the server's user.
    owner: str | None = None
    # A shell that starts the server itself bypasses the entry point, also in the official image.
    uid: int = 999


CASES = {
    "no command": Case({}),
    "a host directory of another owner": Case(
        {"volumes": ["./redis:/data"]}, health=["CMD", "redis-cli", "ping"], owner="1001:1001"
    ),
    "flags alone": Case({"command": "--save 60 1 --loglevel warning"}, health="redis-cli ping | grep PONG", owner="0"),
    "a ping without the password": Case(
        {"command": f"--requirepass {PASSWORD} --maxmemory-policy noeviction"},
        health=["CMD", "redis-cli", "ping"],
        client=LOGIN,
    ),
    "a cache": Case(
        {"command": "redis-server --save '' '--loglevel warning' --maxmemory 128mb --maxmemory-policy allkeys-lru"},
        health=["CMD", "bash", "-c", ": </dev/tcp/127.0.0.1/6379"],
    ),
    "valkey-server": Case(
        {
            "command": "valkey-server --appendonly yes",
            "environment": {"VALKEY_EXTRA_FLAGS": f"--requirepass {PASSWORD}", "REDISCLI_AUTH": PASSWORD},
            "read_only": True,
        },
        health="valkey-cli ping | grep -q PONG",
        client=LOGIN,
    ),
    "a shell": Case(
        {
            "command": ["sh", "-c", 'exec redis-server --appendonly yes --requirepass "$$REDIS_PASSWORD"'],
            "environment": {"REDIS_PASSWORD": PASSWORD},
        },
        health='[ "$$(valkey-cli --pass "$$REDIS_PASSWORD" ping)" = PONG ]',
        client=LOGIN,
        uid=0,
    ),
    "a shell that stays, and an empty password": Case(
        {"command": ["sh", "-c", 'redis-server --requirepass "$$REDIS_PASSWORD"'], "stop_grace_period": "1s"}, uid=0
    ),
    "a shell that calls the entry point": Case(
        {
            "command": """sh -c 'exec docker-entrypoint.sh --requirepass "$$(cat $$REDIS_PASSWORD_FILE)"'""",
            "environment": {"REDIS_PASSWORD_FILE": "/run/secrets/password"},
            "secrets": ["password"],
        },
        client=LOGIN,
    ),
    "a file alone, mounted into the volume": Case(
        {"command": "redis.conf", "volumes": ["redis-data:/data", "./redis.conf:/data/redis.conf:ro"]},
        conf=f"requirepass {PASSWORD}\nmaxmemory 1gb\nmaxmemory-policy volatile-lru\ndbfilename other.rdb\n",
        client=LOGIN,
    ),
    "a socket and no port": Case(
        {"command": "redis-server /etc/redis.conf", "volumes": [*WITH_FILE, "./run:/run/redis"], "user": "1000"},
        conf="unixsocket /run/redis/redis.sock\nunixsocketperm 777\nport 0\nbind 127.0.0.1\n",
        client="-s /run/redis/redis.sock",
        uid=1000,
    ),
    "no volume, and the variable of Laravel": Case({"volumes": [], "environment": {"REDIS_PASSWORD": "null"}}),
    "no capabilities": Case({"cap_drop": ["ALL"]}, uid=0),
}


def behaviour(app):
    """The keys, the limits, the reply to a client without a password, and the listening ports."""
    sockets = [
        line.split() for line in app.shell("docker compose exec -T redis sh -c 'cat /proc/net/tcp*'").split("\n")
    ]
    # 0A is LISTEN, and 0B00007F is Docker's DNS server.
    ports = {row[1].split(":")[1] for row in sockets if row[3] == "0A" and not row[1].startswith("0B00007F")}
    limits = app.send("CONFIG GET maxmemory\nCONFIG GET maxmemory-policy")
    return app.send(READS), limits, app.send("GET text", "-h redis").split()[0], ports


def check_case(case):
    """Goal: clients see what they saw on Redis, later writes outlast a restart, and no file of Redis is lost."""
    service = dict(case.service)
    if case.health:
        service["healthcheck"] = {"test": case.health, "interval": "1s", "retries": 60}
    with application(case.client) as app:
        (app.directory / "redis.conf").write_text(case.conf)
        (app.directory / "redis.conf").chmod(0o644)
        app.fill(service)
        if "appendonly" in str(service):
            app.send("RPUSH queue after-the-snapshot")
        expected = behaviour(app)
        app.shell("docker compose kill redis")
        if case.owner:
            app.in_volume(f"chown -R {case.owner} . && chmod 700 .")
        files = app.in_volume(CHECKSUMS)

        app.start(service | {"image": KVORUM})
        assert "kvorum" in app.send("INFO server")
        assert behaviour(app) == expected, (behaviour(app), expected)
        assert app.server_uid() == case.uid
        assert app.send("LPOP queue") == "first"
        app.shell("docker compose restart redis")
        eventually("the restart", lambda: app.send("PING") == "PONG")
        assert app.send("LPOP queue") == "second"
        # The stop has moved some files aside, so only their contents are compared.
        assert set(app.in_volume(CHECKSUMS).split()) >= set(files.split())


def check_first_image():
    """Goal: the manual's `docker run` line serves Redis clients."""
    port = free_port()
    line = manual("docker run -d").strip().removesuffix("kvorum") + os.environ["KVORUM_IMAGE"]
    line = line.replace("--name kvorum", f"--name {NAME}").replace("kvorum:/data", "/data")
    try:
        shell(line.replace(":8080:", "::").replace(":6379:", f":{port}:"))
        eventually("a write", lambda: shell(f"redis-cli -p {port} SET key value || true") == "OK")
    finally:
        shell(f"docker rm --force --volumes {NAME}")


if __name__ == "__main__":
    check_first_image()
    with real_redis():
        for name, case in CASES.items():
            check_case(case)
            print(f"{name}: ok", flush=True)
