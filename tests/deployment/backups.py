"""Checks how the chart and Compose pass on the URL for backups and its credentials.

python backups.py chart|compose
"""

import json
import os
import subprocess
import sys

from chart import ROOT, SOUND, render
from chart_shards import against, dry_run, rejection, sharded
from undo import node_of

URL, OTHER = "s3://bucket/prefix", "s3://bucket/other"
BACKUP = {"url": URL}
FROM, SHARD, TTL = (f"KVORUM_CLUSTER__RESTORE_{name}" for name in ("FROM", "SHARD", "TTL"))
SCHEDULE = [f"KVORUM_BACKUP_{name}" for name in ("URL", "INTERVAL_S", "KEEP", "KEEP_DAYS")]
DEFAULTS = dict(zip(SCHEDULE, (URL, "3600", "24", "7"), strict=True))
SOURCE = {FROM: URL, TTL: "deadline"}
# With --reuse-values, an older release lacks these.
ABSENT = dict.fromkeys(("url", "intervalSeconds", "existingSecret", "retention"))


def variables(objects, nodes="kvorum"):
    """The variables for backup and restore that a node gets."""
    found = {}
    for one in node_of(objects, nodes)["env"]:
        if one["name"] in SCHEDULE:
            found[one["name"]] = one["value"]
        elif one["name"] in (FROM, SHARD, TTL):
            source = one["valueFrom"]["configMapKeyRef"]
            assert source["optional"]
            found[one["name"]] = objects["ConfigMap", source["name"]]["data"].get(source["key"])
    return {name: value for name, value in found.items() if value is not None}


def check_schedule():
    """Goal: the URL is enough, also for an older release. The file and the CronJob stay as they are."""
    assert variables(render(SOUND)) == {}
    for backup in (BACKUP, ABSENT | BACKUP):
        assert variables(sharded(1, backup=backup)) == DEFAULTS | SOURCE
    own = {"enabled": True, "intervalSeconds": 2592000, "retention": {"newest": 2, "days": 0}}
    old, new = sharded(1, backup=ABSENT | {"enabled": True}, restore={"url": None}), sharded(1, backup=BACKUP | own)
    assert [variables(new)[name] for name in SCHEDULE] == [URL, "2592000", "2", "0"]
    assert new["CronJob", "kvorum-backup"] == old["CronJob", "kvorum-backup"]
    assert new["ConfigMap", "kvorum"]["data"].items() > old["ConfigMap", "kvorum"]["data"].items()


def check_sources():
    """Goal: a drill uploads nothing, and a restore from a volume reads no URL."""
    assert variables(sharded(1, restore={"url": OTHER, "ttl": "remaining"})) == {FROM: OTHER, TTL: "remaining"}
    assert variables(sharded(1, backup=BACKUP, restore={"url": OTHER})) == DEFAULTS | SOURCE | {FROM: OTHER}
    objects = sharded(2, backup=BACKUP, restore={"enabled": True, "file": "latest", "volume": {"emptyDir": {}}})
    assert (variables(objects), variables(objects, "kvorum-shard-1")) == (DEFAULTS, {})


def check_shards():
    """Goal: shard 0 uploads, and each shard restores its part. An added shard starts empty and restarts no node."""
    one, two = against({}, backup=BACKUP), against({}, backup=BACKUP, shards=2)
    assert variables(two) == DEFAULTS | SOURCE | {SHARD: "0"}
    assert variables(two, "kvorum-shard-1") == SOURCE | {SHARD: "1"}
    grown = against(one, backup=BACKUP, shards=2)
    assert variables(grown, "kvorum-shard-1") == {}
    assert grown["StatefulSet", "kvorum"]["spec"] == one["StatefulSet", "kvorum"]["spec"]
    later = against(grown, backup=BACKUP, shards=2)
    assert variables(later, "kvorum-shard-1") == SOURCE | {SHARD: "1"}
    assert later["StatefulSet", "kvorum-shard-1"]["spec"] == grown["StatefulSet", "kvorum-shard-1"]["spec"]


def check_credentials():
    """Goal: all shards get the Secret. A URL with credentials is rejected, and the error does not repeat them."""
    extra = {"configMapRef": {"name": "extra"}}
    objects = sharded(2, backup=BACKUP | {"existingSecret": "{{ .Release.Name }}-keys"}, extraEnvFrom=[extra])
    for nodes in ("kvorum", "kvorum-shard-1"):
        assert node_of(objects, nodes)["envFrom"] == [{"secretRef": {"name": "kvorum-keys"}}, extra]
    for section in ("backup", "restore"):
        for url in ("s3://id:hid/den@bucket/prefix", "s3://hidden@bucket", "s3://bucket/prefix?key=hidden"):
            error = rejection({}, **{section: {"url": url}})
            assert f"{section}.url: set" in error and "hid" not in error, error


def check_jobs():
    """Goal: no job changes a restored cluster. New shards are added, and Argo CD keeps all jobs."""

    def jobs(objects):
        return {name.split("-")[1] for kind, name in objects if kind == "Job"}

    values = {"backup": BACKUP, "placement": [{"database": 0, "mode": "together"}]}
    assert jobs(against({}, **values)) == jobs(against({}, shards=2, restore=BACKUP, **values)) == set()
    assert jobs(against({}, shards=2, **values)) == {"login", "placement", "shards"}
    assert jobs(sharded(2, restore=BACKUP, **values)) == {"placement", "shards"}
    assert "user passwd" not in dry_run({}, backup=BACKUP)["info"]["notes"]
    assert dry_run({}, shards=2, restore=BACKUP)["info"]["notes"].count("kvorum shard add") == 2


def composed(**shell):
    """The environments of a node of each shard."""
    own = {name: value for name, value in os.environ.items() if not name.startswith(("KVORUM_", "AWS_"))}
    command = ["docker", "compose", "--env-file", os.devnull, "--profile", "*", "config", "--format", "json"]
    services = json.loads(subprocess.check_output(command, cwd=ROOT, env=own | shell))["services"]
    return services["kvorum-1"]["environment"], services["shard1-1"]["environment"]


def check_compose():
    """Goal: the URL turns on uploads, the restore and the credentials. Without it, the host's keys stay outside."""
    names = ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN", "REGION", "DEFAULT_REGION", "ENDPOINT_URL")
    keys = {f"AWS_{name}": f"host/{name}+" for name in names}
    assert composed(**keys) == composed()
    first, second = composed(KVORUM_BACKUP_URL=URL, KVORUM_BACKUP_KEEP="", **keys)
    assert first.items() >= (keys | DEFAULTS | {FROM: URL, SHARD: "0"}).items()
    assert second.items() >= (keys | {"KVORUM_BACKUP_URL": "", FROM: URL, SHARD: "1"}).items()
    for source in (OTHER, ""):
        assert {node[FROM] for node in composed(KVORUM_BACKUP_URL=URL, KVORUM_RESTORE_FROM=source)} == {source}


CHECKS = {
    "chart": [check_schedule, check_sources, check_shards, check_credentials, check_jobs],
    "compose": [check_compose],
}

if __name__ == "__main__":
    for check in CHECKS[sys.argv[1]]:
        check()
