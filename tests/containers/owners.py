"""The entry point gives the server the files that it needs, and no others.

`tests/containers/run owners` runs it with the image in KVORUM_REDIS_IMAGE.
"""

import dataclasses
import shlex

from application import KVORUM
from project import eventually, shell

# Root owns the volume and all that a case creates, and no other user can read them.
VOLUME = """umask 077; chown 0:0 .; chmod 700 .
mkdir postgres; touch postgres/table notes other.rdb; chown -R 70 postgres"""
CERTIFICATE = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=redis -keyout tls/key -out tls/cert"
# Leaves a store in the volume, and a dump of it outside.
RUN_AS_ROOT = """redis-server --port 6380 --save '' &
until redis-cli -e -p 6380 set old value; do sleep 0.1; done
redis-cli -p 6380 --rdb /tmp/dump; kill $!; wait"""
LIST = "find /data /etc/redis /etc/valkey /mnt ! -user redis"


@dataclasses.dataclass
class Case:
    prepare: str
    flags: str = ""
    # The paths that change their owner, relative to /data. One that ends in a slash includes its contents.
    changed: str = "."
    prefix: str = ""
    old: str = ""


CASES = {
    "a volume of root": Case(""),
    "a shared volume": Case("chmod 777 .", changed=""),
    "a store of root": Case(RUN_AS_ROOT, changed=". kvorum/", old="value"),
    "a dump in a sticky directory": Case(
        f"{RUN_AS_ROOT}; rm -r kvorum; install -m 666 /tmp/dump dump.rdb; chmod 1777 .", changed="dump.rdb", old="value"
    ),
    "other names": Case(
        f"{RUN_AS_ROOT}; mkdir -p 'a/b c/log'; cp /tmp/dump 'a/b c/keys'; touch a/notes 'a/b c/log/part'",
        "--dir '/data/a/b c' '--dbfilename keys' --appenddirname log",
        ". a 'a/b c/'",
        old="value",
    ),
    "a single append-only file": Case(
        f"{RUN_AS_ROOT}; rm -r kvorum; cp /tmp/dump appendonly.aof", "--appendonly yes", ". appendonly.aof", old="value"
    ),
    "a subdirectory in Valkey's variable": Case(
        "chmod 755 .; mkdir sub", changed="sub", prefix="env VALKEY_EXTRA_FLAGS='--dir sub'"
    ),
    "paths in variables": Case(
        "mkdir sub stores secrets; echo correct-horse >secrets/admin; touch secrets/other",
        "--requirepass secret --dir sub",
        ". sub stores secrets secrets/admin",
        "env KVORUM_DATA__DIR=stores/one KVORUM_AUTH__ADMIN_PASSWORD_FILE=/data/secrets/admin",
    ),
    "paths in an included file": Case(
        rf"""mkdir conf sub logs run tls; touch logs/other; {CERTIFICATE}; chmod 644 tls/cert
        printf 'include "conf/more"' >conf/redis.conf
        printf '%s\r\n' ' DIR  "sub" ' '# dir /data/postgres' 'logfile ../logs/redis' 'unixsocket /data/run/socket' \
            'tls-port 6381' 'tls-auth-clients no' 'tls-cert-file ../tls/cert' 'tls-key-file ../tls/key' >conf/more""",
        "conf/redis.conf",
        ". conf/ sub logs run tls tls/key",
    ),
    "a link out of the volume": Case("mkdir -m 755 /mnt/other; ln -s /mnt/other appendonlydir"),
    "a private configuration": Case(
        "mkdir /mnt/conf; echo requirepass secret >/mnt/conf/redis.conf", "/mnt/conf/redis.conf", ". /mnt/conf/"
    ),
    "a configuration for any user": Case(
        "chmod 777 .; umask 022; touch /etc/valkey/more; echo include /etc/valkey/more >/etc/redis/redis.conf",
        "/etc/redis/redis.conf",
        changed="",
        prefix="setpriv --reuid 1000 --regid 1000 --clear-groups",
    ),
    "SKIP_FIX_PERMS": Case("chmod 777 .; mkdir -m 777 appendonlydir", changed="", prefix="env SKIP_FIX_PERMS=1"),
    "an ACL file": Case("echo 'user default on >secret ~* &* +@all' >users", "--aclfile users", ". users"),
}


def check_case(case):
    """Goal: the server starts, has the old keys and can save. Exactly the expected paths have a new owner."""
    script = f"{VOLUME}\n{case.prepare}\n{LIST} >/tmp/before\nexec {case.prefix} docker-entrypoint.sh {case.flags}"
    container = shell(f"docker run -d --network none {KVORUM} sh -ec {shlex.quote(script)}")

    def inside(script):
        return shell(f"docker exec {container} sh -ec {shlex.quote(script)}")

    def send(command):
        return inside(f"redis-cli -a secret {command} || true")

    try:
        eventually("the server", lambda: send("SET new value") == "OK")
        before = set(inside("cat /tmp/before").splitlines())
        changed = before - set(inside(LIST).splitlines())
        expected = set()
        for path in shlex.split(case.changed):
            depth = "" if path.endswith("/") else "-maxdepth 0"
            expected.update(inside(f'find "$(realpath {shlex.quote(path)})" {depth}').splitlines())
        # The server deletes some files of its store.
        changed &= set(inside(LIST.replace("! ", "")).splitlines())
        assert changed == expected & before, (changed, expected & before)
        assert send("GET old") == case.old
        assert send("SAVE") == "OK"
    except BaseException:
        print(shell(f"docker logs --tail 40 {container} 2>&1"))
        raise
    finally:
        shell(f"docker rm --force --volumes {container}")


if __name__ == "__main__":
    for name, case in CASES.items():
        check_case(case)
        print(f"{name}: ok", flush=True)
