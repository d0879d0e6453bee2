"""Changes of a release that go wrong, are taken back, or make it smaller. They run under Helm and under GitOps."""

import json
import time

import pytest

from cluster import CHART, Applied, Load, Release, Step, eventually, recycle_volumes
from tenant import SECRETS

PAGES = 1200

FILL = f"""
import redis, sys
client = redis.Redis(sys.argv[1], username="admin", password="the-first-password")
for n in range({PAGES}):
    client.set(f"page:{{n}}", bytes(200_000))
"""


@pytest.fixture(scope="module", params=[Release, Applied])
def release(request, namespace):
    release = request.param(CHART, namespace)
    secrets = ["--from-literal=password=the-first-password", "--from-literal=secret=the-secret-of-the-cluster"]
    release.kubectl("create", "secret", "generic", "own", *secrets)
    release.install(**SECRETS, store={"eviction": "lru", "evictionRules": ["never database=0", "normal prefix=page:"]})
    release.await_whole(3)
    yield release
    if not request.session.testsfailed:
        release.uninstall()
        release.kubectl("delete", "pod/load", "configmap/load", "secret/own")
        release.kubectl("delete", "pvc", "--all")
        recycle_volumes()


@pytest.fixture(scope="module")
def load(release):
    load = Load(release)
    release.kubectl("exec", "load", "--", "python3", "-c", FILL, release.name)
    return load


def pages(release):
    return len(release.run(0, "keys", "--prefix=page:").split())


def hurry(release):
    """A change of a pod makes the kubelet renew its files at once."""
    release.kubectl("annotate", "pods", "--selector=kvorum-pool", "--overwrite", f"looked={time.time()}")


def test_a_rejected_release_costs_no_key(release, load):
    """Goal: the ConfigMap of such a release reaches the nodes, which report it and evict nothing."""
    values = release.values
    with pytest.raises(RuntimeError, match="(?i)forbidden"):
        release.upgrade(store={"maxBytes": "32MiB"}, persistence={"size": "800Mi"})
    hurry(release)
    eventually("the report", lambda: release.run(0, "cluster", "status").count("Kubernetes has rejected") == 3)
    assert pages(release) == PAGES and release.settings()["max_bytes"] == 512 << 20
    release.values = values
    release.upgrade()
    hurry(release)
    eventually("the end of the report", lambda: "not applied" not in release.run(0, "cluster", "status"))


def test_a_revert_reverts(release, load):
    """Goal: the earlier value returns, and `helm test` passes on the limit of an admin, with a note."""
    values, before = release.values, release.settings()["max_value_bytes"]
    release.upgrade(store={"maxValueBytes": "1MiB"})
    hurry(release)
    release.await_settings(max_value_bytes=1 << 20)
    release.run(0, "cluster", "settings", "--max-bytes=540MiB")
    if isinstance(release, Applied):
        release.values = values
        release.upgrade()
    else:
        assert f"note: the cluster has max_bytes {540 << 20}" in release.test()
        release.rollback()
        release.values = values
    hurry(release)
    release.await_settings(max_value_bytes=before, max_bytes=540 << 20)


def test_a_store_and_its_container_shrink_together(release, load):
    """Goal: no pod starts from a snapshot that its new container cannot hold."""
    for number in range(3):
        release.run(number, "compact")
    with Step(load, "shrink"):
        release.upgrade(store={"maxBytes": "64MiB"}, resources={"limits": {"memory": "192Mi"}})
        release.await_whole(3)
    assert [release.container_status(number)["restartCount"] for number in range(3)] == [0] * 3
    assert json.loads(release.run(0, "stats", "--json"))["store"]["bytes"] <= 64 << 20
    load.assert_nothing_lost()


def test_the_upgrade_that_repairs_a_missing_voter(release, load):
    """Goal: a pod that is deleted during the rollout returns with the new template."""
    release.kubectl("label", "nodes", "--all", "--overwrite", "pool=a")
    release.upgrade(nodeSelector={"pool": "a"})
    release.await_whole(3)
    with Step(load, "repair"):
        release.kubectl("label", "nodes", "--all", "--overwrite", "pool=b")
        release.kubectl("delete", "pod", release.pod(0))
        release.upgrade(wait=False, nodeSelector={"pool": "b"})
        eventually("the wait", lambda: "it waits for the permission to stop" in release.run(1, "cluster", "status"))
        release.kubectl("delete", "pod", release.pod(0))
        release.kubectl("rollout", "status", f"statefulset/{release.name}")
        release.await_whole(3)
    release.kubectl("label", "nodes", "--all", "pool-")
    load.assert_nothing_lost()
