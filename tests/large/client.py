"""A Redis client that repeats nothing, and a reader that measures how long a GET waits."""

import itertools
import multiprocessing
import socket
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from multiprocessing.connection import Connection as Pipe
from typing import Any

TIMEOUT_S = 300
READ_INTERVAL_S = 0.01

# The padding and the reader's key are in this database, so that the cases can count the keys of database 0.
SPARE_DATABASE = 15
READ_KEY = "other"

Word = bytes | str | int
Command = Sequence[Word]


@dataclass(frozen=True)
class Error:
    """An error reply."""

    text: str


class Failure(Exception):
    """A step that the cases depend on has failed."""


def encode(command: Command) -> bytes:
    words = (word if isinstance(word, bytes) else str(word).encode() for word in command)
    return b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)


class Client:
    """One RESP2 connection."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def call(self, *command: Word) -> Any:
        return self.pipeline([command])[0]

    def timed(self, command: Command) -> tuple[Any, float]:
        """Returns the reply and the seconds until its first byte. Parsing takes longer than most commands."""
        request = encode(command)
        started = time.monotonic()
        self.socket.sendall(request)
        self.replies.peek(1)
        seconds = time.monotonic() - started
        return self.read(), seconds

    def pipeline(self, commands: Sequence[Command]) -> list[Any]:
        self.socket.sendall(b"".join(map(encode, commands)))
        return [self.read() for _ in commands]

    def load(self, commands: Iterable[Command], depth: int = 1) -> None:
        """Sends `depth` commands at a time. Each must succeed."""
        remaining = iter(commands)
        while batch := list(itertools.islice(remaining, depth)):
            for command, reply in zip(batch, self.pipeline(batch), strict=True):
                if isinstance(reply, Error):
                    raise Failure(f"{command[0]!s} gets {reply.text}")

    def read(self) -> Any:
        line = self.replies.readline()
        kind, rest = line[:1], line[1:-2]
        if kind == b"$":
            return None if rest == b"-1" else self.replies.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return None if rest == b"-1" else [self.read() for _ in range(int(rest))]
        if kind == b":":
            return int(rest)
        if kind == b"+":
            return rest
        if kind == b"-":
            return Error(rest.decode())
        raise ConnectionError(f"the node sends {line[:80]!r}" if line else "the node closes the connection")


class Reader:
    """Sends GETs to one node. It has its own process, so that parsing a large reply does not count as a wait."""

    def __init__(self, port: int) -> None:
        context = multiprocessing.get_context("spawn")
        self.pipe, theirs = context.Pipe()
        self.process = context.Process(target=read_on_request, args=(port, theirs), daemon=True)
        self.process.start()
        theirs.close()
        self.pipe.recv()

    def start(self) -> None:
        self.pipe.send("start")

    def stop(self) -> tuple[float, str]:
        """Returns the longest wait in seconds since `start`, and the prefix of the last error reply, if any."""
        self.pipe.send("stop")
        return self.pipe.recv()

    def close(self) -> None:
        self.process.kill()
        self.process.join()


def read_on_request(port: int, pipe: Pipe) -> None:
    client = Client(port)
    client.load([["SELECT", SPARE_DATABASE]])
    pipe.send("ready")
    while pipe.recv():
        gets = []
        while not pipe.poll(READ_INTERVAL_S):
            gets.append(client.timed(["GET", READ_KEY]))
        pipe.recv()
        # A follower may apply the command only after its client has the reply.
        gets.append(client.timed(["GET", READ_KEY]))
        errors = [reply.text.split()[0] for reply, _ in gets if isinstance(reply, Error)]
        pipe.send((max(seconds for _, seconds in gets), errors[-1] if errors else ""))
