"""Each file of tests gets a cluster. Node 2 leads it at first."""

import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

pytest.register_assert_rewrite("nodes")

from nodes import Nodes, eventually  # noqa: E402


@pytest.fixture(scope="session")
def traces():
    """The bodies of the OTLP requests of all nodes that start from now on."""
    bodies = []

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(200)
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        os.environ.update(
            OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=f"http://127.0.0.1:{server.server_port}/v1/traces",
            OTEL_EXPORTER_OTLP_PROTOCOL="http/protobuf",
            OTEL_TRACES_SAMPLER="parentbased_always_off",
            OTEL_BSP_SCHEDULE_DELAY="100",
        )
        yield bodies
        server.shutdown()


@pytest.fixture(scope="module")
def nodes(tmp_path_factory, traces):
    cluster = Nodes(tmp_path_factory.mktemp("cluster"))
    try:
        roles = ["leader", "voter", "voter"]
        eventually(lambda: sorted(member["role"] for member in cluster.api("GET", "cluster")["members"]) == roles)
        cluster.register_admin()
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture
def kv(nodes):
    return nodes.kv(0)
