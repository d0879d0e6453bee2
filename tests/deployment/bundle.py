"""Asks the running bundle of compose.yaml, with the profiles monitoring and load, whether its parts found each other.

Prometheus has all nodes and rules. Grafana has its data sources and dashboards, and panels get data through it. Tempo has
traces of the nodes. Ports are those that compose.yaml has by default, and KVORUM_METRICS must be as for `up`.
At the end it kills one node and then all, and expects their alerts.
"""

import json
import os
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

GRAFANA = "http://127.0.0.1:3000"
PROMETHEUS = "http://127.0.0.1:9090"
PATIENCE_S = 240
DASHBOARDS = {"kvorum-overview", "kvorum-raft", "kvorum-cache", "kvorum-node", "kvorum-shards"}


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


def query(expression):
    return ask(f"{PROMETHEUS}/api/v1/query", query=expression)["data"]["result"]


def kill(*nodes):
    subprocess.run(["docker", "compose", "kill", *nodes], check=True)


def one_node_is_missed():
    return len(query("kvorum_uptime_seconds")) == 2 and query('ALERTS{alertname="KvorumMemberDown"}')


def the_outage_is_critical():
    return query('ALERTS{alertname="KvorumClusterDown", alertstate="firing", severity="critical"}')


def metrics_take_one_path():
    targets = ask(f"{PROMETHEUS}/api/v1/targets")["data"]["activeTargets"]
    return [target["health"] for target in targets] == ([] if os.environ.get("KVORUM_METRICS") == "otlp" else ["up"] * 3)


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


def expect(*checks):
    deadline = time.monotonic() + PATIENCE_S
    for check in checks:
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


def main():
    expect(metrics_take_one_path, rules_are_loaded, dashboards_are_there, sources_answer, panels_get_data, traces_arrive)
    expect(visitors_may_explore)
    kill("kvorum-3")
    expect(one_node_is_missed)
    kill("kvorum-1", "kvorum-2")
    expect(the_outage_is_critical)


if __name__ == "__main__":
    main()
