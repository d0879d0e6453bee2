"""The list of rows."""

import collections

VALUE, MILLION = "v" * 64, 1_000_000
Row = collections.namedtuple("Row", "make peer flags env kind varies")
ROWS = {}


def row(name, peer="Valkey", flags="", env=None, kind="load", varies=None):
    """Adds a row. Its function prepares a server, and returns the work, which returns how many operations it has done.

    An `application` and a `load` also run on three nodes, and no other kind does. A `price` does not count. The rows of
    kind `million` share servers with a million keys. The work of a `size` returns bytes. `varies` matches the parts of
    replies in which the servers may differ.
    """
    flags += " --appendfsync always" * (peer == "etcd")
    return lambda make: ROWS.__setitem__(name, Row(make, peer, flags, env or {}, kind, varies))


class Fault(Exception):
    """Fails one row."""


def need(condition, reason):
    if not condition:
        raise Fault(reason)
