"""Servers for Redis clients."""

from rig import Kvorum, free_port

KEYS = 100_000
MAX_CLIENTS = 10_100


class KvorumForRedisClients(Kvorum):
    """Kvorum that listens for Redis clients too."""

    def __init__(self, directory, **settings):
        super().__init__(directory, **settings)
        self.redis_port = free_port()
        self.settings |= {
            "KVORUM_RESP__LISTEN": f"127.0.0.1:{self.redis_port}",
            "KVORUM_RESP__MAX_CONNECTIONS": str(MAX_CLIENTS),
        }


def with_options(kind, *more):
    """A peer with more arguments."""

    class Other(kind):
        def command(self):
            command, environment = super().command()
            return [*command, "--maxclients", str(MAX_CLIENTS), *more], environment

    return Other


def port_of(server):
    return getattr(server, "redis_port", server.port)
