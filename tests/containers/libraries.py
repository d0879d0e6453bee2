"""go-redis, rueidis and Jedis with default settings work through the proxy during a kill and a rolling restart.

`tests/containers/run libraries` runs it with the image in KVORUM_IMAGE. Go and Maven download the libraries. Without
their registries, set GOPROXY to a mirror, and JEDIS_CLASSPATH to Jedis and its dependencies.

Each program in libraries/ takes an address and the key of a list, and logs in with REDIS_PASSWORD. It pushes 0, 1, 2
and so on until its input closes, and prints `ok NUMBER` or `error MESSAGE` for each push. It never repeats a push.
Before and after that loop it uses keys of different hash slots at once, and any error there ends it.
"""

import collections
import contextlib
import itertools
import os
import pathlib
import subprocess
import tempfile
import threading
import time

from project import PORTS, REDIS_PORT, containers, eventually, running, shell, upgrade
from proxy import NODES, connect, connect_to_each, leader

SOURCES = "tests/containers/libraries"
# A program counts as working after this many acknowledged writes in a row.
STREAK = 20


class Program:
    """A running program, and its output so far."""

    def __init__(self, command, key, token):
        self.key, self.streak = key, 0
        self.acknowledged_at, self.errors, self.log = {}, [], []
        self.process = subprocess.Popen(
            [*command, f"127.0.0.1:{REDIS_PORT}", key],
            env=os.environ | {"REDIS_PASSWORD": token},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            match line.rstrip().split(" ", 1):
                case ["ok", number]:
                    self.acknowledged_at[int(number)] = time.monotonic()
                    self.streak += 1
                case ["error", message]:
                    self.errors.append(message)
                    self.streak = 0
                case _:
                    self.log.append(line)

    def has_exited(self):
        return self.process.poll() is not None

    def await_writes(self):
        """Also returns after a crash, so that the other libraries still get their results."""
        self.streak = 0
        eventually(f"writes to {self.key}", lambda: self.streak >= STREAK or self.has_exited())

    def stop(self):
        self.process.stdin.close()
        try:
            self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.reader.join()


def build(directory):
    """Compiles the programs, and returns the command for each library."""
    shell(f"go build -C {SOURCES} -buildvcs=false -o {directory}/with-go")
    if not (jars := os.environ.get("JEDIS_CLASSPATH")):
        goal = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath"
        shell(f"mvn --batch-mode --quiet --file {SOURCES}/pom.xml {goal} -Dmdep.outputFile={directory}/jars")
        jars = pathlib.Path(directory, "jars").read_text().strip()
    shell(f"javac -cp '{jars}' -d {directory} {SOURCES}/WithJedis.java")
    return {
        "go-redis": [f"{directory}/with-go", "go-redis"],
        "rueidis": [f"{directory}/with-go", "rueidis"],
        "jedis": ["java", "-cp", f"{jars}:{directory}", "WithJedis"],
    }


def kill_leader(token, programs):
    """Goal: each library loses a connection to the leader, and resumes while that node is still down."""
    victim = leader()
    node = connect(token, PORTS[f"KVORUM_REDIS_PORT_{victim[-1]}"])
    address = node.client_info()["laddr"]
    connections = [connection for connection in node.client_list() if connection["laddr"] == address]
    for library, copies in programs.items():
        connected = any(connection["lib-name"].startswith(library) for connection in connections)
        assert connected or any(copy.has_exited() for copy in copies), f"{library} has no connection to the leader"
    shell(f"docker kill {containers()[victim]}")


def rolling_restart(token, _programs):
    """Goal: each library works after the manual's upgrade has replaced every node."""
    upgrade(token)


def report(name, copies, client):
    """Prints the results of one library, and returns its failures."""
    failures, duplicates, pauses = [], 0, [0]
    for copy in copies:
        stored = [int(number) for number in client.lrange(copy.key, 0, -1)]
        duplicates += len(stored) - len(set(stored))
        pauses += [later - earlier for earlier, later in itertools.pairwise(copy.acknowledged_at.values())]
        if lost := copy.acknowledged_at.keys() - set(stored):
            failures.append(f"{copy.key} lacks the acknowledged writes {sorted(lost)}")
        if copy.process.returncode != 0:
            failures.append(f"{copy.key} exited with status {copy.process.returncode}")
    writes = sum(len(copy.acknowledged_at) for copy in copies)
    errors = [error for copy in copies for error in copy.errors]
    counts = f"{writes} writes, {len(errors)} errors, {duplicates} duplicates, longest pause {max(pauses):.1f} s"
    print(f"{name}: {'FAILED' if failures else 'ok'}, {counts}", flush=True)
    log = [f"log: {line.strip()}" for copy in copies for line in copy.log if line.strip()]
    for line, count in collections.Counter(errors + log).items():
        print(f"    {count} x {line}", flush=True)
    return failures


def check(fault, commands, token):
    """Runs all libraries through one fault, and returns their failures."""
    shell("docker compose up -d --wait")
    connect_to_each(token)
    programs = {library: [] for library in commands}
    with contextlib.ExitStack() as stack:
        # The copies of a program start one by one, so the proxy spreads them over all nodes.
        for library, n in itertools.product(commands, range(len(NODES))):
            program = Program(commands[library], f"{fault.__name__}:{library}:{n}", token)
            stack.callback(program.stop)
            programs[library].append(program)
            program.await_writes()
        fault(token, programs)
        for program in itertools.chain(*programs.values()):
            program.await_writes()
    failures = []
    for library, copies in programs.items():
        failures += report(f"{fault.__name__}, {library}", copies, connect(token))
    return failures


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        commands = build(scratch)
        with running() as token:
            failures = check(kill_leader, commands, token) + check(rolling_restart, commands, token)
            assert not failures, "\n".join(failures)
