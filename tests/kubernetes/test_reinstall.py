"""An install on the volumes of an earlier release."""

import json

import pytest

from cluster import SMALL, merged

pytestmark = pytest.mark.short

SMALLER = {"store": {"maxKeys": 1, "eviction": "lru"}}


def state(release):
    settings = json.loads(release.run(0, "cluster", "settings", "--json"))
    return settings["eviction"], len(release.run(0, "keys").split())


def test_other_values_cost_no_key(release):
    """Goal: the install fails, and so does its repeat. A value allows it, and later upgrades need none."""
    release.install(store={"eviction": "noeviction"})
    for key in "abc":
        release.run(0, "set", key, "kept")
    release.uninstall()
    release.values = merged(SMALL, SMALLER)
    for _ in range(2):
        with pytest.raises(RuntimeError, match="keep-keys-of-volumes"):
            release.helm("upgrade", "--install", release.name, release.chart, "--values=-", "--wait")
        assert state(release) == ("noeviction", 3)
    release.upgrade(store={"maxKeys": 2}, settingsJob={"allowEviction": True})
    assert state(release) == ("lru", 2)
    release.upgrade(settingsJob={"allowEviction": False}, **SMALLER)
    assert state(release) == ("lru", 1)
