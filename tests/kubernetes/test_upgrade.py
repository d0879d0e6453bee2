"""New versions of the program and of the values, and the way back."""

import pytest

from cluster import eventually, kubectl

# The image of the tests under a second name, as if it were another version.
SECOND = {"tag": "second"}


@pytest.mark.short
def test_install(release):
    # The last test turns accounts on.
    release.install(auth={"enabled": False})
    release.await_whole(3)


@pytest.mark.short
def test_an_upgrade_node_by_node(release, step):
    """Goal: the nodes are replaced one after the other, and clients notice nothing."""
    with step("upgrade"):
        release.upgrade(image=SECOND)
        release.await_whole(3)
    images = {pod["spec"]["containers"][0]["image"] for pod in release.pods().values()}
    assert images == {"kvorum:second"}


@pytest.mark.short
def test_a_rollback(release, step):
    """Goal: the first image comes back, and clients notice nothing."""
    with step("roll back"):
        release.rollback()
        release.await_whole(3)


def test_settings_reach_a_running_cluster(release, step):
    """Goal: a changed limit reaches the running cluster, and restarts nobody."""
    # The values still name the second image, which the rollback has replaced.
    release.upgrade()
    release.await_whole(3)
    before = release.uids()
    with step("change the limits"):
        release.upgrade(store={"maxBytes": "256MiB", "eviction": "lru"})
        release.await_settings(max_bytes=256 << 20, eviction="lru")
    assert release.uids() == before


def test_the_label_of_the_leader(release, step):
    """Goal: one pod says that its node leads, a service leads to it, and the nodes may do nothing else at the API server."""
    release.upgrade(service={"leader": {"enabled": True}})
    release.await_whole(3)

    def labelled():
        return [name for name, pod in release.pods().items() if pod["metadata"]["labels"].get("kvorum-leader") == "true"]

    eventually("the leader has its label", lambda: labelled() == [release.pod(release.leader())])
    leader = release.leader()
    with step("transfer leadership"):
        release.run(leader, "cluster", "transfer")
        eventually("the label moves", lambda: labelled() == [release.pod(release.leader())] != [release.pod(leader)])
    account = f"--as=system:serviceaccount:{release.namespace}:{release.name}"

    def may(*what):
        return kubectl("--namespace", release.namespace, "auth", "can-i", *what, account, check=False) == "yes"

    assert may("get", f"statefulset/{release.name}") and may("patch", f"pod/{release.pod(0)}")
    for more in (["patch", "pod/load"], ["delete", f"pod/{release.pod(0)}"], ["get", "secrets"], ["list", "pods"],
                 ["patch", f"statefulset/{release.name}"]):
        assert not may(*more), more


def test_a_new_cluster_secret(release, load, step):
    """Goal: the secret is exchanged in three steps without a restart."""
    name = f"{release.name}-cluster"
    before = release.uids()
    old = release.secret(name, "secret")
    new = "another-secret-that-the-nodes-share-1234567890"
    with step("exchange the secret"):
        for lines in ([old, new], [new, old], [new]):
            release.change_secret(name, "/secrets/cluster", {"secret": "".join(f"{line}\n" for line in lines)})
            release.await_whole(3)
        # Connections that exist go on, so the new secret is tried by new ones.
        release.replace(2)
    after = release.uids()
    assert [after[release.pod(number)] for number in (0, 1)] == [before[release.pod(number)] for number in (0, 1)]
    load.assert_nothing_lost()


def test_a_rollback_after_a_new_secret(release, load, step):
    """Goal: a rollback restarts nodes with older values, and leaves the secret as somebody has exchanged it."""
    name = f"{release.name}-cluster"
    before = release.secret(name, "secret")
    with step("roll back after a new secret"):
        release.rollback()
        release.await_whole(3)
    assert release.secret(name, "secret") == before
    load.assert_nothing_lost()


def test_accounts_are_turned_on(release):
    """Goal: an upgrade creates the admin, with whose password the jobs log in."""
    release.upgrade(auth={"enabled": True})
    release.test()
    with pytest.raises(RuntimeError, match="unauthenticated"):
        release.exec(0, "get", "any")
