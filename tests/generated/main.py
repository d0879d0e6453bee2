"""Generates, builds and runs the clients. Each application talks to a follower, and deletes its keys at the end."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from launcher import Cluster
from ports import free_port

HERE = pathlib.Path(__file__).resolve().parent
JARS = ["okhttp", "okio", "gson", "jsr305", "geronimo-annotation-1.3-spec"]
# Nodes 0 to 2 are the cluster. The others wait for the operations that add a member and a shard.
MEMBER, SHARD = 3, 4


def run(*command, cwd=None, **variables):
    done = subprocess.run(command, cwd=cwd, env=os.environ | variables, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, f"{command[0]} has failed:\n{done.stdout[-3000:]}{done.stderr[-6000:]}"
    return done.stdout


def generate(generator, directory):
    run("openapi-generator-cli", "generate", "-i", "../openapi.json", "-g", generator, "-o", ".", cwd=directory)


def python(directory, url, _cluster):
    generate("python", directory)
    run("python", HERE / "python/urllib3_app.py", url, PYTHONPATH=str(directory))


def httpx(directory, url, _cluster):
    run("openapi-python-client", "generate", "--path", "../openapi.json", cwd=directory)
    run("python", HERE / "python/httpx_app.py", url, PYTHONPATH=str(directory / "kvorum-client"))


def typescript(directory, url, _cluster):
    generate("typescript-fetch", directory)
    shutil.copy(HERE / "app.ts", directory)
    run("tsc", "--strict", "--target", "es2022", "--module", "commonjs", "--outDir", "out", "app.ts", cwd=directory)
    run("node", "out/app.js", url, cwd=directory)


def java(directory, url, _cluster):
    generate("java", directory)
    client = directory / "src/main/java/org/openapitools/client/ApiClient.java"
    body_first = r"RequestBody\.create\(((?:\(\S+\) )?[\w\"]+), (.*?(?:\(contentType\)|\"\)|mediaType))\)"
    client.write_text(re.sub(body_first, r"RequestBody.create(\2, \1)", client.read_text()))
    libraries = ":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)
    sources = [*(directory / "src/main").rglob("*.java"), *(HERE / "java").rglob("*.java")]
    run("javac", "-encoding", "UTF-8", "-cp", libraries, "-d", directory / "out", *sources)
    run("java", f"-Djava.io.tmpdir={directory}", "-cp", f"{libraries}:{directory / 'out'}", "App", url)


def go(directory, url, cluster):
    generate("go", directory)
    shutil.copytree(HERE / "go", directory / "app")
    validator = shutil.copytree("/usr/share/gocode/src/gopkg.in/validator.v2", directory / "validator")
    (validator / "go.mod").write_text("module gopkg.in/validator.v2\n")
    run("go", "mod", "edit", "-replace", "gopkg.in/validator.v2=./validator", cwd=directory)
    run(
        "go",
        "build",
        "-o",
        "program",
        "./app",
        cwd=directory,
        GOPROXY="off",
        GOFLAGS="-buildvcs=false",
        CGO_ENABLED="0",
    )
    peers = [f"127.0.0.1:{cluster.peers[node]}" for node in (MEMBER, SHARD)]
    served = run(directory / "program", url, *peers, cluster.url(MEMBER), TMPDIR=str(directory))
    for path, methods in json.loads((directory.parent / "openapi.json").read_text())["paths"].items():
        for method, operation in methods.items():
            # A generated method returns only at the end of a response, and a subscription has none.
            if operation["operationId"] in ("upstashSubscribe", "upstashPsubscribe"):
                continue
            pattern = f"^{method.upper()} {re.sub(r'{[a-z]+}', '[^/]+', path)}$"
            assert re.search(pattern, served, re.MULTILINE), f"Go has decoded no success of {operation['operationId']}"


def ask(url, body=None):
    with urllib.request.urlopen(url, body and json.dumps(body).encode(), timeout=60) as response:
        return response.read()


def start(directory):
    cluster = Cluster(directory, 5, {"history.sample_s": "1", "history.slow_ms": "1", "auth.registration": "open"})
    cluster.seeds = dict.fromkeys(range(3), cluster.peers[:3]) | {MEMBER: [free_port()], SHARD: [cluster.peers[SHARD]]}
    for node in range(5):
        cluster.start(node)
    return cluster


def main():
    # Go is last, because it changes the cluster.
    clients = [
        client for client in (python, httpx, typescript, java, go) if client.__name__ in sys.argv or not sys.argv[1:]
    ]
    assert len(clients) >= len(sys.argv[1:]), "unknown client"
    with tempfile.TemporaryDirectory() as scratch:
        directory = pathlib.Path(scratch)
        cluster = start(directory)
        try:
            for node in (0, 1, 2, SHARD):
                cluster.wait(node)
            url = next(
                url for url in map(cluster.url, range(3)) if json.loads(ask(f"{url}/v1/stats"))["role"] != "leader"
            )
            (directory / "openapi.json").write_bytes(ask(f"{url}/openapi.json"))
            login = ["--role", "admin", "--password-file", directory / "password", "--url", url]
            (directory / "password").write_text("correct horse")
            run(os.environ["KVORUM_BIN"], "user", "add", "ada", *login)
            for client in clients:
                started = time.monotonic()
                (directory / client.__name__).mkdir()
                client(directory / client.__name__, url, cluster)
                print(f"{client.__name__}: ok ({time.monotonic() - started:.0f} s)", flush=True)
        finally:
            cluster.stop()


main()
