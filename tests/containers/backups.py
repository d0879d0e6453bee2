"""The cluster uploads backups to SeaweedFS, loses all volumes, and returns with the commands of the manual.

`tests/containers/run backups` runs it with the image in KVORUM_IMAGE.
"""

import contextlib
import json
import os
import re
import tempfile

from redis import Redis

from project import ENVIRONMENT, NAME, REDIS_PORT, admin, eventually, manual, running, shell

URL = "s3://backups/kvorum"
SETTINGS = {
    "COMPOSE_FILE": "compose.yaml:tests/containers/bucket.yaml",
    "KVORUM_BACKUP_URL": URL,
    "KVORUM_BACKUP_INTERVAL_S": "2",
    "AWS_ENDPOINT_URL": "http://bucket:8333",
    "AWS_ACCESS_KEY_ID": "tests",
    "AWS_SECRET_ACCESS_KEY": "secret-of-the-bucket",
}
KEYS = {f"key:{n}": f"value {n}".encode() for n in range(200)}
KVORUM = "docker compose exec -T kvorum-1 kvorum"


@contextlib.contextmanager
def bucket():
    shell(f"docker network create {NAME}")
    try:
        shell(
            f"docker run --detach --name {NAME} --network {NAME} --network-alias bucket --no-healthcheck --tmpfs /tmp"
            ' --env AWS_ACCESS_KEY_ID --env AWS_SECRET_ACCESS_KEY --volume "$(command -v weed):/weed:ro"'
            f" --entrypoint /weed {os.environ['KVORUM_IMAGE']} server -s3 -dir=/tmp -ip=127.0.0.1 -ip.bind=0.0.0.0"
            " -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=16 -volume.max=32"
        )
        create = f"docker exec -i {NAME} /weed shell -master=127.0.0.1:9333 <<<'s3.bucket.create -name backups' || true"
        eventually("the bucket", lambda: "created bucket" in shell(create))
        yield
    finally:
        shell(f"docker rm --force --volumes {NAME}; docker network rm {NAME}")


def connect(user, password):
    return Redis("127.0.0.1", REDIS_PORT, username=user, password=password, socket_timeout=60)


def password():
    return shell(manual("tar -xO").splitlines()[0])


def back_up(client):
    """Writes a further key, and waits for a scheduled backup that has it. Returns the line of that backup."""
    key = f"key:{len(KEYS)}"
    KEYS[key] = b"newer"
    client.set(key, KEYS[key])

    def current():
        newest = re.search(r"kvorum-\w+-(\w{16})\.backup", shell(f"{KVORUM} backup --list {URL}"))
        verified = newest and json.loads(shell(f"{KVORUM} snapshot verify {URL}/{newest[0]} --json"))
        return verified and verified["keys"] == len(KEYS) and newest[1]

    return eventually("a current backup", current)


def lose_volumes():
    shell("docker compose --profile '*' down --volumes --timeout 0")
    assert not shell(f"docker volume ls --quiet --filter name={NAME}")


def assert_restored():
    for client in (connect("admin", password()), connect("ada", "password-of-ada")):
        assert {key: client.get(key) for key in KEYS} == KEYS
    assert "precious:" in admin("evict list")


def check_wrong_keys():
    """Goal: a cluster that cannot read its backups does not start empty, and logs no secret."""
    wrong = "AWS_SECRET_ACCESS_KEY=mistyped-secret docker compose up -d --wait --wait-timeout 60"
    assert shell(f"{wrong} >&2 || echo failed") == "failed"
    log = shell("docker compose logs kvorum-1")
    assert URL in log and "mistyped-secret" not in log, log


def check_one_shard(client):
    """Goal: keys, users, tokens and rules return, the new password works, and the line of backups continues."""
    client.mset(KEYS)
    client.execute_command("ACL", "SETUSER", "ada", "on", ">password-of-ada", "~*", "+@all")
    admin("evict rule never --prefix precious:")
    line, old_password = back_up(client), password()
    lose_volumes()
    check_wrong_keys()
    shell(manual("user passwd"))
    assert password() != old_password
    assert_restored()
    assert back_up(client) == line


def check_two_shards(client):
    """Goal: a new shard starts empty beside the backups, and after a loss each shard restores its own keys."""

    def counts():
        return [shard["keys"] for shard in json.loads(admin("shard list --json"))["shards"]]

    ENVIRONMENT["COMPOSE_PROFILES"] = "shards"
    shell("docker compose up -d --wait")
    line, before = back_up(client), counts()
    assert len(before) == 2 and min(before) > 0
    lose_volumes()
    shell(manual("--yes --force") + manual("user passwd"))
    assert counts() == before
    assert_restored()
    assert back_up(client) == line


def check_file(client):
    """Goal: during the restore of a file, no shard takes the newer backup from the bucket."""
    with tempfile.TemporaryDirectory() as directory:
        shell("umask 022; " + manual("kvorum backup").replace("kvorum.snap", f"{directory}/kvorum.snap"))
        back_up(client)
        shell(manual("restore /backup").replace("$PWD", directory))
    later, _ = KEYS.popitem()
    assert client.get(later) is None
    assert_restored()


if __name__ == "__main__":
    for name in [name for name in ENVIRONMENT if name.startswith(("AWS_", "KVORUM_RESTORE_"))]:
        del ENVIRONMENT[name]
    # The file .env could name a real bucket.
    ENVIRONMENT.update(SETTINGS, COMPOSE_ENV_FILES=os.devnull)
    with bucket(), running() as token:
        for check in (check_one_shard, check_two_shards, check_file):
            check(connect(None, token))
    print("backups work")
