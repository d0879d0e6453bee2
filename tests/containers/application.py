"""A user's Compose project: an application, and a service `redis` that runs a real Redis first."""

import contextlib
import json
import os
import pathlib
import shlex
import tempfile

from project import NAME, eventually, shell

KVORUM = os.environ["KVORUM_REDIS_IMAGE"]
REDIS = f"real-redis:{NAME}"
PASSWORD = "s3cret"

# The official image needs a registry. Like that one, this image has protected mode off.
DOCKERFILE = rf"""
FROM {KVORUM}
COPY . /opt/redis
RUN printf '#!/bin/sh\nexec /opt/redis/bin/redis-server "$@" --protected-mode no' >/usr/local/bin/kvorum
"""

WRITES = """SET text value PXAT 4102444800000
RPUSH queue first second
HSET hash field value
SADD set member
ZADD scores 1.5 member
XADD stream 1-1 field value
SELECT 3
SET elsewhere value"""
READS = """GET text
PEXPIRETIME text
LRANGE queue 0 -1
HGETALL hash
SMEMBERS set
ZRANGE scores 0 -1 WITHSCORES
XRANGE stream - +
SELECT 3
GET elsewhere"""


class Application:
    def __init__(self, directory, client):
        self.directory, self.client = directory, client

    def shell(self, script):
        return shell(f"cd {self.directory}\n{script}")

    def describe(self, redis=None, **top):
        """Writes the Compose file. Without `redis`, an included file has that service."""
        condition = "service_started" if redis and "healthcheck" not in redis else "service_healthy"
        app = {"image": KVORUM, "command": "sleep infinity", "init": True, "volumes": ["./run:/run/redis"]}
        services = {"app": app | {"depends_on": {"redis": {"condition": condition}}}}
        if redis:
            services["redis"] = {"volumes": ["redis-data:/data"]} | redis
        file = {"services": services, "volumes": {"redis-data": {}}, "secrets": {"password": {"file": "password"}}}
        (self.directory / "compose.yaml").write_text(json.dumps(file | top))

    def up(self):
        self.shell("docker compose up -d --wait --wait-timeout 180")

    def start(self, redis):
        self.describe(redis)
        self.up()
        eventually("the server", lambda: self.send("PING") == "PONG")

    def send(self, commands, client=None):
        """What redis-cli prints in the application's container, errors included."""
        program = f"docker compose exec -T app redis-cli --no-auth-warning {client or self.client}"
        return self.shell(f"{program} <<<{shlex.quote(commands)} 2>&1 || true")

    def fill(self, redis):
        """Runs the service on Redis, and returns the replies to READS."""
        self.start(redis | {"image": REDIS})
        self.send(WRITES)
        assert self.send("SAVE") == "OK"
        replies = self.send(READS)
        assert replies.startswith("value\n4102444800000\nfirst"), replies
        return replies

    def in_volume(self, script, service="redis"):
        """Runs a script as root, in the /data of a service's container."""
        container = f"$(docker compose ps --all --quiet {service})"
        return self.shell(f"docker run --rm --volumes-from {container} {KVORUM} sh -ec {shlex.quote(script)}")

    def logs(self, service=""):
        return self.shell(f"docker compose logs --no-color --tail 60 {service}")

    def server_uid(self, service="redis"):
        processes = self.shell(f"docker top $(docker compose ps --quiet {service}) -o uid,pid,comm").splitlines()
        (uid,) = (int(line.split()[0]) for line in processes if line.endswith("-server"))
        return uid


@contextlib.contextmanager
def application(client):
    with tempfile.TemporaryDirectory() as scratch:
        app = Application(pathlib.Path(scratch), client)
        app.shell(f"mkdir -m 777 run; printf {PASSWORD} >password; chmod 644 password")
        try:
            yield app
        except BaseException:
            print(app.logs())
            raise
        finally:
            # `down` leaves the anonymous volumes that a container has inherited.
            names = "docker inspect --format '{{range .Mounts}}{{.Name}} {{end}}'"
            volumes = app.shell(f"docker compose ps --all --quiet | xargs -r {names}")
            app.shell("docker compose down --volumes --remove-orphans --timeout 1")
            shell(f"xargs -r docker volume rm --force <<<'{volumes}'")
            # The files belong to the users of the containers.
            shell(f"docker run --rm -v {scratch}:/scratch {KVORUM} find /scratch -mindepth 1 -delete")


@contextlib.contextmanager
def real_redis(variable="REAL_REDIS"):
    """Builds the image REDIS from the installation of Redis or Valkey that the variable names."""
    shell(f'docker build --quiet --tag {REDIS} --file - "${variable}" <<<{shlex.quote(DOCKERFILE)}')
    try:
        yield
    finally:
        shell(f"docker image rm {REDIS}")
