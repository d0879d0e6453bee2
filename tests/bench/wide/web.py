"""Rows of HTTP and gRPC. The peer of the routes for Redis commands is Valkey's own port, so those rows show the
price of HTTP."""

import json

from catalog import VALUE, need, row
from data import STRINGS, small
from links import Grpc, Http, Resp, proto, request
from loads import pipeline, waves


def http(server, step, clients=20, expected=""):
    return waves([Http(server, expected) for _ in range(clients)], lambda n: (step(n), 1))


def grpc(server, method, step, clients=20, expected=""):
    method = f"/kvorum.v1.Kv/{method}" if server.is_ours else f"/etcdserverpb.KV/{method}"
    return waves([Grpc(server, method, expected) for _ in range(clients)], lambda n: (step(n), 1))


def puts(names):
    """A transaction of etcd."""
    return proto(*((2, proto((2, proto((1, name), (2, VALUE))))) for name in names))


def store(server, names, value=VALUE):
    names = list(names)
    if server.name != "etcd":
        return server.load(
            ["MSET", *(word for name in names[at : at + 100] for word in (name, value))]
            for at in range(0, len(names), 100)
        )
    link = Grpc(server, "/etcdserverpb.KV/Txn")
    for at in range(0, len(names), 125):
        link.call(puts(names[at : at + 125]))


def beside_etcd(name, ours, theirs):
    @row(name, peer="etcd", kind="single")
    def _(server):
        store(server, (f"k:{n}" for n in range(1000)))
        return ours(server) if server.is_ours else theirs(server)


def ETCD_GET(server):
    return grpc(server, "Range", lambda n: proto((1, f"k:{n}")), expected=VALUE)


def PUT(server):
    return grpc(server, "Put", lambda n: proto((1, f"k:{n}"), (2, VALUE)))


beside_etcd(
    "http-get", lambda server: http(server, lambda n: request("GET", f"/v1/kv/k:{n}"), expected=VALUE), ETCD_GET
)
beside_etcd(
    "http-put-ttl", lambda server: http(server, lambda n: request("PUT", f"/v1/kv/k:{n}?ttl_ms=600000", VALUE)), PUT
)
beside_etcd(
    "http-put-if",
    lambda server: http(server, lambda n: request("PUT", f"/v1/kv/k:{n}", VALUE, "If-Match: *")),
    lambda server: grpc(
        server,
        "Txn",
        lambda n: proto((1, proto((1, 1), (3, f"k:{n}"), (4, 0)))) + puts([f"k:{n}"]),
        expected="\x10\x01\x1a",
    ),
)
beside_etcd(
    "http-batch-100",
    lambda server: http(
        server,
        lambda n: request(
            "POST",
            "/v1/batch",
            {"steps": [{"op": "set", "key": f"k:{n % 10 * 100 + at}", "value": VALUE} for at in range(100)]},
        ),
        4,
    ),
    lambda server: grpc(server, "Txn", lambda n: puts(f"k:{n % 10 * 100 + at}" for at in range(100)), 4),
)
beside_etcd("grpc-get", lambda server: grpc(server, "Get", lambda n: proto((1, f"k:{n}")), expected=VALUE), ETCD_GET)
beside_etcd("grpc-put", PUT, PUT)


@row("http-changes-20", peer="etcd", kind="single")
def _(server):
    """One write that 20 clients follow."""
    write = grpc(server, "Put", lambda n: proto((1, f"k:{n}"), (2, VALUE)), 1)
    links = [Http(server) if server.is_ours else Grpc(server, "/etcdserverpb.Watch/Watch") for _ in range(20)]
    if server.is_ours:
        position = json.loads(links[0].call(request("GET", "/v1/kv")))["position"]
    for link in () if server.is_ours else links:
        link.send(proto((1, proto((1, "k:"), (2, "k;")))), is_last=False)
        link.read(is_stream=True)

    def work():
        nonlocal position
        for link in links if server.is_ours else ():
            link.send(request("GET", f"/v1/changes?prefix=k:&values=true&after={position}"))
        write()
        replies = [link.read() if server.is_ours else link.read(is_stream=True) for link in links]
        need(all(VALUE.encode() in reply for reply in replies), "a change is missing")
        position = server.is_ours and json.loads(replies[0])["position"]
        return 1

    return work


def over_http(name, path, step, expected, setup=lambda: [], wrap=lambda commands: commands):
    @row(name, kind="price")
    def _(server):
        server.load(setup())
        if not server.is_ours:
            return waves([Resp(server) for _ in range(20)], pipeline(f"MULTI;{step};EXEC" if "multi" in path else step))

        def body(n):
            return wrap([command.split() for command in step.replace("#", str(n)).split(";")])

        return http(
            server,
            lambda n: request("POST", path, body(n), "Authorization: Bearer any", "Upstash-Encoding: base64"),
            expected=expected,
        )


over_http(
    "http-command", "/v1/command", "HGETALL c:#", "value:9", small("hash"), lambda commands: {"command": commands[0]}
)
over_http("upstash-get", "/", "GET k:#", "dnZ2", STRINGS, lambda commands: commands[0])
over_http("upstash-pipeline", "/pipeline", ";".join(["GET k:#"] * 16), "dnZ2", STRINGS)
over_http("upstash-multi", "/multi-exec", "INCR n:#; EXPIRE n:# 60", '{"result":1}]')


@row("cli-get", kind="single")
def _(server):
    server.load(["SET k v"])
    return lambda: (
        need(
            (server.run(server.binary, "get", "k") if server.is_ours else server.cli("GET", "k")).strip() == b"v",
            "a wrong value",
        )
        or 1
    )
