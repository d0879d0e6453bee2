"""Asks the running bundle of compose.yaml, with the profiles monitoring and load, whether its parts found each other.

Prometheus has all nodes and rules. Grafana has its data sources and dashboards, and panels get data through it. Tempo has
traces of the nodes. Ports are those that compose.yaml has by default.
"""

import json
import time
import urllib.error
import urllib.parse
import urllib.request

GRAFANA = "http://127.0.0.1:3000"
PROMETHEUS = "http://127.0.0.1:9090"
PATIENCE_S = 180
DASHBOARDS = {"kvorum-overview", "kvorum-raft", "kvorum-cache", "kvorum-node"}


def ask(url, **query):
    address = f"{url}?{urllib.parse.urlencode(query)}" if query else url
    with urllib.request.urlopen(address, timeout=10) as answer:
        return json.load(answer)


def ask_panel(expression):
    """The data that a panel would get for this expression."""
    source = {"type": "prometheus", "uid": "prometheus"}
    query = {"refId": "A", "datasource": source, "expr": expression, "instant": True}
    body = json.dumps({"from": "now-5m", "to": "now", "queries": [query]}).encode()
    request = urllib.request.Request(f"{GRAFANA}/api/ds/query", body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10) as answer:
        return json.load(answer)["results"]["A"]["frames"]


def nodes_are_scraped():
    targets = ask(f"{PROMETHEUS}/api/v1/targets")["data"]["activeTargets"]
    return [target["health"] for target in targets] == ["up"] * 3


def rules_are_loaded():
    rules = [rule for group in ask(f"{PROMETHEUS}/api/v1/rules")["data"]["groups"] for rule in group["rules"]]
    return len(rules) > 15 and all(rule["health"] != "err" for rule in rules)


def dashboards_are_there():
    return DASHBOARDS == {board["uid"] for board in ask(f"{GRAFANA}/api/search", tag="kvorum")}


def sources_answer():
    health = [ask(f"{GRAFANA}/api/datasources/uid/{uid}/health")["status"] for uid in ("prometheus", "tempo")]
    return health == ["OK"] * 2


def panels_get_data():
    return len(ask_panel("kvorum_uptime_seconds")) == 3 and ask_panel("sum(rate(kvorum_commands_total[1m])) > 0")


def traces_arrive():
    found = ask(f"{GRAFANA}/api/datasources/proxy/uid/tempo/api/search", q='{ resource.service.name = "kvorum" }')
    return found["traces"]


def visitors_may_explore():
    """The links from panels to traces open Explore."""
    return ask(f"{GRAFANA}/api/access-control/user/actions")["datasources:explore"]


def main():
    deadline = time.monotonic() + PATIENCE_S
    checks = [nodes_are_scraped, rules_are_loaded, dashboards_are_there, sources_answer, panels_get_data, traces_arrive]
    for check in [*checks, visitors_may_explore]:
        reason = "says no"
        while True:
            try:
                if check():
                    break
            except (urllib.error.URLError, OSError, KeyError) as error:
                reason = repr(error)
            if time.monotonic() > deadline:
                raise SystemExit(f"{check.__name__}: {reason}")
            time.sleep(1)
        print(f"{check.__name__}: yes")


if __name__ == "__main__":
    main()
