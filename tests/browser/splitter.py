"""A proxy that sends the events of a page to another node than the page, as a load balancer may."""

import contextlib
import socket
import socketserver
import threading


@contextlib.contextmanager
def splitter(page_port, events_port):
    """Yields its URL. It passes one request without a body on each connection."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            request = self.request.recv(65536).replace(b"keep-alive", b"close")
            port = events_port if request.startswith(b"GET /live") else page_port
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node:
                node.sendall(request)
                while request and (data := node.recv(65536)):
                    self.request.sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
