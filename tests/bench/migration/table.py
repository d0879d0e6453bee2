"""Measures the import of an RDB file, and the lag of `import --follow`. Prints Markdown tables."""

import argparse
import pathlib
import re
import signal
import socket
import statistics
import subprocess
import time

import rig
from datatypes import single, three
from resp import KvorumForRedisClients, port_of, with_options

RATE = 20_000
BURST = 100


def importer(source, target, *flags):
    command = [rig.build_kvorum(), "import", source, "--url", f"redis://127.0.0.1:{port_of(target)}", *flags]
    return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def import_file(options, path, keys):
    """The seconds of an import into a new node, and the peak of the importer's memory in MiB."""
    with single(options, KvorumForRedisClients) as node:
        began, process, peak = time.monotonic(), importer(path, node), 0
        while process.poll() is None:
            found = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
            peak = int(found[1]) / 1024 if found else peak
            time.sleep(0.01)
        if process.returncode or node.count() != keys:
            raise SystemExit("the import failed")
        return time.monotonic() - began, peak


def files(options):
    print("| keys | import | Valkey's start | ratio | importer's memory |\n|---|---|---|---|---|")
    for keys in (rig.MILLION, 10 * rig.MILLION):
        with single(options, rig.Valkey) as valkey:
            valkey.fill(0, keys, False)
            valkey.snapshot()
            rounds = []
            for _ in range(options.rounds):
                valkey.stop()
                rounds.append((*import_file(options, valkey.directory / "dump.rdb", keys), valkey.start()))
        ours, peak, theirs = map(statistics.median, zip(*rounds, strict=True))
        print(f"| {keys:,} | {ours:.2f} s | {theirs:.2f} s | {ours / theirs:.1f} | {peak:.0f} MiB |", flush=True)


def connect(server):
    return socket.create_connection(("127.0.0.1", port_of(server))).makefile("rwb")


def exchange(link, commands):
    """Returns the last line of the replies, each of which has one."""
    link.write(b"".join(rig.resp(*words) for words in commands))
    link.flush()
    return [link.readline() for _ in commands][-1]


def follow(options):
    """Each burst of writes extends a list. The lag is the age of the first burst that the target lacks."""
    kind = with_options(rig.Valkey, "--repl-diskless-sync-delay", "0")
    with single(options, kind) as valkey, three(options) as members:
        source, target = connect(valkey), connect(members.servers[0])
        process = importer(f"redis://127.0.0.1:{valkey.port}", members.servers[0], "--follow")
        try:
            exchange(source, [(b"SET", b"first", b"1"), (b"WAIT", b"1", b"10000")])
            began, times, lags = time.monotonic(), [], []
            for first in range(0, RATE * options.seconds, BURST):
                time.sleep(max(0, began + first / RATE - time.monotonic()))
                writes = [(b"SET", rig.key_of(n), rig.value_of(n)) for n in range(first + 1, first + BURST)]
                times.append(time.monotonic())
                exchange(source, [*writes, (b"RPUSH", b"bursts", b"1")])
                if len(times) % 10 == 0:
                    arrived = int(exchange(target, [(b"LLEN", b"bursts")])[1:])
                    lags.append((time.monotonic() - times[min(arrived, len(times) - 1)]) * 1000)
            rate = len(times) * BURST / (time.monotonic() - began)
            process.send_signal(signal.SIGINT)
            if process.wait(rig.START_TIMEOUT_S):
                raise SystemExit("the two sides differ")
        finally:
            process.kill()
    print("\n| writes | median lag | longest lag |\n|---|---|---|")
    print(f"| {rate:,.0f}/s | {statistics.median(lags):.0f} ms | {max(lags):.0f} ms |")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--rounds", type=int, default=3, help="imports of each file, of which the median counts")
    parser.add_argument("--seconds", type=int, default=20, help="the duration of the writes that are followed")
    parser.add_argument("--dir", help="the parent of the data directories")
    options = parser.parse_args()
    if options.kvorum:
        rig.programs["kvorum"] = options.kvorum.resolve()
    files(options)
    follow(options)


if __name__ == "__main__":
    main()
