"""Kvorum, and Valkey with Sentinel, on three hosts."""

import contextlib
import functools
import secrets
import subprocess

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from cluster import Members
from network import until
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


class System(Members):
    """Servers on three hosts. `stores` hold the data, and clients ask `sentinels` for the address of one."""

    def place_primary(self, with_clients):
        """Makes the clients' store the primary, or another one, if clients can use any store."""

    def prepare_stop(self, server):
        """Does what an operator must do before a planned stop."""


class KvorumCluster(System):
    """Three nodes with the redelivery of the bundles. Each is a store and a sentinel."""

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
                "store.redeliver_prefixes": "queue:,celery",
            }
            return Process(own, host, PORT, [build_kvorum(), "serve", *(f"--set={k}={v}" for k, v in settings.items())])

        self.stores = self.sentinels = [node(host) for host in hosts]
        super().__init__(self.stores)

    def healthy_primary(self):
        """The leader, if all nodes are ready and follow it."""
        infos = [node.info("raft") for node in self.servers]
        if all(info.get("raft_ready") for info in infos) and len({info["raft_leader"] for info in infos}) == 1:
            pairs = zip(self.servers, infos, strict=True)
            return next((node for node, info in pairs if info["raft_role"] == "leader"), None)
        return None

    def administer(self, *words):
        node = self.stores[0]
        command = [*node.host.prefix, build_kvorum(), "cluster", *words, "--data-dir", node.directory / "data"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def place_primary(self, with_clients):
        """Moves the leadership to the node with the most connections, or to the one with the fewest."""
        choose = max if with_clients else min
        node = choose(self.stores, key=lambda node: node.info("clients")["connected_clients"])
        if node is not until("a leader", self.healthy_primary):
            self.administer("transfer", str(node.info("raft")["raft_node"]))


class ValkeyWithSentinel(System):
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

    def prepare_stop(self, server):
        """Makes another server the primary, and waits until all Sentinels name it."""

        def is_replaced():
            addresses = [sentinel.info("sentinel").get("master0", {}).get("address") for sentinel in self.sentinels]
            return all(address not in (None, f"{server.host.address}:{PORT}") for address in addresses)

        def start_failover():
            # Sentinel replies NOGOODSLAVE until it has fresh INFO of a replica.
            with contextlib.suppress(redis.ResponseError):
                return self.sentinels[0].client.execute_command("SENTINEL", "FAILOVER", "mymaster", "COORDINATED")

        if not is_replaced():
            until("Sentinel to start a failover", start_failover)
            until("a new primary", is_replaced)


SYSTEMS = {
    "kvorum": KvorumCluster,
    "valkey": ValkeyWithSentinel,
    "valkey-min-replicas": functools.partial(ValkeyWithSentinel, more=GUARD),
}
