"""The manual and the notes work as written, with default values. The tests follow one release, in order."""

import re

import pytest

from bucket import URL, Bucket
from cluster import Release, eventually, recycle_volumes
from manual import Manual, blocks_of_shards, commands_of

pytestmark = pytest.mark.short


@pytest.fixture(scope="module")
def manual(tmp_path_factory, namespace):
    return Manual(tmp_path_factory.mktemp("checkout"), namespace)


@pytest.fixture(scope="module")
def bucket(manual, release):
    bucket = Bucket(release)
    (manual.directory / "aws.env").write_text(bucket.variables())
    return bucket


def install_with_bucket(manual, *values):
    values = ",".join(["backup.intervalSeconds=2", *values])
    return manual.shell(f"{manual.block('backup.url').strip()} --set {values}")


def lose_everything(manual, release):
    manual.run("helm uninstall kvorum")
    manual.run("kvorum-pool")
    manual.run("pvc,secret,configmap")
    release.kubectl("delete", "secret", "kvorum-bucket")
    assert "/kvorum-admin" not in release.kubectl("get", "secret", "-o", "name")
    assert not release.kubectl("get", "pvc", "-o", "name")
    recycle_volumes()


def test_install(manual, release):
    """Goal: one command makes a cluster that needs a login, and the notes lead to a password and a token."""
    notes = manual.follow("helm upgrade --install")
    assert "3 of 3 voters" in manual.follow("helm test")
    # Port forwarding never returns, and the cleanup comes later.
    commands = [line for line in commands_of(notes) if "port-forward" not in line and "delete pvc" not in line]
    *_, password, token = map(manual.shell, commands)
    assert password == release.secret("kvorum-admin", "password")
    assert manual.follow("base64 -d").strip() == password
    manual.follow("shop-redis")
    assert re.fullmatch(r"redis://:\S+@kvorum:6379", release.secret("shop-redis", "REDIS_URL"))
    assert token.strip() and "my-program" in release.run(0, "token", "list", "--user", "admin")
    with pytest.raises(RuntimeError, match="unauthenticated"):
        release.exec(0, "get", "any")
    release.run(0, "set", "kept", "from the start")


def test_maintenance(manual, release):
    """Goal: manual and notes end maintenance in the same way, and later upgrades still apply the settings."""
    notes = manual.run("wal verify").split("Wait for the nodes")[0]
    manual.shell("\n".join(commands_of(notes)))
    end = manual.block("maintenance.pods={}")
    assert re.search(r"Then upgrade with (.*?)\. ", notes)[1] in end
    manual.shell(end)
    release.await_whole(3)
    manual.shell("helm upgrade kvorum helm/kvorum --reset-then-reuse-values --set store.eviction=lru")
    release.await_settings(eviction="lru")


def test_a_restore_of_a_wrong_file(manual, release):
    """Goal: the job fails once and lists the backups. A retry names the way out, and never starts an empty cluster."""
    manual.run("create job now")
    install = manual.block("restore.file=latest")
    with pytest.raises(RuntimeError, match="again-kvorum-restore"):
        manual.shell(install.replace("latest", "wrong"))
    assert release.kubectl("get", "job/again-kvorum-restore", "-o", "jsonpath={.status.failed}") == "1"
    with pytest.raises(RuntimeError, match="kubectl delete .* job/again-kvorum-restore pvc/"):
        manual.shell(install.replace("helm install", "helm upgrade --install"))
    assert re.search(r"kvorum-\w+\.backup", manual.run("helm uninstall again"))
    recycle_volumes()


def test_a_restore_of_the_latest_backup(manual, release):
    """Goal: the nodes serve the restored keys when Helm returns."""
    manual.run("restore.file=latest")
    assert Release(release.chart, release.namespace, "again-kvorum").run(2, "get", "kept") == "from the start"
    manual.shell("helm uninstall again && kubectl delete pvc --selector app.kubernetes.io/instance=again")
    recycle_volumes()


def test_upgrade_and_rollback(manual, release):
    """Goal: the image changes and changes back, and raising the feature level needs no login."""
    lines = manual.block("helm rollback").replace("TAG", "second").splitlines()
    for line, image in zip(lines, ("kvorum:second", "kvorum:test"), strict=True):
        manual.shell(line)
        assert {pod["spec"]["containers"][0]["image"] for pod in release.pods().values()} == {image}
    release.await_whole(3)
    manual.run("level raise")


def test_a_lost_volume(manual, release):
    """Goal: a new member with the old keys takes the place of the lost one."""

    def members():
        return {member["node"] for member in release.cluster()["members"]}

    before = members()
    release.lose_volume(2, lambda: manual.run("kubectl delete pod kvorum-2"))
    eventually("the new member", lambda: len(members() & before) == 2)
    release.await_whole(3)
    assert release.run(2, "get", "kept") == "from the start"
    recycle_volumes()


def test_a_lost_quorum(manual, release):
    """Goal: the runbook ends with a new cluster of three that has the old keys."""
    before = release.cluster()["cluster"]
    manual.run("kvorum recover")
    release.await_whole(3)
    assert release.cluster()["cluster"] != before
    assert release.run(2, "get", "kept") == "from the start"
    recycle_volumes()


def test_tokens_for_jobs(manual, release):
    """Goal: with tokens of their own, the jobs and `helm test` need no password."""
    manual.run("auth.tokensSecret")
    release.test()
    assert "admin-password" not in release.kubectl("get", "pod/kvorum-test", "-o", "json")


def test_larger_volumes_and_scaling(manual, release):
    """Goal: the new StatefulSet adopts the running pods, and further nodes vote and get the new size."""
    before = release.uids()
    # The volumes of test clusters cannot grow.
    manual.shell(re.sub(r".*kubectl patch pvc.*", "", manual.block("persistence.size")))
    manual.run("replicaCount=5")
    release.await_whole(5)
    assert before.items() <= release.uids().items()
    assert release.kubectl("get", "pvc/data-kvorum-4", "-o", "jsonpath={.spec.resources.requests.storage}") == "20Gi"


def test_uninstall(manual, release):
    """Goal: the objects that the manual lists stay, and its commands delete the nodes' claims, and then the rest."""

    def left(kinds):
        return set(release.kubectl("get", kinds, "--selector=app.kubernetes.io/instance=kvorum", "-o", "name").split())

    manual.run("helm uninstall kvorum")
    assert len(left("pvc")) == 6
    manual.run("kvorum-pool")
    assert left("pvc,secret") == {"persistentvolumeclaim/kvorum-backup", "secret/kvorum-admin", "secret/kvorum-cluster"}
    manual.run("pvc,secret,configmap")
    assert not left("all,pvc,secret,configmap,networkpolicy,role,rolebinding,serviceaccount")
    recycle_volumes()


def test_a_restore_from_a_bucket(manual, release, bucket):
    """Goal: the same install brings back keys, users, rules and limits. The new password works and the line goes on."""
    install_with_bucket(manual)
    release.run(0, "user", "add", "grace", "--no-password")
    release.run(0, "evict", "rule", "never", "--prefix", "precious:")
    line, old_password = bucket.back_up(), release.secret("kvorum-admin", "password")
    lose_everything(manual, release)

    install_with_bucket(manual, "store.maxKeys=777")
    assert release.secret("kvorum-admin", "password") != old_password
    bucket.assert_restored()
    assert "grace" in release.run(1, "user", "list") and "precious:" in release.run(1, "evict", "list")
    eventually("the report", lambda: "not applied: max_keys=777" in release.run(0, "cluster", "status"))
    assert release.settings()["max_keys"] != 777
    assert bucket.back_up() == line
    manual.shell("helm upgrade kvorum helm/kvorum --reset-then-reuse-values")
    # The test logs in with the new password.
    release.test()
    assert release.settings()["max_keys"] == 777


def test_two_shards_from_a_bucket(manual, release, bucket):
    """Goal: a second shard restarts no node. After a loss, the commands of the notes bring both shards back."""
    before = release.uids()
    manual.run("--set shards=2 --wait")
    assert release.uids() == before
    line = bucket.back_up()
    lose_everything(manual, release)

    notes = install_with_bucket(manual, "shards=2", f"restore.url={URL}")
    manual.shell("\n".join(commands_of(notes.split("Wait for the nodes")[0])))
    bucket.assert_restored()
    assert bucket.back_up() == line
    # The backup has the limit of the test before this one.
    manual.shell("helm upgrade kvorum helm/kvorum --reset-then-reuse-values")
    release.test()
    lose_everything(manual, release)


def test_gitops(manual, release):
    """Goal: the rendered objects can be applied again with other values, which then take effect."""
    manual.run("openssl rand")
    apply = manual.block("helm template")
    manual.shell(apply)
    release.await_whole(3)
    manual.shell(apply.replace("--skip-tests", "--skip-tests --set store.maxKeys=777"))
    release.await_settings(max_keys=777)


def test_no_command_is_left_out(manual):
    """Goal: a new block needs a test here or in another file. The image is given."""
    in_test_guide = ("port-forward service/kvorum", "get greeting", "telemetry.endpoint")
    in_subchart_and_tenant = ("helm dependency update", "in (node,shard)")
    # These need the images of Prometheus and Grafana. The guide says that they have never run.
    never_run = ("kube-prometheus-stack", "monitoring-grafana")
    for words in in_test_guide + in_subchart_and_tenant + never_run:
        manual.block(words)
    unused = manual.unused - set(blocks_of_shards())
    assert [block for block in unused if not block.startswith("docker build")] == []
