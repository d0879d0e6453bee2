"""Accounts, which are on unless somebody turns them off: the admin, and the rights of the jobs."""

import pytest


def test_everybody_has_to_log_in(release):
    """Goal: one command makes a cluster that nobody uses without a login. The jobs of the chart log in by themselves."""
    release.install(backup={"enabled": True, "size": "900Mi"})
    release.await_whole(3)
    with pytest.raises(RuntimeError, match="unauthenticated"):
        release.exec(0, "get", "any")
    release.test()
    release.kubectl("create", "job", "now", f"--from=cronjob/{release.name}-backup")
    release.kubectl("wait", "--for=condition=Complete", "job/now", "--timeout=120s")


def test_the_password_stays(release):
    """Goal: neither an upgrade nor a rollback changes the admin's password, and it opens the cluster afterwards."""
    before = release.secret(f"{release.name}-admin", "password")
    release.upgrade(store={"maxBytes": "256MiB"})
    release.rollback()
    assert release.secret(f"{release.name}-admin", "password") == before
    release.test()
