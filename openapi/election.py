"""Leader election over gRPC. Copy this file beside the modules that protoc generates from `kvorum/v1/kv.proto`."""

from typing import Any

import grpc  # type: ignore[import-untyped]
from kvorum.v1 import kv_pb2 as pb  # type: ignore[attr-defined]


class Election:
    """`kv` is a kv_pb2_grpc.KvStub. Errors other than a failed condition reach the caller."""

    def __init__(self, kv: Any, key: bytes, name: bytes, ttl_ms: int = 10_000) -> None:
        self.kv = kv
        self.key = key
        self.name = name
        self.ttl_ms = ttl_ms
        self.version = 0

    def campaign(self) -> int:
        """Waits until this process leads. Returns the fencing token."""
        changes = self.kv.Watch(pb.WatchRequest(key=self.key))
        try:
            next(changes)  # The watch is acknowledged, so it misses no hand-over after the attempt below.
            while not self._claim(pb.Condition(present=False)):
                while all(event.cause == pb.CAUSE_PUT for event in next(changes).events):
                    pass  # a renewal or a progress mark
            return self.version
        finally:
            changes.cancel()

    def renew(self) -> bool:
        """Call this after `campaign`, every third of the TTL. Stop leading if it returns False or raises."""
        return self.version != 0 and self._claim(pb.Condition(version=self.version))

    def resign(self) -> None:
        """Hands over at once. Raises FAILED_PRECONDITION if the lease was lost."""
        request = pb.DeleteRequest(key=self.key, condition=pb.Condition(version=self.version))
        self.kv.Delete(request, timeout=self.ttl_ms / 3000)

    def _claim(self, condition: Any) -> bool:
        request = pb.PutRequest(key=self.key, value=self.name, ttl_ms=self.ttl_ms, condition=condition)
        try:
            self.version = self.kv.Put(request, timeout=self.ttl_ms / 3000).version
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.FAILED_PRECONDITION:
                return False
            raise
        return True
