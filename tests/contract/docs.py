"""Opens /docs in headless Chromium with the network cut, and uses it.

Fails if the page loads anything from elsewhere, writes an error to the console, breaks its own policy, leaves an operation
of the document out, hides Authorize or a key operation below the first screen, or if "Try it out" and Execute
without typing fail for an operation on keys, or change anything with another operation.
"""

import itertools
import json
import shutil
import subprocess
import sys
import tempfile
import urllib.request

import websocket

from launcher import wait_until

PATIENCE_S = 60
BROWSERS = ["chromium", "chromium-browser", "google-chrome"]
WIDTH, HEIGHT = 1280, 800

# A part of the result that each operation on keys must show.
SHOWN = {
    "putKey": '"created": true',
    "getKey": '"value": "hello"',
    "headKey": "etag",
    "deleteKey": "204",
    "scanKeys": '"key": "greeting"',
    "batch": '"value": "9"',
    "runCommand": '"result": 2',
    "incrKey": '"value": 1',
    "putKeyTtl": '"expires_at"',
    "getKeyTtl": '"expires_at"',
    "deleteKeyTtl": '"ttl_ms": null',
    "getAnalysis": '"prefix": "example:"',
    "watch": "event: progress",
    "getChanges": '"position"',
    "upstashCommand": '"result": "OK"',
    "upstashPipeline": '"result": 2',
    "upstashTransaction": '"result": 2',
    "upstashSubscribe": "data: subscribe,example:news,1",
    "upstashPsubscribe": "data: psubscribe,example:*,1",
}

# The groups of the operations on keys.
KEY_GROUPS = ("Keys", "Upstash")

# The operations on keys that ask first.
DELETIONS = ("clearKeys", "prefixDelete")


class Page:
    """A tab, driven through the DevTools protocol."""

    def __init__(self, address):
        self.socket = websocket.create_connection(address, timeout=PATIENCE_S, suppress_origin=True)
        self.numbers = itertools.count(1)
        self.events = []
        self.questions = []
        self.confirms = False

    def call(self, method, **params):
        number = next(self.numbers)
        self.socket.send(json.dumps({"id": number, "method": method, "params": params}))
        while True:
            message = json.loads(self.socket.recv())
            if message.get("id") == number:
                if "error" in message:
                    raise RuntimeError(f"{method}: {message['error']}")
                return message["result"]
            if "method" in message:
                self.events.append(message)
            if message.get("method") == "Page.javascriptDialogOpening":
                self.questions.append(message["params"]["message"])
                choice = {"method": "Page.handleJavaScriptDialog", "params": {"accept": self.confirms}}
                self.socket.send(json.dumps({"id": next(self.numbers), **choice}))

    def run(self, script):
        """The value of a script."""
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{script}: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def wait(self, script, what):
        """Waits until a script returns true."""
        try:
            wait_until(what, lambda: self.run(f"Boolean({script})"))
        except TimeoutError:
            sys.exit(f"docs: waited in vain for {what}; the page says: {self.run('document.body.innerText')[:2000]}")


def start(profile):
    """Chromium, and where its DevTools listen. No name resolves but the server's own address."""
    program = next((found for name in BROWSERS if (found := shutil.which(name))), None)
    if program is None:
        sys.exit(f"docs: none of {', '.join(BROWSERS)} is installed")
    browser = subprocess.Popen(
        [
            program,
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--proxy-server=http://127.0.0.1:9",
            "--proxy-bypass-list=127.0.0.1",
            "--remote-debugging-port=0",
            "--remote-allow-origins=*",
            f"--user-data-dir={profile}",
            "about:blank",
        ],
        stderr=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        text=True,
    )
    for line in browser.stderr:
        if "DevTools listening on ws://" in line:
            return browser, line.split("ws://")[1].split("/")[0]
    sys.exit("docs: Chromium did not start")


def tab(devtools):
    """The page's own DevTools address."""

    def pages():
        with urllib.request.urlopen(f"http://{devtools}/json", timeout=PATIENCE_S) as answer:
            return [page for page in json.load(answer) if page["type"] == "page"]

    return wait_until("a page in Chromium", pages)[0]["webSocketDebuggerUrl"]


def operation(operation_id):
    """The block of an operation."""
    return f"document.querySelector('[id$=\"-{operation_id}\"]')"


def fill(page, operation_id, selector, text):
    """Types into a field as React wants it; leaving the field makes it count at once."""
    page.run(
        f"""(() => {{
            const field = {operation(operation_id)}.querySelector({json.dumps(selector)});
            const kind = field.tagName === 'TEXTAREA' ? HTMLTextAreaElement : HTMLInputElement;
            field.focus();
            Object.getOwnPropertyDescriptor(kind.prototype, 'value').set.call(field, {json.dumps(text)});
            field.dispatchEvent(new Event('input', {{ bubbles: true }}));
            field.blur();
        }})()"""
    )


def try_out(page, operation_id):
    """Opens an operation, and presses "Try it out"."""
    block = operation(operation_id)
    page.run(f"{block}.querySelector('.opblock-summary-control').click()")
    page.wait(f"{block}.querySelector('.try-out__btn')", f"the button of {operation_id}")
    page.run(f"{block}.querySelector('.try-out__btn').click()")
    page.wait(f"{block}.querySelector('.execute')", f"Execute of {operation_id}")
    return block


def close(page, block):
    """Closes an operation. Each open one slows the page down."""
    page.run(f"{block}.querySelector('.opblock-summary-control').click()")


def get(url, path):
    with urllib.request.urlopen(f"{url}{path}", timeout=PATIENCE_S) as response:
        return json.load(response)


def answer(page, block, what):
    page.run(f"{block}.querySelector('.execute').click()")
    status = f"{block}.querySelector('.live-responses-table .response .response-col_status')"
    page.wait(status, f"the answer to {what}")
    return page.run(f"{status}.innerText"), page.run(f"{block}.querySelector('.live-responses-table').innerText")


def check_operations(page, url):
    """Returns the method and the group of each operation, by its id, in the order of the page."""
    listed = {
        entry["operationId"]: (method, entry["tags"][0])
        for path in get(url, "/openapi.json")["paths"].values()
        for method, entry in path.items()
    }
    page.wait(operation(next(iter(listed))), "the first operation")
    shown = page.run("[...document.querySelectorAll('.opblock')].map(block => block.id.split('-').pop())")
    if sorted(shown) != sorted(listed):
        sys.exit(f"docs: not shown: {', '.join(set(listed) - set(shown))}")
    return {operation_id: listed[operation_id] for operation_id in shown}


def check_first_screen(page):
    """Authorize and the operations on a key are visible without scrolling."""
    elements = {name: operation(name) for name in ("getKey", "putKey", "deleteKey")}
    elements["Authorize"] = "document.querySelector('.auth-wrapper .authorize')"
    for name, element in elements.items():
        page.wait(element, name)
        box = page.run(f"{element}.getBoundingClientRect().toJSON()")
        if not (0 <= box["top"] < box["bottom"] <= HEIGHT and 0 <= box["left"] < box["right"] <= WIDTH):
            sys.exit(f"docs: {name} is not on the first screen at {WIDTH}x{HEIGHT}: {box}")


def check_keys(page, url, operations):
    """Each operation on keys succeeds with its defaults, shows its result as text, and leaves other keys alone."""
    urllib.request.urlopen(urllib.request.Request(f"{url}/v1/kv/greeting", b"mine", method="PUT"), timeout=PATIENCE_S).close()
    for operation_id, (_, group) in operations.items():
        if group not in KEY_GROUPS or operation_id in DELETIONS:
            continue
        block = try_out(page, operation_id)
        status, shown = answer(page, block, operation_id)
        if not status.startswith("20") or SHOWN[operation_id] not in shown or "Download file" in shown:
            sys.exit(f"docs: {operation_id} showed {status}: {shown}")
        close(page, block)
    others = {item["key"]: item["value"] for item in get(url, "/v1/kv?values=true&type=string")["items"]}
    others = {key: value for key, value in others.items() if not key.startswith("example:")}
    if others != {"greeting": "mine"}:
        sys.exit(f"docs: the examples left these keys: {others}")


def sent(page):
    """The writes that the page has sent."""
    # All earlier events of the page arrive before this answer.
    page.run("1")
    requests = [event["params"]["request"] for event in page.events if event["method"] == "Network.requestWillBeSent"]
    return [(request["method"], request["url"]) for request in requests if request["method"] not in ("GET", "HEAD")]


def check_accidents(page, url, operations):
    """No other write is sent unless the user types something or confirms it."""
    before = sent(page)
    for operation_id, (method, group) in operations.items():
        if method == "get" or operation_id == "login" or (group in KEY_GROUPS and operation_id not in DELETIONS):
            continue
        block = try_out(page, operation_id)
        page.run(f"{block}.querySelector('.execute').click()")
        cancelled = f"{block}.querySelector('.live-responses-table')?.innerText.includes('not sent')"
        page.wait(f"{cancelled} || {block}.querySelector('.validation-errors')", f"the rejection of {operation_id}")
        if operation_id != "clearKeys":
            close(page, block)
    if sent(page) != before:
        sys.exit(f"docs: sent by accident: {sent(page)[len(before):]}")

    block = operation("clearKeys")
    fill(page, "clearKeys", 'tr[data-param-name="confirm"] input', "all")
    page.confirms = True
    status, shown = answer(page, block, "clearKeys")
    if "200" not in status or "deletes all keys" not in page.questions[-1] or get(url, "/v1/kv")["items"]:
        sys.exit(f"docs: a confirmed clearKeys showed {status}: {shown}")


def check_quiet(page, url):
    """The page sent no request to another server, and had no unexpected error."""
    for event in page.events:
        params = event["params"]
        if event["method"] == "Network.requestWillBeSent":
            asked = params["request"]["url"]
            if not asked.startswith((url, "data:", "blob:", "about:")):
                sys.exit(f"docs: the page asked for {asked}")
        if event["method"] == "Runtime.exceptionThrown":
            sys.exit(f"docs: an exception: {params['exceptionDetails']}")
        if event["method"] == "Runtime.consoleAPICalled" and params["type"] in ("error", "assert"):
            sys.exit(f"docs: the console says: {params['args']}")
        if event["method"] == "Log.entryAdded" and params["entry"]["level"] == "error":
            sys.exit(f"docs: the log says: {params['entry']}")


def main():
    url = sys.argv[1]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser, devtools = start(profile)
        try:
            page = Page(tab(devtools))
            for domain in ("Page", "Runtime", "Network", "Log"):
                page.call(f"{domain}.enable")
            # A page that nobody looks at has no focus to lose.
            page.call("Emulation.setFocusEmulationEnabled", enabled=True)
            page.call("Emulation.setDeviceMetricsOverride", width=WIDTH, height=HEIGHT, deviceScaleFactor=1, mobile=False)
            page.call("Page.navigate", url=f"{url}/docs")
            page.wait("document.querySelector('.swagger-ui .opblock')", "the page")
            operations = check_operations(page, url)
            check_first_screen(page)
            check_keys(page, url, operations)
            check_accidents(page, url, operations)
            # All earlier events of the page arrive before this answer.
            page.run("1")
            check_quiet(page, url)
        finally:
            browser.terminate()
            browser.wait()
    print(f"docs: {len(operations)} operations shown, those on keys and all writes tried out, nothing asked of anybody else")


main()
