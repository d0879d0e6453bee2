"""Backups, a release that begins with one, and work on the data of a single node."""

import json

from cluster import Release, eventually


def test_install(release):
    """Goal: there is a backup from the beginning on."""
    release.install(backup={"enabled": True, "keep": 2, "size": "900Mi"})
    release.await_whole(3)
    release.kubectl("wait", "--for=condition=Complete", "job", "-l", "app.kubernetes.io/instance=kvorum", "--timeout=120s")
    assert len(backups(release)) == 1


def test_regular_backups(release, load):
    """Goal: the job of the schedule writes backups that were checked, and removes the oldest."""
    release.run(0, "set", "kept", "in the backup")
    for number in range(3):
        release.kubectl("create", "job", f"backup-{number}", f"--from=cronjob/{release.name}-backup")
        release.kubectl("wait", "--for=condition=Complete", f"job/backup-{number}", "--timeout=120s")
    names = backups(release)
    assert len(names) == 2, names
    release.run(0, "set", "late", "after the backup")
    load.assert_nothing_lost()


def backups(release):
    """The names of the backups. The image of the client has what it takes to look into their volume."""
    pod = {
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "look"},
        "spec": {
            "restartPolicy": "Never",
            "securityContext": {"runAsUser": 65532, "fsGroup": 65532, "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
            "containers": [{
                "name": "look", "image": "python:3.13-slim-bookworm", "imagePullPolicy": "IfNotPresent",
                "command": ["python3", "-c", "import os; print(*sorted(os.listdir('/backup')))"],
                "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
                "volumeMounts": [{"name": "backup", "mountPath": "/backup"}],
            }],
            "volumes": [{"name": "backup", "persistentVolumeClaim": {"claimName": f"{release.name}-backup"}}],
        },
    }
    release.kubectl("apply", "-f", "-", text=json.dumps(pod))
    eventually("the pod has looked", lambda: release.kubectl("get", "pod", "look", "-o", "jsonpath={.status.phase}") == "Succeeded")
    names = release.kubectl("logs", "look").split()
    release.kubectl("delete", "pod", "look")
    return [name for name in names if name.endswith(".backup")]


def test_a_release_that_begins_with_a_backup(release):
    """Goal: a new release of three nodes has what was in the backup, and nothing younger."""
    claim = {"persistentVolumeClaim": {"claimName": f"{release.name}-backup"}}
    second = Release(release.chart, release.namespace, "kvorum-again")
    second.install(restore={"enabled": True, "file": backups(release)[-1], "volume": claim}, auth={"existingSecret": "kvorum-admin"})
    second.await_whole(3)
    assert second.run(2, "get", "kept") == "in the backup"
    assert second.run(1, "get", "late", check=False) == ""
    assert second.cluster()["cluster"] != release.cluster()["cluster"]
    # The backup is only for the beginning: an upgrade with the same values leaves the data alone.
    second.run(0, "set", "new", "after the restore")
    second.upgrade()
    assert second.run(0, "get", "new") == "after the restore"
    second.uninstall()


def test_work_on_the_data_of_one_node(release, load, step):
    """Goal: one pod keeps its volume and runs no node, while the others serve. The upgrades take no backup."""
    last, before = release.pod(2), backups(release)
    with step("maintenance of one node"):
        release.upgrade(wait=False, maintenance={"pods": [last]})
        release.kubectl("delete", "pod", last)

        def is_kept():
            found = release.container_status(2)
            return found.get("state", {}).get("running") and release.exec(2, "wal", "verify", "/data/wal")

        eventually("the log can be checked in place", is_kept)
        assert not release.container_status(2)["ready"]
        release.upgrade(wait=False, maintenance={"pods": []})
        release.await_whole(3)
    load.assert_nothing_lost()
    assert backups(release) == before


def test_a_lost_quorum(release):
    """Goal: the runbook for the loss of two volumes: one node becomes a cluster of its own, and the others join it."""
    release.run(0, "set", "before", "the loss")
    pods = [release.pod(number) for number in range(3)]
    release.upgrade(wait=False, maintenance={"pods": pods})

    def lose(number):
        # A planned stop of the second voter would wait for the first.
        release.kubectl("delete", "pvc", f"data-{pods[number]}", "--wait=false")
        release.kubectl("delete", "pod", pods[number], "--grace-period=5")

    release.lose_volume(1)
    release.lose_volume(2, lambda: lose(2))
    release.kubectl("delete", "pod", pods[0])
    eventually("the first pod is kept", lambda: release.exec(0, "recover", "--yes", "--json"))
    release.upgrade(wait=False, maintenance={"pods": []})
    release.await_whole(3)
    assert release.run(2, "get", "before") == "the loss"
