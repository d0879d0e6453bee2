"""A release under the kind of ids that OpenShift assigns."""

import pytest

from cluster import eventually

pytestmark = pytest.mark.short

IDS = {"runAsUser": 1_000_680_000, "runAsGroup": 0, "fsGroup": 1_000_680_000}


def test_nodes_and_jobs_run(release):
    release.install(podSecurityContext=IDS, backup={"enabled": True, "size": "900Mi"})
    release.await_whole(3)
    release.test()
    release.kubectl("create", "job", "now", f"--from=cronjob/{release.name}-backup")
    release.kubectl("wait", "--for=condition=Complete", "job/now", "--timeout=120s")


def test_the_admin_password_rotates(release):
    """Goal: a change of the Secret alone is enough. The test logs in with the new password."""
    release.change_secret(f"{release.name}-admin", "/secrets/admin", {"password": "the-next-password"})
    logs = ("logs", "--tail=-1", "--selector=kvorum-pool")
    eventually("the new password", lambda: "user-password" in release.kubectl(*logs))
    release.test()
