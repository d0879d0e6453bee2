"""A Kvorum client for configuration, discovery and locks. Copy it into your program.

It needs only the standard library. The manual's page "Configuration and locks" has examples.
"""

import base64
import contextlib
import dataclasses
import http.client
import json
import secrets
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

PAUSE_S = 0.2
PAGE_ITEMS = 10_000
WAIT_MS = 5_000


class Error(Exception):
    """An error response. `problem` is its document, which is empty if a proxy has sent it."""

    def __init__(self, status: int, problem: Json) -> None:
        super().__init__(f"{status}: {problem.get('detail', 'no details')}")
        self.status, self.problem = status, problem


@dataclasses.dataclass(frozen=True)
class Lock:
    token: int
    """The fencing token, which is higher for each later holder."""
    check: Json
    """A step that fails a batch unless the lock is still held."""
    lost: threading.Event
    """Set once the renewals have ended. The lock may be lost earlier, so guard writes with `check`."""


class Client:
    """Repeats a request at the next URL for up to `patience_s`, if the request is safe to repeat."""

    def __init__(self, *urls: str, token: str | None = None, patience_s: float = 30) -> None:
        self.urls, self.patience_s = urls, patience_s
        self.headers = {"Accept": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self.failures = 0

    def get(self, key: str) -> bytes | None:
        try:
            return _field(self.call("GET", f"/v1/kv/{urllib.parse.quote(key, safe='')}"), "value")
        except Error as error:
            if error.status != 404:
                raise
            return None

    def set(self, key: str, value: bytes, ttl_ms: int | None = None) -> None:
        step: Json = {"op": "set", "key": key, "value_base64": base64.b64encode(value).decode()}
        self.batch(step | ({"ttl_ms": ttl_ms} if ttl_ms else {}), repeatable=True)

    def batch(self, *steps: Json, repeatable: bool = False) -> list[Json] | None:
        """Returns the results of the steps, or None if a check has failed."""
        try:
            return list(self.call("POST", "/v1/batch", {"steps": steps}, repeatable=repeatable)["results"])
        except Error as error:
            if error.status != 412:
                raise
            return None

    def once(self, request_key: str, *steps: Json, ttl_ms: int = 600_000) -> None:
        """Applies the steps unless an earlier call with this key has. A failed check among them raises an Error."""
        is_new = {"op": "check", "key": request_key, "present": False}
        mark = {"op": "set", "key": request_key, "value": "", "ttl_ms": ttl_ms}
        try:
            self.call("POST", "/v1/batch", {"steps": [is_new, *steps, mark]})
        except Error as error:
            if (error.status, error.problem.get("step")) != (412, 0):
                raise

    def items(self, prefix: str) -> dict[bytes, bytes]:
        """Returns the strings with a prefix as they were at one moment."""
        return next(self.follow(prefix))

    def follow(self, prefix: str) -> Iterator[dict[bytes, bytes]]:
        """Yields the strings with a prefix, and then again after changes. It never shows a part of a transaction."""
        while True:
            try:
                state, position = self._list(prefix)
                while True:
                    yield dict(state)
                    position = self._next_changes(state, prefix, position)
            except Error as error:
                if error.status != 410:
                    raise

    @contextlib.contextmanager
    def lock(self, key: str, ttl_ms: int = 10_000) -> Iterator[Lock]:
        """Waits for a lock, and renews it until the block ends. A holder that is cut off for `ttl_ms` loses it."""
        held = {"op": "check", "key": key, "value": secrets.token_hex(16)}
        take = {"op": "check", "key": key, "present": False}, held | {"op": "set", "ttl_ms": ttl_ms}
        renew = held, {"op": "expire", "key": key, "ttl_ms": ttl_ms}
        # A repeated request finds the lock taken if the first one has succeeded. The renewal tells by whom.
        while not (results := self.batch(*take, repeatable=True) or self.batch(*renew, repeatable=True)):
            time.sleep(PAUSE_S)
        done, lost = threading.Event(), threading.Event()

        def keep() -> None:
            try:
                while not done.wait(ttl_ms / 3000) and self.batch(*renew, repeatable=True):
                    pass
            finally:
                lost.set()

        threading.Thread(target=keep, daemon=True).start()
        try:
            yield Lock(results[1]["version"], held, lost)
        finally:
            done.set()
            self.batch(held, {"op": "delete", "key": key}, repeatable=True)

    def call(self, method: str, path: str, body: Json | None = None, repeatable: bool = True, **query: Any) -> Json:
        """Sends any request of the HTTP API that has a JSON response."""
        deadline = time.monotonic() + self.patience_s
        target = f"{path}?{urllib.parse.urlencode(query, quote_via=urllib.parse.quote)}"
        while True:
            try:
                return self._send(method, self.urls[self.failures % len(self.urls)] + target, body)
            except (Error, OSError, http.client.HTTPException) as error:
                if isinstance(error, Error) and error.status < 500:
                    raise
                self.failures += 1
                if not repeatable or time.monotonic() > deadline:
                    raise
            time.sleep(PAUSE_S)

    def _send(self, method: str, url: str, body: Json | None) -> Json:
        data = json.dumps(body).encode() if body else None
        headers = self.headers | ({"Content-Type": "application/json"} if body else {})
        try:
            with urllib.request.urlopen(urllib.request.Request(url, data, headers, method=method), timeout=15) as reply:
                return dict(json.load(reply))
        except urllib.error.HTTPError as error:
            with error:
                problem = json.load(error) if "json" in error.headers.get_content_type() else {}
            raise Error(error.code, problem) from None

    def _list(self, prefix: str) -> tuple[dict[bytes, bytes], str]:
        """Reads all pages, and then the changes between the first page and the last."""
        query: Json = {"prefix": prefix, "values": "true", "limit": PAGE_ITEMS}
        state: dict[bytes, bytes] = {}
        after, cursor = "", dict[str, Any]()
        while True:
            page = self.call("GET", "/v1/kv", order="key", type="string", **query, **cursor)
            state.update((_field(item, "key"), _field(item, "value")) for item in page["items"])
            after, until, cursor = after or page["position"], page["position"], {"cursor": page["cursor"]}
            if page["cursor"] is None:
                break
        while after != until:
            page = self.call("GET", "/v1/changes", after=after, until=until, **query)
            _apply(page["items"], state)
            after = page["position"] if page["items"] else until
        return state, until

    def _next_changes(self, state: dict[bytes, bytes], prefix: str, after: str) -> str:
        """Applies at least one change, up to the end of a transaction. Returns the position there."""
        query: Json = {"prefix": prefix, "values": "true", "skip_ttl_only": "true", "wait_ms": WAIT_MS}
        while True:
            page = self.call("GET", "/v1/changes", after=after, **query)
            _apply(page["items"], state)
            after = str(page["position"])
            if page["items"] and not page["items"][-1].get("more"):
                return after


def _apply(changes: list[Json], state: dict[bytes, bytes]) -> None:
    for change in changes:
        is_string = change["cause"] == "put" and "type" not in change
        # The flush of one shard leaves the keys of the others, and the change of a very long string has no value.
        if change["cause"] == "clear" or (is_string and not change.keys() & {"value", "value_base64"}):
            raise Error(410, {"detail": "the keys must be listed again"})
        if is_string:
            state[_field(change, "key")] = _field(change, "value")
        else:
            state.pop(_field(change, "key"), None)


def _field(item: Json, name: str) -> bytes:
    return str(item[name]).encode() if name in item else base64.b64decode(item[f"{name}_base64"])
