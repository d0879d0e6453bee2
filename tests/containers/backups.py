"""The cluster uploads backups to SeaweedFS, loses all volumes, and returns with the commands of the manual.

`tests/containers/run backups` runs it with the image in KVORUM_IMAGE.
"""

import contextlib
import json
import os
import pathlib
import re
import tempfile

from redis import Redis

from project import ENVIRONMENT, NAME, REDIS_PORT, admin, containers, eventually, manual, running, shell

URL = "s3://backups/kvorum"
GUIDE = "guide/backup"
RESTORE = "docker compose up -d --wait"
KEY_ID = "tests"
SECRET = "secret-of-the-bucket"
CERTIFICATES = f"kvorum-bucket-{os.getpid()}"
SETTINGS = {
    "COMPOSE_FILE": "compose.yaml:tests/containers/bucket.yaml",
    "KVORUM_BACKUP_URL": URL,
    "KVORUM_BACKUP_INTERVAL_S": "2",
    "AWS_ENDPOINT_URL": "http://bucket:8333",
    "AWS_ACCESS_KEY_ID": KEY_ID,
    "AWS_SECRET_ACCESS_KEY": SECRET,
}
KEYS = {f"key:{n}": f"value {n}".encode() for n in range(200)}
KVORUM = "docker compose exec -T kvorum-1 kvorum"


@contextlib.contextmanager
def bucket():
    """Serves HTTP on port 8333, and HTTPS with a private CA on port 8443."""
    image = os.environ["KVORUM_IMAGE"]
    shell(f"docker network create {NAME}")
    try:
        shell(f"docker run --rm --volume {CERTIFICATES}:/secrets {image} generate certificates /secrets --host bucket")
        shell(
            f"docker run --detach --name {NAME} --network {NAME} --network-alias bucket --no-healthcheck --tmpfs /tmp"
            f" --env AWS_ACCESS_KEY_ID={KEY_ID} --env AWS_SECRET_ACCESS_KEY={SECRET}"
            f' --volume {CERTIFICATES}:/secrets --volume "$(command -v weed):/weed:ro"'
            f" --entrypoint /weed {image} server -s3 -dir=/tmp -ip=127.0.0.1 -ip.bind=0.0.0.0"
            " -s3.port.https=8443 -s3.cert.file=/secrets/cert.pem -s3.key.file=/secrets/key.pem"
            " -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=16 -volume.max=32"
        )
        create = f"docker exec -i {NAME} /weed shell -master=127.0.0.1:9333 <<<'s3.bucket.create -name backups' || true"
        eventually("the bucket", lambda: "created bucket" in shell(create))
        yield
    finally:
        shell(f"docker rm --force --volumes {NAME}; docker network rm {NAME}; docker volume rm {CERTIFICATES}")


def write_bucket_files(directory):
    """Follows the manual in this directory, with the private CA. Returns the lines for .env."""
    keys = manual("bucket/aws.env", GUIDE).replace("my-key-id", KEY_ID).replace("my-secret-key", SECRET)
    keys = keys.replace("\nEND", "\nAWS_ENDPOINT_URL=https://bucket:8443\nAWS_CA_BUNDLE=/bucket/ca.pem\nEND")
    shell(f"cd {directory}\n{keys}docker cp {NAME}:/secrets/ca.pem bucket; chmod 644 bucket/ca.pem")
    variables = manual("KVORUM_BUCKET_DIR=", GUIDE, "dotenv")
    return variables.replace("my-bucket", "backups").replace("=./", f"={directory}/")


def unset(*prefixes):
    for name in [name for name in ENVIRONMENT if name.startswith(prefixes)]:
        del ENVIRONMENT[name]


def connect(user, password):
    return Redis("127.0.0.1", REDIS_PORT, username=user, password=password, socket_timeout=60)


def password():
    return shell(manual("tar -xO", "guide/start"))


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
    shell(RESTORE)
    assert password() != old_password
    assert_restored()
    assert back_up(client) == line


def check_missing_keys(client):
    """Goal: `up --wait` in a shell without the keys fails, and the nodes still serve."""
    unset("AWS_ACCESS", "AWS_SECRET")
    assert "backup-keys-1 exited (78)" in shell("! docker compose up -d --wait 2>&1")
    assert "aws.env" in shell("docker compose logs backup-keys")
    eventually("healthy nodes", lambda: shell("docker compose ps kvorum-{1..3}").count("(healthy)") == 3)
    assert client.get("key:0") == KEYS["key:0"]


def check_keys_in_files(client):
    """Goal: with the files of the manual, no shell changes a container, even one with other keys."""
    variables = pathlib.Path(ENVIRONMENT["COMPOSE_ENV_FILES"])
    variables.write_text(write_bucket_files(variables.parent))
    unset("AWS_", "KVORUM_BACKUP_URL")
    shell("docker compose up -d --wait && docker compose run --rm kvorum-1 config check")
    before = containers()
    shell("AWS_ACCESS_KEY_ID=other AWS_SESSION_TOKEN=other docker compose up -d --wait")
    assert containers() == before
    back_up(client)


def check_two_shards(client):
    """Goal: a new shard starts empty beside the backups, and after a loss each shard restores its own keys."""

    def counts():
        return [shard["keys"] for shard in json.loads(admin("shard list --json"))["shards"]]

    ENVIRONMENT["COMPOSE_PROFILES"] = "shards"
    shell("docker compose up -d --wait")
    line, before = back_up(client), counts()
    assert len(before) == 2 and min(before) > 0
    lose_volumes()
    # During an election, the error names that instead.
    attempt = f"! {RESTORE}\ndocker compose logs shard-add"
    eventually("the command in the log", lambda: "shard add kvorum-1:7000 --yes --force" in shell(attempt))
    shell(manual("--yes --force"))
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
    unset("AWS_", "KVORUM_RESTORE_", "KVORUM_BUCKET_")
    with tempfile.TemporaryDirectory() as scratch:
        # The checkout's .env could name a real bucket.
        pathlib.Path(scratch, ".env").touch()
        ENVIRONMENT.update(SETTINGS, COMPOSE_ENV_FILES=f"{scratch}/.env")
        with bucket(), running() as token:
            for check in (check_one_shard, check_missing_keys, check_keys_in_files, check_two_shards, check_file):
                check(connect(None, token))
                print(f"{check.__name__}: ok", flush=True)
    print("backups work")
