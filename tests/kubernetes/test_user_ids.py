"""A release under the kind of ids that OpenShift assigns."""

import pytest

from manual import Manual

pytestmark = pytest.mark.short

IDS = {"runAsUser": 1_000_680_000, "runAsGroup": 0, "fsGroup": 1_000_680_000}


def test_nodes_and_jobs_run(release):
    release.install(podSecurityContext=IDS, backup={"enabled": True, "size": "900Mi"})
    release.await_whole(3)
    release.test()
    release.kubectl("create", "job", "now", f"--from=cronjob/{release.name}-backup")
    release.kubectl("wait", "--for=condition=Complete", "job/now", "--timeout=120s")


def test_the_admin_password_rotates(release, namespace, tmp_path):
    """Goal: after a change of the Secret alone, Helm names the command that completes the rotation."""
    release.change_secret(f"{release.name}-admin", "/secrets/admin", {"password": "the-next-password"})
    with pytest.raises(RuntimeError, match=r"(?s)kvorum user passwd admin.*user-passwd.*Failed"):
        release.upgrade()
    Manual(tmp_path, namespace).run("user passwd")
    release.upgrade()
    release.test()
