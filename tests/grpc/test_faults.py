"""Nodes that stop, and a cluster without a quorum."""

import os
import signal

import grpc
import pytest
from kvorum.v1 import kv_pb2 as pb

from cluster import PATIENCE_S
from nodes import Nodes, eventually, fails

# These tests stop members of a cluster.
LAYOUTS = ["follower"]

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"


def test_a_stopping_node_ends_its_streams(nodes, kv):
    health = nodes.channel(1, "").unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=PATIENCE_S)
    changes = nodes.kv(1).Watch(pb.WatchRequest(), timeout=PATIENCE_S)
    assert next(health) == SERVING
    position = next(changes).position
    nodes.kill(1, signal.SIGTERM)
    assert next(health) == NOT_SERVING
    for stream in (health, changes):
        with fails("UNAVAILABLE", "unavailable", "stopping"):
            list(stream)
    nodes.start(1)
    nodes.wait(1)
    kv.Put(pb.PutRequest(key=b"meanwhile"))
    resumed = nodes.kv(2).Watch(pb.WatchRequest(after=position), timeout=PATIENCE_S)
    assert next(event.key for response in resumed for event in response.events) == b"meanwhile"


def test_writes_without_a_quorum(nodes):
    clients = [nodes.kv(node) for node in range(3)]
    leader = eventually(lambda: [n for n in range(3) if clients[n].Stats(pb.StatsRequest()).role == "leader"])[0]
    kv, others = clients[leader], [node for node in range(3) if node != leader]
    kv.Put(pb.PutRequest(key=b"before"))
    for node in others:
        nodes.processes[node].send_signal(signal.SIGSTOP)
        # On a busy machine, the other threads of a process run on for a while after the signal.
        os.waitpid(nodes.processes[node].pid, os.WUNTRACED)
    with fails("UNKNOWN", "timeout-unknown-outcome", applied="unknown"):
        kv.Put(pb.PutRequest(key=b"unknown"))
    eventually(lambda: kv.Stats(pb.StatsRequest()).role != "leader")
    with pytest.raises(grpc.RpcError) as late:
        kv.Put(pb.PutRequest(key=b"late"), timeout=0.2)
    assert late.value.code() == grpc.StatusCode.DEADLINE_EXCEEDED
    for node in others:
        nodes.processes[node].send_signal(signal.SIGCONT)
    eventually(lambda: not kv.Put.future(pb.PutRequest(key=b"after")).exception())
    with fails("NOT_FOUND", "not-found"):
        kv.Get(pb.GetRequest(key=b"late"))


def test_a_lagging_follower_accepts_the_first_token(tmp_path, request):
    nodes = Nodes(tmp_path, "follower", **{"auth.max_stale_ms": PATIENCE_S * 1000})
    request.addfinalizer(nodes.stop)
    nodes.wait_for_voters()
    leader, _ = nodes.leader()
    follower = (leader + 1) % 3
    kv = nodes.kv(follower, "")
    kv.Put(pb.PutRequest(key=b"connected"))

    nodes.processes[follower].send_signal(signal.SIGSTOP)
    # The follower has to sync these entries before it applies the user.
    writer = nodes.kv(leader, "")
    for _ in range(16):
        writer.Put(pb.PutRequest(key=b"backlog", value=bytes(500_000)))
    nodes.api("POST", "auth/register", {"name": "ada", "password": "correct horse"}, node=leader)
    token = nodes.api("POST", "auth/tokens", {"label": "test"}, node=leader)["token"]
    write = kv.Put.future(pb.PutRequest(key=b"a", value=b"v"), metadata=[("authorization", f"Bearer {token}")])
    nodes.processes[follower].send_signal(signal.SIGCONT)

    write.result(PATIENCE_S)
    assert nodes.ask(leader, "GET", "/v1/kv/a", Authorization=f"Bearer {token}") == (200, b"v")
