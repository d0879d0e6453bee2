"""A network with a round trip of 1 ms, as proxies on loopback."""

import contextlib
import queue
import socket
import threading
import time

ONE_WAY_S = 0.0005


def start(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def receive(source, chunks):
    with contextlib.suppress(OSError):
        while chunk := source.recv(1 << 16):
            chunks.put((time.monotonic() + ONE_WAY_S, chunk))
    chunks.put(None)


def deliver(chunks, target):
    with contextlib.suppress(OSError):
        for due, chunk in iter(chunks.get, None):
            time.sleep(max(0, due - time.monotonic()))
            target.sendall(chunk)
        target.shutdown(socket.SHUT_WR)


def accept(listener, port):
    while True:
        near = listener.accept()[0]
        try:
            far = socket.create_connection(("127.0.0.1", port))
        except OSError:
            near.close()
            continue
        for source, target in ((near, far), (far, near)):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            chunks = queue.SimpleQueue()
            start(receive, source, chunks)
            start(deliver, chunks, target)


def proxy(port):
    """Returns a port that leads to `port` until this process ends."""
    listener = socket.create_server(("127.0.0.1", 0))
    start(accept, listener, port)
    return listener.getsockname()[1]
