"""The upgrade from the last released chart and image, and the way back. KVORUM_RELEASED names its commit."""

import itertools
import os
import subprocess

import pytest

from cluster import CHART, Applied, Load, Release, Step, recycle_volumes
from tenant import logs_in

pytestmark = pytest.mark.skipif(not os.environ.get("KVORUM_RELEASED"), reason="KVORUM_RELEASED names no commit")

OLD_IMAGE = {"tag": "released"}
SECRETS = {"auth": {"password": "from-the-values"}, "clusterSecret": {"value": "the secret of the cluster"}}


@pytest.fixture(scope="module")
def old_chart(tmp_path_factory):
    directory = tmp_path_factory.mktemp("released")
    script = f"git archive {os.environ['KVORUM_RELEASED']} helm/kvorum | tar -x -C {directory}"
    subprocess.run(["bash", "-o", "pipefail", "-c", script], cwd=CHART.parent.parent, check=True)
    return str(directory / "helm/kvorum")


def set_password(release, password):
    command = ["user", "passwd", "admin", "--password-file=/dev/stdin", "--data-dir=/data"]
    release.kubectl("exec", "-i", release.pod(0), "--", "kvorum", *command, text=password)


@pytest.mark.parametrize("tool", [pytest.param(Release, marks=pytest.mark.short), Applied])
def test_an_upgrade_and_its_rollback(tool, old_chart, namespace):
    """Goal: no request fails, each step has its limit, and the policy and a password set by hand survive."""
    release = tool(old_chart, namespace)
    release.install(image=OLD_IMAGE, **SECRETS)
    load = Load(release)
    old_values, policy = release.values, release.settings()["eviction"]

    def upgrade():
        release.chart = str(CHART)
        release.upgrade(image={"tag": "test"}, store={"maxBytes": "300MiB"})
        release.await_whole(3)
        assert release.settings()["max_bytes"] == 300 << 20
        assert release.settings()["eviction"] == policy

    set_password(release, "set-by-hand")
    with Step(load, "upgrade"):
        upgrade()
    assert logs_in(release, "set-by-hand")
    with Step(load, "roll back"):
        if tool is Release:
            release.rollback()
        else:
            release.chart, release.values = old_chart, old_values
            release.upgrade()
        release.await_whole(3)
        release.await_settings(max_bytes=512 << 20, eviction=policy)
    assert logs_in(release, "set-by-hand")
    with Step(load, "upgrade again"):
        upgrade()
    with Step(load, "the new chart with the old image"):
        release.upgrade(image=OLD_IMAGE, store={"maxBytes": "200MiB"})
        release.await_whole(3)
        release.await_settings(max_bytes=200 << 20, eviction=policy)
    load.assert_nothing_lost()
    release.uninstall()
    release.kubectl("delete", "pod,pvc,job", "--all")
    release.kubectl("delete", "configmap", "load")
    recycle_volumes()


@pytest.mark.parametrize(
    ("command", "mib", "policy"),
    [
        pytest.param(["--eviction=lru"], 2, "lru", id="full-cache"),
        pytest.param(["--eviction=noeviction"], 2, "noeviction", id="no-eviction", marks=pytest.mark.short),
        pytest.param(["--eviction=lru", "--max-bytes=4MiB"], 4, "lru", id="raised-limit"),
    ],
)
def test_a_full_store_keeps_its_settings(command, mib, policy, old_chart, namespace):
    """Goal: no upgrade or rollback changes the policy or the limit that an admin has set."""
    release = Release(old_chart, namespace)
    by_hand = {"statefulSet": {"spec": {"updateStrategy": {"type": "OnDelete"}}}}
    release.install(image=OLD_IMAGE, store={"maxBytes": "2MiB"}, overrides=by_hand, **SECRETS)
    release.await_whole(3)
    release.run(0, "cluster", "settings", *command)
    release.chart, names = str(CHART), itertools.count()

    def write():
        return release.run(0, "command", "SETRANGE", f"page:{next(names)}", str(1 << 18), "v", check=False)

    def keys():
        return sorted(release.run(0, "keys").split())

    def check():
        assert {"max_bytes": mib << 20, "eviction": policy}.items() <= release.settings().items()
        before = keys()
        assert bool(write()) == (policy == "lru")
        assert len(keys()) == len(before) and (keys() == before) == (policy == "noeviction")

    def replace_pods():
        check()
        for number in range(3):
            release.replace(number)
        check()

    for _ in range(4 * mib):
        write()
    check()
    # A rollback before any pod is replaced.
    release.upgrade(wait=False, image={"tag": "test"})
    release.rollback()
    check()
    for change in (release.upgrade, release.rollback, release.upgrade, lambda: release.upgrade(image=OLD_IMAGE)):
        change()
        replace_pods()
    release.uninstall()
    release.kubectl("delete", "pvc", "--all")
    recycle_volumes()
