"""Clients that check every reply, for the rows of applications."""

import itertools
import select
from collections.abc import Iterable
from typing import Any

from catalog import Fault, need
from links import Parsed, encode
from sides import Server

Command = str | list[Any]
# The commands of one write, each with the reply that it must get.
Exchange = list[tuple[Command, Any]]

OK = "+OK"
JOB_TIMEOUT_MS = 30_000


class AnyOf:
    """Stands for each reply of one type."""

    def __init__(self, kind: type) -> None:
        self.kind = kind

    def __eq__(self, reply: object) -> bool:
        return isinstance(reply, self.kind)

    def __repr__(self) -> str:
        return f"any {self.kind.__name__}"


NUMBER, TEXT = AnyOf(int), AnyOf(str)


class Client(Parsed):
    """A connection that stays open as long as its server runs."""

    def __init__(self, server: Server, port: int) -> None:
        super().__init__(port)
        self.side = server.name
        server.stack.enter_context(self.socket)

    def read(self, count: int = 1) -> Any:
        reply = super().read()
        if isinstance(reply, str) and reply.startswith("-"):
            raise Fault(f"{self.side}: {reply}")
        return reply

    def expect(self, expected: Any) -> None:
        if (reply := self.read()) != expected:
            raise Fault(f"{self.side} has sent {reply!r:.120}, not {expected!r:.120}")

    def ask(self, exchange: Exchange) -> None:
        together([(self, exchange)])


def connect(server: Server, count: int) -> list[Client]:
    """Deals connections to the nodes in turns, as the proxy does. The first goes to the leader."""
    return [Client(server, port) for port in itertools.islice(itertools.cycle(server.ports()), count)]


def together(exchanges: Iterable[tuple[Client, Exchange]]) -> None:
    """All clients send their commands in one write each. Then all check their replies."""
    exchanges = list(exchanges)
    for client, exchange in exchanges:
        client.send(b"".join([encode(command) for command, _ in exchange]))
    for client, exchange in exchanges:
        for _, reply in exchange:
            client.expect(reply)


def transaction(*exchange: tuple[Command, Any]) -> Exchange:
    queued = [(command, "+QUEUED") for command, _ in exchange]
    return [("MULTI", OK), *queued, ("EXEC", [reply for _, reply in exchange])]


def redeliver(server: Server) -> None:
    """Turns redelivery on for the prefixes of Compose and Helm."""
    if server.is_ours:
        server.load(["CONFIG SET redeliver-prefixes queue:,celery"])


class Workers:
    """Clients that wait in a blocking command. In `wait`, `#` stands for the number of the worker."""

    def __init__(self, server: Server, count: int, wait: str) -> None:
        self.free, self.poll = connect(server, count), select.poll()
        self.waits = {worker: encode(wait, number) for number, worker in enumerate(self.free)}
        self.by_descriptor = {worker.socket.fileno(): worker for worker in self.free}
        for descriptor in self.by_descriptor:
            self.poll.register(descriptor, select.POLLIN)

    def wait(self) -> None:
        """Sends the blocking command of each worker that has had its reply."""
        for worker in self.free:
            worker.send(self.waits[worker])
        self.free = []

    def take(self, count: int) -> list[tuple[Client, Any]]:
        """Returns the workers that have a job, with their replies, once there are at least `count`."""
        taken: list[tuple[Client, Any]] = []
        while len(taken) < count:
            ready = [self.by_descriptor[descriptor] for descriptor, _ in self.poll.poll(JOB_TIMEOUT_MS)]
            need(ready, "a job has reached no worker")
            taken += [(worker, worker.read()) for worker in ready]
        need(all(reply for _, reply in taken), "a worker has woken without a job")
        self.free += [worker for worker, _ in taken]
        return taken
