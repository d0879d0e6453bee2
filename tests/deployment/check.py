"""Checks dashboards and rules against the metrics that a node has, and against the documents.

    python check.py dashboards    each panel explains itself, has its place, and asks for metrics that there are
    python check.py grafana       the version for Compose is known to honour its anonymous role, and needs no plugins
    python check.py rules         each alert has a runbook and test cases

The list of metrics is the table in src/docs/metrics.md, which a test of its own holds equal to the code.
"""

import itertools
import json
import pathlib
import re
import sys

import promql_parser
import yaml

ROOT = pathlib.Path(__file__).parent.parent.parent
PAGE = ROOT / "src/docs/metrics.md"
RUNBOOKS = ROOT / "src/docs/runbooks.md"
DASHBOARDS = ROOT / "helm/kvorum/files/dashboards"
RULES = ROOT / "helm/kvorum/files/rules.yaml"
CASES = pathlib.Path(__file__).parent.glob("*_test.yaml")

# On every series. Prometheus adds the namespace on Kubernetes, and a node adds the shard once there are several.
OWN_LABELS = {"kvorum_cluster", "namespace", "node", "shard"}

# Grafana's variables, and something that they may stand for.
VARIABLES = {"$__rate_interval": "1m", "$__range": "30m", "$cluster": "c", "$node": ".*"}

GRID_WIDTH = 24

# Grafana has deprecated every anonymous role but Viewer. Up to this version it only logs a warning.
ANONYMOUS_EDITOR_UNTIL = "13.1.3"


def known_metrics():
    """The labels of each series that a node or a rule makes, by its name."""
    table = PAGE.read_text().split("<!-- metrics: begin -->")[1].split("<!-- metrics: end -->")[0]
    known = {"ALERTS": OWN_LABELS | {"alertname", "alertstate"}}
    for row in re.findall(r"^\| `(\w+)` \| (\w+) \| (.*?) \|", table, re.MULTILINE):
        name, kind, labels = row
        labels = OWN_LABELS | set(re.findall(r"\w+", labels))
        if kind == "histogram":
            known.update({f"{name}_bucket": labels | {"le"}, f"{name}_sum": labels, f"{name}_count": labels})
        else:
            known[name] = labels
    known.update({name: OWN_LABELS for name in re.findall(r"`(process_\w+)`", PAGE.read_text())})
    for rule in rules():
        if "record" in rule:
            known[rule["record"]] = OWN_LABELS | {"protocol"}
    return known


def rules():
    return [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def faults_of(expression, known):
    """Finds the metrics and labels in an expression that no series has."""
    for variable, value in VARIABLES.items():
        expression = expression.replace(variable, value)
    try:
        parsed = promql_parser.parse(expression)
    except ValueError as error:
        yield f"{expression}: {error}"
        return
    selectors, grouping = [], set()

    def visit(node):
        if isinstance(node, promql_parser.MatrixSelector):
            selectors.append(node.vector_selector)
        elif isinstance(node, promql_parser.VectorSelector):
            selectors.append(node)
        elif isinstance(node, promql_parser.AggregateExpr) and node.modifier:
            grouping.update(node.modifier.labels)

    promql_parser.walk(parsed, visit)
    if not selectors:
        yield f"{expression}: asks for no metric"
    labels = set()
    for selector in selectors:
        if selector.name not in known:
            yield f"{expression}: there is no {selector.name}"
            continue
        labels |= known[selector.name]
        for matcher in selector.matchers.matchers:
            if matcher.name not in known[selector.name]:
                yield f"{expression}: {selector.name} has no label {matcher.name}"
    for label in grouping - labels:
        yield f"{expression}: groups by {label}, which no series has"


def faults_of_layout(panels):
    """Panels that leave the grid or cover one another."""
    taken = {}
    for panel in panels:
        at = panel["gridPos"]
        if at["x"] + at["w"] > GRID_WIDTH:
            yield f"{panel['title']}: too wide for its place"
        for cell in itertools.product(range(at["x"], at["x"] + at["w"]), range(at["y"], at["y"] + at["h"])):
            if taken.setdefault(cell, panel["title"]) != panel["title"]:
                yield f"{panel['title']}: covers {taken[cell]}"
                break


def check_dashboards():
    known = known_metrics()
    files = sorted(DASHBOARDS.glob("*.json"))
    if not files:
        yield f"no dashboards in {DASHBOARDS}"
    for file in files:
        board = json.loads(file.read_text())
        panels = board["panels"]
        faults = list(faults_of_layout(panels))
        if len({panel["id"] for panel in panels}) != len(panels):
            faults.append("two panels have the same id")
        for panel in (panel for panel in panels if panel["type"] != "row"):
            defaults = panel.get("fieldConfig", {}).get("defaults", {})
            described = panel.get("description", "").endswith(".")
            united = "unit" in defaults or "mappings" in defaults or panel["type"] in ("heatmap", "table")
            if not (described and united and panel["targets"]):
                faults.append(f"{panel['title']}: lacks a description, a unit or a query")
            if panel["type"] == "state-timeline" and defaults["color"]["mode"] == "thresholds":
                faults.append(f"{panel['title']}: Grafana ignores the mappings of a timeline that is coloured by thresholds")
            for target in panel["targets"]:
                faults += [f"{panel['title']}: {fault}" for fault in faults_of(target["expr"], known)]
        for annotation in board["annotations"]["list"]:
            faults += faults_of(annotation["expr"], known)
        yield from (f"{file.name}: {fault}" for fault in faults)


def check_grafana():
    grafana = yaml.safe_load((ROOT / "docker/services.yaml").read_text())["services"]["grafana"]
    version = re.search(r":([\d.]+)", grafana["image"])[1]
    if grafana["environment"]["GF_AUTH_ANONYMOUS_ORG_ROLE"] != "Viewer" and version != ANONYMOUS_EDITOR_UNTIL:
        yield (
            f"Grafana {version} may ignore the anonymous role Editor, which the links to traces need:"
            " run tests/deployment/bundle.py with it, then set ANONYMOUS_EDITOR_UNTIL in tests/deployment/check.py"
        )
    if grafana["environment"].get("GF_PLUGINS_PREINSTALL_DISABLED") != "true":
        yield "Grafana downloads unpinned plugins at its start"
    if tuple(map(int, version.split("."))) >= (13, 2):
        yield f"Grafana {version} needs its data sources as plugins: install pinned versions"


def check_rules():
    known = known_metrics()
    sections = set(re.findall(r"^### (Kvorum\w+)$", RUNBOOKS.read_text(), re.MULTILINE))
    fires, silent, alerts = set(), set(), set()
    for case in itertools.chain.from_iterable(yaml.safe_load(file.read_text())["tests"] for file in CASES):
        for test in case["alert_rule_test"]:
            (fires if test.get("exp_alerts") else silent).add(test["alertname"])
    for rule in rules():
        name = rule.get("alert", rule.get("record"))
        yield from (f"{name}: {fault}" for fault in faults_of(rule["expr"], known))
        if "alert" not in rule:
            continue
        alerts.add(name)
        if rule["annotations"]["runbook"] != f"src/docs/runbooks.md#{name.lower()}":
            yield f"{name}: the runbook is another alert's"
        places = {"runbook": sections, "case that fires": fires, "silent case": silent}
        for place, names in places.items():
            if name not in names:
                yield f"{name}: has no {place}"
    yield from (f"{name}: has a runbook but no alert" for name in sections - alerts)


def main():
    faults = list({"dashboards": check_dashboards, "grafana": check_grafana, "rules": check_rules}[sys.argv[1]]())
    print(*faults, sep="\n", end="\n" if faults else "")
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
