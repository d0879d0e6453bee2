"""Checks the Python client at one node. It runs after the guide's first example, which makes the client `kv`.

The tests move the client's clock instead of waiting for a TTL.
"""

import contextlib
import socket
import time
import types

import kvorum_client
from kvorum_client import Client, Error, LockLost

TTL_S = 600
(URL,) = globals()["kv"].urls
clock = types.SimpleNamespace(ahead=0, sleep=time.sleep)
clock.monotonic = lambda: time.monotonic() + clock.ahead
kvorum_client.time = clock


@contextlib.contextmanager
def raises(kind):
    try:
        yield
    except kind:
        return
    raise AssertionError(f"no {kind.__name__}")


def a_wrong_url_is_no_missing_key():
    Client(URL).set("color", b"red")
    assert Client(URL + "/").get("color") == b"red"
    assert Client(URL + "/").get("missing") is None
    for path in ["/kv", "/v1", "/v1/kv", "/docs", "/keys"]:
        with raises(Error):
            Client(URL + path).get("color")


def a_frozen_node_costs_no_lock():
    """No request times out within this test, so the renewal must ask the next node beside the silent one."""
    kv = Client(URL)
    with socket.create_server(("127.0.0.1", 0)) as frozen, kv.lock("frozen", TTL_S * 1000) as lock:
        kv.urls = f"http://127.0.0.1:{frozen.getsockname()[1]}", URL
        kvorum_client.TIMEOUT_S = TTL_S
        assert not lock.lost.is_set()
    assert lock.lost.is_set() and Client(URL).get("frozen") is None


def the_ttl_counts_from_the_sending_of_a_request():
    class Slow(Client):
        def _send(self, *request):
            reply = super()._send(*request)
            clock.ahead += TTL_S / 4
            return reply

    with raises(LockLost), Slow(URL).lock("slow", TTL_S * 1000) as lock:
        assert not lock.lost.is_set()
        clock.ahead += TTL_S * 0.7
        assert lock.lost.is_set() and lock.lost.wait()


def a_deleted_lock_raises_at_the_end():
    kv = Client(URL)
    with raises(LockLost), kv.lock("deleted", TTL_S * 1000):
        kv.batch({"op": "delete", "key": "deleted"})
        kv.set("deleted", b"another")
    assert kv.get("deleted") == b"another"
    with raises(KeyError), kv.lock("failed", TTL_S * 1000):
        kv.batch({"op": "delete", "key": "failed"})
        raise KeyError


def a_repeated_release_is_no_loss():
    class Lossy(Client):
        def _send(self, method, place, target, body, timeout_s):
            reply = super()._send(method, place, target, body, timeout_s)
            if body["steps"][1]["op"] == "delete":
                raise ConnectionResetError
            return reply

    with Lossy(URL).lock("released", TTL_S * 1000):
        pass
    assert Client(URL).get("released") is None


a_wrong_url_is_no_missing_key()
a_frozen_node_costs_no_lock()
the_ttl_counts_from_the_sending_of_a_request()
a_deleted_lock_raises_at_the_end()
a_repeated_release_is_no_loss()
print("done")
