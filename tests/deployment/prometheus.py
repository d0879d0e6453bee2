"""A real Prometheus that scrapes nodes and evaluates the rules, at short intervals."""

import json
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

import yaml

from check import RULES
from ports import free_port


class Store:
    """A process with the query API of Prometheus."""

    def stop(self):
        self.process.kill()
        self.process.wait()

    def get(self, path, **parameters):
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=300) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{parameters}: {error.read().decode()}") from None

    def query(self, expression, now):
        return self.get("query", query=expression, time=now)["result"]

    def is_ready(self):
        assert self.process.poll() is None, "Prometheus has stopped"
        try:
            with urllib.request.urlopen(f"http://{self.address}/-/ready", timeout=60):
                return True
        except OSError:
            return False


class Prometheus(Store):
    def __init__(self, directory, targets, labels):
        groups = yaml.safe_load(RULES.read_text())["groups"]
        for group in groups:
            group.pop("interval", None)
            group["rules"].append({"record": "evaluated", "expr": "vector(1)", "labels": {"group": group["name"]}})
            for rule in group["rules"]:
                # One alert fires soon enough for the test. The others stay pending.
                if rule.get("alert") == "KvorumNoLeader":
                    rule["for"] = "1s"
        # Most series are those of Redis commands that the test does not send.
        unused = {"source_labels": ["protocol", "command"], "regex": "resp;[^e].*", "action": "drop"}
        job = {"static_configs": [{"targets": targets, "labels": labels}], "metric_relabel_configs": [unused]}
        config = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "1s"},
            "rule_files": ["rules.yaml"],
            "scrape_configs": [{"job_name": "kvorum", **job}],
        }
        (directory / "rules.yaml").write_text(yaml.safe_dump({"groups": groups}))
        (directory / "prometheus.yaml").write_text(yaml.safe_dump(config))
        self.sources = len(targets) + len(groups)
        self.address = f"127.0.0.1:{free_port()}"
        flags = ["--config.file=prometheus.yaml", "--storage.tsdb.path=tsdb", f"--web.listen-address={self.address}"]
        self.started = int(time.time())
        self.process = subprocess.Popen(["prometheus", "--log.level=error", *flags], cwd=directory)

    def settled(self):
        """The last whole second whose data is final, or None. Samples bear the time at which their scrape began."""
        last = self.get("query", query="timestamp(up) or timestamp(evaluated)")["result"]
        return int(min(float(one["value"][1]) for one in last)) if len(last) == self.sources else None
