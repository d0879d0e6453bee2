"""Each file of tests runs on every layout of nodes. At first, node 2 leads the cluster that has the keys."""

import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

pytest.register_assert_rewrite("nodes")

from nodes import LAYOUTS, Nodes  # noqa: E402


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


def pytest_generate_tests(metafunc):
    """A file opts out of layouts by listing the others in `LAYOUTS`."""
    if "nodes" in metafunc.fixturenames:
        metafunc.parametrize("nodes", list(getattr(metafunc.module, "LAYOUTS", LAYOUTS)), indirect=True, scope="module")


@pytest.fixture(scope="module")
def nodes(request, tmp_path_factory, traces):
    cluster = Nodes(tmp_path_factory.mktemp("cluster"), request.param)
    try:
        cluster.wait_for_voters()
        if request.param == "shards":
            cluster.add_shard()
        cluster.register_admin()
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture
def kv(nodes):
    return nodes.kv(0)
