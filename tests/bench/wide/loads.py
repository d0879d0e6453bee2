"""The parts from which rows are built."""

import functools

from catalog import row
from links import Resp, encode


def waves(links, *steps, period=1000, operations=1):
    """Work in which all links take each step together.

    A step turns a number below `period` into a request and its number of replies.
    """
    steps, first = [functools.cache(step) for step in steps], 0

    def work():
        nonlocal first
        numbers, first = [(first + at) % period for at in range(len(links))], first + len(links)
        for step in steps:
            for link, number in zip(links, numbers, strict=False):
                link.send(step(number)[0])
            for link, number in zip(links, numbers, strict=False):
                link.read(step(number)[1])
        return len(links) * operations

    return work


def pipeline(step, depth=1):
    """A step that sends commands `depth` times: a text with `;` between them, or a function that lists them."""

    def encoded(first):
        numbers = range(first * depth, (first + 1) * depth)
        commands = [encode(one, n) for n in numbers for one in (step.split(";") if isinstance(step, str) else step(n))]
        return b"".join(commands), len(commands)

    return encoded


PIPED, MANY, FEW, LONE = (10, 16), (20, 1), (2, 1), (1, 1)  # clients, pipeline


def commands(name, shape, *steps, setup=lambda: [], keys=3200, **options):
    """Adds a row of Redis commands. An operation is all steps once, with a number below `keys`."""

    @row(name, **options)
    def _(server):
        server.load(setup())
        clients, depth = shape
        links = [Resp(server) for _ in range(clients)]
        return waves(links, *(pipeline(step, depth) for step in steps), period=keys // depth, operations=depth)


def each(*texts, keys=3200):
    return lambda: [text.replace("#", str(n)) for n in range(keys) for text in texts]


def spread(text, count, first=0):
    """`text` for many numbers."""
    return " ".join(text.replace("#", str(n)) for n in range(first, first + count))


def fill(head, element, count, first=0):
    return lambda: [
        f"{head} {spread(element, min(500, first + count - at), at)}" for at in range(first, first + count, 500)
    ]


def both(*setups):
    return lambda: [command for setup in setups for command in setup()]


def scattered(number, below):
    return number * 2654435761 % 4294967291 % below
