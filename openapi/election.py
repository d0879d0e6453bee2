"""Leader election over gRPC. Copy this file beside the modules that protoc generates from `kvorum/v1/kv.proto`."""

import contextlib
import math
import time
from collections.abc import Callable
from typing import Any

import grpc  # type: ignore[import-untyped]
from kvorum.v1 import kv_pb2 as pb  # type: ignore[attr-defined]

PAUSE_S = 0.05
TRANSIENT = grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.UNKNOWN
# A leader trusts its lease for this share of the TTL. The rest allows for clock drift, and for the leader to stop.
TRUSTED_SHARE = 0.9


class Election:
    """`kv` is a kv_pb2_grpc.KvStub, or a list with one for each node. Each process needs its own `name`.

    A call moves on to the next node if one fails or is silent. Other errors reach the caller.
    """

    def __init__(self, kv: Any, key: bytes, name: bytes, ttl_ms: int = 10_000) -> None:
        self.nodes = list(kv) if isinstance(kv, list | tuple) else [kv]
        self.key = key
        self.name = name
        self.ttl_ms = ttl_ms
        self.version = 0
        self._deadline = -math.inf
        self._timeout_s = ttl_ms / 4000

    def campaign(self) -> int:
        """Waits until this process leads. Returns the fencing token."""
        while not self._repeat(self._claim_or_wait, time.monotonic() + self.ttl_ms / 1000):
            pass
        return self.version

    def is_leading(self) -> bool:
        """Turns False before the TTL ends without a renewal. It asks no node, so call it before each piece of work."""
        return time.monotonic() < self._deadline

    def renew(self) -> bool:
        """Call this after `campaign`, every third of the TTL. Stop leading if it returns False or raises."""
        deadline = self._deadline
        attempts = 0

        def attempt(kv: Any) -> bool:
            nonlocal attempts
            attempts += 1
            while (timeout_s := min(self._timeout_s, deadline - time.monotonic())) > 0:
                if self._claim(kv, pb.Condition(version=self.version), timeout_s):
                    return True
                # An attempt whose response was lost may have changed the version.
                if attempts == 1 or not self._adopt_version(kv, timeout_s):
                    break
            self._deadline = -math.inf
            return False

        return self._repeat(attempt, deadline)

    def resign(self) -> None:
        """Hands over at once. Raises FAILED_PRECONDITION if the lease was lost."""
        self._deadline = -math.inf
        request = pb.DeleteRequest(key=self.key, condition=pb.Condition(version=self.version))
        self.nodes[0].Delete(request, timeout=self._timeout_s)

    def _repeat(self, attempt: Callable[[Any], bool], deadline: float) -> bool:
        while True:
            try:
                return attempt(self.nodes[0])
            except grpc.RpcError as error:
                if error.code() not in TRANSIENT or time.monotonic() + PAUSE_S >= deadline:
                    raise
            self.nodes.append(self.nodes.pop(0))
            time.sleep(PAUSE_S)

    def _claim_or_wait(self, kv: Any) -> bool:
        """Returns False once another attempt is due. The watch has a timeout, because its node may freeze."""
        changes = kv.Watch(pb.WatchRequest(key=self.key), timeout=self._timeout_s)
        try:
            next(changes)  # The watch is acknowledged, so it misses no hand-over after the attempt below.
            if self._claim(kv, pb.Condition(present=False), self._timeout_s):
                return self.is_leading()
            with contextlib.suppress(grpc.RpcError):
                while all(event.cause == pb.CAUSE_PUT for event in next(changes).events):
                    pass  # a renewal or a progress mark
            return False
        finally:
            changes.cancel()

    def _claim(self, kv: Any, condition: Any, timeout_s: float) -> bool:
        request = pb.PutRequest(key=self.key, value=self.name, ttl_ms=self.ttl_ms, condition=condition)
        sent = time.monotonic()
        try:
            self.version = kv.Put(request, timeout=timeout_s).version
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.FAILED_PRECONDITION:
                return False
            raise
        # The cluster starts the TTL no earlier than the request was sent.
        self._deadline = sent + TRUSTED_SHARE * self.ttl_ms / 1000
        return True

    def _adopt_version(self, kv: Any, timeout_s: float) -> bool:
        """Takes the version of the key, if the key still has this name."""
        request = pb.GetRequest(key=self.key, consistency=pb.CONSISTENCY_LINEARIZABLE)
        try:
            found = kv.Get(request, timeout=timeout_s)
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.NOT_FOUND:
                return False
            raise
        if found.value != self.name:
            return False
        self.version = found.version
        return True
