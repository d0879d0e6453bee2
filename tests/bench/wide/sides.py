"""The servers that a row compares."""

import contextlib
import os
import pathlib
import re
import resource
import shlex
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from catalog import need
from cluster import begin_second_segment, kvorums
from links import Http, Parsed, Resp, encode, request
from resp import KvorumForRedisClients
from rig import ROOT, cpu_seconds, free_port, programs

BIN = os.path.abspath(os.environ.get("KVORUM_BIN", ROOT / "target/release/kvorum"))


class Server:
    """One side of a row, with all its processes. A side with a `binary` is Kvorum."""

    def __init__(self, stack, name, flags="", env=None, binary=None):
        self.name, self.stack, self.processes = name, stack, []
        self.binary, self.is_ours = binary, binary is not None
        self.excluded, self.paused = 0, 0  # seconds
        self.members, self.nodes = None, []  # of three Kvorum nodes; `nodes` starts with the leader
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self.port, self.http, self.tls, self.heard = free_port(), free_port(), free_port(), None
        self.flags, self.env = (
            flags.format(tls=self.tls),
            {**os.environ, "KVORUM_HTTP__LISTEN": f"127.0.0.1:{self.http}", **(env or {})},
        )
        stack.callback(self.kill)
        if "cert.pem" in flags:
            self.run(BIN, "generate", "certificates", ".", "--host", "localhost")

    def spawn(self, words, folder=None):
        quiet = dict(stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.processes.append(subprocess.Popen(words, cwd=folder or self.folder, env=self.env, **quiet))

    def start(self, keys=0):
        """Returns once the server has this many keys."""
        if self.name == "etcd":
            client, peer = f"http://127.0.0.1:{self.http}", f"http://127.0.0.1:{self.port}"
            self.spawn(
                f"etcd --listen-client-urls {client} --advertise-client-urls {client} --listen-peer-urls {peer} "
                f"--initial-advertise-peer-urls {peer} --initial-cluster default={peer}".split()
            )
            return self.wait(lambda: b"true" in Http(self).call(request("GET", "/health")))
        flags = f"--bind 127.0.0.1 --port {self.port} --maxmemory 256mb --maxmemory-policy allkeys-lru {self.flags}"
        self.spawn([*([self.binary, "redis-server"] if self.is_ours else ["valkey-server"]), *shlex.split(flags)])
        return self.wait(lambda: self.redis()("DBSIZE") == keys)

    def start_three(self):
        if self.is_ours:
            programs["kvorum"] = self.binary
            self.members = self.stack.enter_context(kvorums(self.folder, KvorumForRedisClients))
            leader = self.members.servers[self.members.leader()]
            self.nodes = [leader, *(node for node in self.members.servers if node is not leader)]
            self.processes = [node.process for node in self.nodes]
            self.port, self.http = leader.redis_port, leader.port
            return self.wait(lambda: self.redis()("HDEL", "none", "none") == 0 and self.redis()("XLEN", "none") == 0)
        self.flags += " --appendfsync always --repl-diskless-sync-delay 0"
        self.start()
        for _ in range(2):
            flags = f"--bind 127.0.0.1 --port {free_port()} --replicaof 127.0.0.1 {self.port} {self.flags}"
            self.spawn(["valkey-server", *shlex.split(flags)], tempfile.mkdtemp(dir=self.folder))
        return self.wait(lambda: self.redis()("INFO", "replication").count("state=online") == 2)

    def settle(self):
        """Waits until three new nodes sync as fast as they will from then on."""
        begin_second_segment(self.members)

    def ports(self):
        """The Redis ports that take writes. The first is the leader's."""
        return [node.redis_port for node in self.nodes] or [self.port]

    def need_same_leader(self):
        """An election moves the clients between leader and followers, which changes their cost."""
        need(not self.nodes or self.nodes[0].stats()["role"] == "leader", f"the leader of {self.name} has changed")

    def wait(self, is_done):
        end = time.monotonic() + 300
        while True:
            with contextlib.suppress(OSError):
                if is_done():
                    return self
            need(
                time.monotonic() < end and all(process.poll() is None for process in self.processes),
                f"{self.name} does not get ready",
            )
            time.sleep(0.05)

    def kill(self):
        while self.processes:
            self.processes[-1].kill()
            self.processes.pop().wait()

    def redis(self):
        client = Parsed(self.port)
        if "requirepass" in self.flags:
            client("AUTH", "secret")
        return client

    def run(self, *words):
        done = subprocess.run(
            words,
            cwd=self.folder,
            capture_output=True,
            env={**os.environ, "KVORUM_URL": f"http://127.0.0.1:{self.http}"},
        )
        need(done.returncode == 0, f"{words}: {done.stderr[-300:]}")
        return done.stdout

    def cli(self, *words):
        return self.run("redis-cli", "-p", str(self.port), *words)

    def load(self, commands):
        """Sends many commands, and needs them to succeed."""
        link, commands = Resp(self), [encode(command) for command in commands]
        for at in range(0, len(commands), 200):
            link.call(b"".join(commands[at : at + 200]), len(commands[at : at + 200]))

    def cpu(self):
        """Seconds of its processes, their ended children, and the ended children of this program."""
        seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - self.excluded
        for process in self.processes:
            ticks = sum(
                map(int, pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()[13:15])
            )
            seconds += cpu_seconds(process.pid) + ticks / os.sysconf("SC_CLK_TCK")
        return seconds

    def entries(self):
        """The log entries that Kvorum has committed."""
        return int(re.search(r"master_repl_offset:(\d+)", self.redis()("INFO", "replication"))[1])

    def pause(self, seconds):
        """Leaves the server idle. The pause counts toward the length of a round."""
        time.sleep(seconds)
        self.paused += seconds

    @contextlib.contextmanager
    def uncounted(self):
        before = self.cpu()
        yield
        self.excluded += self.cpu() - before

    def resident(self):
        time.sleep(1.5)
        return (
            int(pathlib.Path(f"/proc/{self.processes[0].pid}/status").read_text().split("RssAnon:")[1].split()[0]) << 10
        )
