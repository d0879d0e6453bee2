"""Kvorum, and Valkey with Sentinel, on three hosts."""

import contextlib
import secrets

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from cluster import Members
from rig import Server, build_kvorum

PORT = 6379
SENTINEL_PORT = 26379
PEER_PORT = 7400

VALKEY = ["protected-mode no", 'save ""', "appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0"]

# Valkey's protection against a primary that is cut off: it rejects writes once no replica has answered for a second.
GUARD = ["min-replicas-to-write 1", "min-replicas-max-lag 1"]

# The defaults wait 30 s for a primary, and minutes between two failovers.
SENTINEL = ["sentinel down-after-milliseconds mymaster 1000", "sentinel failover-timeout mymaster 5000"]


class Process(Server):
    """A server on a host."""

    def __init__(self, directory, host, port, arguments):
        directory.mkdir(exist_ok=True)
        super().__init__(directory)
        self.name, self.host, self.port, self.arguments = directory.name, host, port, arguments
        self.client = redis.Redis(host.address, port, socket_timeout=5, retry=Retry(NoBackoff(), 0), protocol=2)

    def command(self):
        return [*self.host.prefix, *map(str, self.arguments)], {}

    def is_ready(self):
        return bool(self.info("server"))

    def info(self, section):
        """Empty if the server does not answer."""
        with contextlib.suppress(redis.RedisError):
            return self.client.info(section)
        return {}


class KvorumCluster(Members):
    """Three nodes with the default settings, except for eviction."""

    def __init__(self, directory, hosts):
        secret = directory / "secret"
        secret.touch(0o600)
        secret.write_text(secrets.token_hex(32))

        def node(host):
            own = directory / f"kvorum-{host.address}"
            settings = {
                "data.dir": own / "data",
                "resp.listen": f"{host.address}:{PORT}",
                "peer.listen": f"{host.address}:{PEER_PORT}",
                "cluster.seeds": ",".join(f"{seed.address}:{PEER_PORT}" for seed in hosts),
                "cluster.secret_file": secret,
                "auth.allow_anonymous": "true",
                "store.eviction": "noeviction",
            }
            return Process(own, host, PORT, [build_kvorum(), "serve", *(f"--set={k}={v}" for k, v in settings.items())])

        self.sentinels = [node(host) for host in hosts]
        super().__init__(self.sentinels)

    def healthy_primary(self):
        """The leader, if all nodes are ready and follow it."""
        infos = [node.info("raft") for node in self.servers]
        if all(info.get("raft_ready") for info in infos) and len({info["raft_leader"] for info in infos}) == 1:
            pairs = zip(self.servers, infos, strict=True)
            return next((node for node, info in pairs if info["raft_role"] == "leader"), None)
        return None


class ValkeyWithSentinel(Members):
    """A primary and two replicas, with a Sentinel on each host."""

    def __init__(self, directory, hosts, more=()):
        first = f"{hosts[0].address} {PORT}"

        def process(kind, host, port, lines, *flags):
            # Sentinel records each change of roles in these files, so a server restarts in its last role.
            file = directory / f"{kind}-{host.address}.conf"
            file.write_text("\n".join([f"bind {host.address}", f"port {port}", *lines, ""]))
            return Process(file.with_suffix(""), host, port, ["valkey-server", file, *flags])

        self.stores = [
            process("valkey", host, PORT, [*VALKEY, *more, *([f"replicaof {first}"] if number else [])])
            for number, host in enumerate(hosts)
        ]
        monitor = ["protected-mode no", f"sentinel monitor mymaster {first} 2", *SENTINEL]
        self.sentinels = [process("sentinel", host, SENTINEL_PORT, monitor, "--sentinel") for host in hosts]
        super().__init__(self.stores + self.sentinels)

    def healthy_primary(self):
        """The primary, if both replicas are in sync, and all Sentinels know them and each other."""
        for store in self.stores:
            info = store.info("replication")
            if all(info.get(replica, {}).get("state") == "online" for replica in ("slave0", "slave1")):
                view = {"status": "ok", "address": f"{store.host.address}:{PORT}", "slaves": 2, "sentinels": 3}
                views = [sentinel.info("sentinel").get("master0", {}) for sentinel in self.sentinels]
                return store if all(view.items() <= one.items() for one in views) else None
        return None
