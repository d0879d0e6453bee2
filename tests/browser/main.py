"""Runs the checks. Each gets a cluster and a function that opens pages; afterwards no page may have complained."""

import inspect
import shutil
import sys
import tempfile
import time

import checks
from cluster import Cluster
from playwright.sync_api import sync_playwright

BROWSERS = ["chromium", "chromium-browser", "google-chrome"]


class Pages:
    """Opens pages, and keeps what their browser complains of."""

    def __init__(self, browser, cluster):
        self.browser, self.cluster = browser, cluster
        self.contexts, self.complaints = [], []
        # Parts of complaints that a check provokes. The browser complains of every refusal.
        self.expected = []

    def open(self, path="/", node=0, width=1280, height=800, **options):
        """A page in a browser of its own. It must answer with status 200."""
        context = self.browser.new_context(viewport={"width": width, "height": height}, locale="en-GB", **options)
        context.set_default_timeout(20_000)
        self.contexts.append(context)
        return self.tab(context, path, node)

    def tab(self, context, path="/", node=0):
        """Another page in the same browser."""
        page = context.new_page()
        origins = tuple(self.cluster.url(node) for node in range(3))
        page.on("console", lambda message: message.type in ("error", "warning") and self.complaints.append(message.text))
        page.on("pageerror", lambda error: self.complaints.append(str(error)))
        page.on("request", lambda asked: asked.url.startswith(origins) or self.complaints.append(f"asked for {asked.url}"))
        answer = page.goto(self.cluster.url(node) + path)
        assert answer.status == 200, f"{path} answers with {answer.status}"
        return page

    def close(self):
        for context in self.contexts:
            context.close()
        left = [text for text in self.complaints if not any(part in text for part in self.expected)]
        assert not left, f"the browser complains: {left}"


def main():
    known = {name: check for name, check in inspect.getmembers(checks, inspect.isfunction) if check.__module__ == "checks" and not name.startswith("_")}
    wanted = sys.argv[1:] or [name for name in known if name != "pictures"]
    unknown = [name for name in wanted if name not in known]
    if unknown:
        sys.exit(f"unknown checks: {', '.join(unknown)}; there are {', '.join(known)}")
    program = next((found for name in BROWSERS if (found := shutil.which(name))), None)
    if program is None:
        sys.exit(f"none of {', '.join(BROWSERS)} is installed")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--no-sandbox"])
        for name in sorted(wanted, key=list(known).index):
            check, begun = known[name], time.monotonic()
            with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
                cluster = Cluster(directory, **getattr(check, "settings", {}))
                try:
                    pages = Pages(browser, cluster)
                    check(pages, cluster)
                    pages.close()
                finally:
                    cluster.stop()
            print(f"{name}: {inspect.getdoc(check).splitlines()[0]} ({time.monotonic() - begun:.1f} s)", flush=True)
        browser.close()


main()
