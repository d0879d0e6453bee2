"""A client that writes all the time, remembers what was acknowledged, and tells what went wrong.

It runs in a pod, because only there it meets the nodes as programs do: over the service. `python3 load.py URL` writes to the
server at URL and answers on port 8000:

    /begin      counts anew
    /figures    what happened since then
    /verify     reads every key that was ever written, and names those that are older than an acknowledged write

A request that fails is sent once more over a new connection, after the time that the server asked for. That is the client
that the documents promise to serve without a failure while nodes are replaced.
"""

import http.client
import http.server
import json
import os
import sys
import threading
import time
import urllib.parse

WRITERS = 4
KEYS = 500
PAUSE_S = 0.04
TIMEOUT_S = 8
MOST_FAULTS = 40
TOKEN = os.environ.get("KVORUM_TOKEN")
HEADERS = {"Authorization": f"Bearer {TOKEN}"} if TOKEN else {}


class Figures:
    """What was counted since the last /begin."""

    def __init__(self):
        self.lock = threading.Lock()
        self.begin()

    def begin(self):
        with self.lock:
            self.since = self.last = time.monotonic()
            self.writes = self.again = self.failed = 0
            self.gap, self.faults = 0, []

    def succeeded(self):
        with self.lock:
            now = time.monotonic()
            self.writes += 1
            self.gap, self.last = max(self.gap, now - self.last), now

    def fault(self, what, is_last):
        with self.lock:
            self.again += not is_last
            self.failed += is_last
            if len(self.faults) < MOST_FAULTS:
                self.faults.append(f"{time.monotonic() - self.since:.1f} s{' again' if is_last else ''}: {what}")

    def shown(self):
        with self.lock:
            gap = max(self.gap, time.monotonic() - self.last)
            return {
                "writes": self.writes, "again": self.again, "failed": self.failed, "gap_ms": int(gap * 1000),
                "seconds": round(time.monotonic() - self.since, 1), "faults": self.faults,
            }


class Client:
    """A connection that is made anew after a failure."""

    def __init__(self, url):
        self.address, self.connection = urllib.parse.urlsplit(url).netloc, None

    def send(self, method, path, body=None):
        """The answer to a request: version and nothing, or no version and what is wrong."""
        wait = 0
        try:
            if self.connection is None:
                self.connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT_S)
            self.connection.request(method, path, body, HEADERS)
            answer = self.connection.getresponse()
            text = answer.read()
            if answer.status in (200, 201):
                return int(answer.headers.get("Kvorum-Version") or json.loads(text)["version"]), None
            if answer.status == 404:
                return 0, None
            what = f"{answer.status} {text[:200].decode(errors='replace')}"
            wait = min(float(answer.headers.get("Retry-After") or 0), 2)
        except (OSError, http.client.HTTPException, ValueError, KeyError) as error:
            what = f"{type(error).__name__}: {error}"
        if self.connection:
            self.connection.close()
        self.connection = None
        time.sleep(wait)
        return None, what


def write(url, writer, acknowledged, figures):
    client, number = Client(url), 0
    while True:
        key = f"load:{writer}:{number % KEYS}"
        for is_last in (False, True):
            version, what = client.send("PUT", f"/v1/kv/{key}", str(number))
            if what is None:
                acknowledged[key] = max(version, acknowledged.get(key, 0))
                figures.succeeded()
                break
            figures.fault(what, is_last)
        number += 1
        time.sleep(PAUSE_S)


def verify(url, acknowledged):
    client, lost = Client(url), []
    known = dict(acknowledged)
    for key, version in known.items():
        for _ in range(10):
            found, what = client.send("GET", f"/v1/kv/{key}")
            if what is None:
                break
        if what or found < version:
            lost.append(f"{key}: {what or f'version {found}, and {version} was acknowledged'}")
    return {"keys": len(known), "lost": lost}


def main():
    url, acknowledged, figures = sys.argv[1], {}, Figures()
    for writer in range(WRITERS):
        threading.Thread(target=write, args=(url, writer, acknowledged, figures), daemon=True).start()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            answers = {"/begin": figures.begin, "/figures": figures.shown, "/verify": lambda: verify(url, acknowledged)}
            body = json.dumps(answers[self.path]()).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()


if __name__ == "__main__":
    main()
