"""Writes what describes the values of the chart, out of the comments in helm/kvorum/values.yaml.

    python helm/reference            write values.schema.json and the table in README.md
    python helm/reference --check    end with status 1 if they are not what this program writes

The comment above a key is its text. A key without one is a section. A line `# @schema {...}` adds to the schema of a key,
which otherwise follows from the type of its value. The JSON may continue in further such lines.
"""

import json
import pathlib
import re
import sys

import yaml

CHART = pathlib.Path(__file__).parent.parent / "kvorum"
VALUES, SCHEMA, README = CHART / "values.yaml", CHART / "values.schema.json", CHART / "README.md"
BEGIN, END = "<!-- values: begin -->\n", "<!-- values: end -->"

TYPES = {str: "string", bool: "boolean", int: "integer", float: "number", list: "array", dict: "object"}

# A chart that is a part of another one gets these too.
OF_PARENTS = {"global": {"type": "object"}, "enabled": {"type": "boolean"}}

# Helm removes a key that a values file leaves blank, and the templates cannot render without these. A new key never belongs
# here, because `--reuse-values` leaves it out.
REQUIRED: list[str] = """
    affinity alerts auth backup clusterDomain clusterSecret commonLabels config dashboards http http.allowedHosts httpRoute
    image image.repository imagePullSecrets ingress lifecycle lifecycle.waitSeconds listenAddress maintenance metrics
    networkPolicy overrides persistence podDisruptionBudget podLabels probes probes.liveness probes.readiness probes.startup
    replicaCount resp resp.enabled restore scaling scaling.leave service service.leader service.leader.enabled service.ports
    service.ports.http service.read serviceAccount serviceBinding settingsJob store store.maxBytes
    store.maxValueBytes tls tls.clients tls.clients.enabled tls.peer
""".split()


def documented():
    """The keys with a comment: path, text, what the comment adds to the schema, and the value."""
    values, path, comment = yaml.safe_load(VALUES.read_text()), [], []
    inside = None  # the indentation of a key whose value has no keys of its own to document
    for line in VALUES.read_text().splitlines():
        text = line.strip()
        indentation = len(line) - len(line.lstrip())
        if not text or inside is not None and indentation > inside:
            comment = comment if text else []
            continue
        inside = None
        if text.startswith("#"):
            comment.append(text.removeprefix("#").strip())
            continue
        key = re.match(r"[\w]+(?=:)", text)
        if key is None:
            raise ValueError(f"{VALUES}: what is {line!r}?")
        path = path[: indentation // 2] + [key.group()]
        value = values
        for part in path:
            value = value[part]
        if comment:
            extra = "".join(part.removeprefix("@schema") for part in comment if part.startswith("@schema"))
            words = " ".join(part for part in comment if not part.startswith("@schema"))
            yield list(path), words, json.loads(extra or "{}"), value
            inside = indentation
        elif not isinstance(value, dict) or not value:
            raise ValueError(f"{'.'.join(path)} has no comment")
        comment = []


def schema(rows):
    whole = {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Values of the Kvorum chart",
        "type": "object",
        "additionalProperties": False,
        "properties": dict(OF_PARENTS),
    }
    for path, words, extra, value in rows:
        section = whole
        for part in path[:-1]:
            new = {"type": "object", "additionalProperties": False, "properties": {}}
            section = section["properties"].setdefault(part, new)
        kind = {} if value is None or "enum" in extra else {"type": TYPES[type(value)]}
        section["properties"][path[-1]] = {"description": words, **kind, **extra}
    for name in REQUIRED:
        *parents, key = name.split(".")
        section = whole
        for part in parents:
            section = section["properties"][part]
        section.setdefault("required", []).append(key)
    return json.dumps(whole, indent=2) + "\n"


def shown(value):
    """A default, as a cell of a table."""
    if value in ("", None) or value == [] or value == {}:
        return "none"
    return f"`{value if isinstance(value, str) else json.dumps(value)}`"


def table(rows):
    lines = ["| value | default | meaning |", "|---|---|---|"]
    lines += [f"| `{'.'.join(path)}` | {shown(value)} | {words} |" for path, words, _, value in rows]
    return "\n".join(lines) + "\n"


def main():
    check = sys.argv[1:] == ["--check"]
    rows = list(documented())
    readme = README.read_text()
    before, rest = readme.split(BEGIN)
    wanted = {SCHEMA: schema(rows), README: before + BEGIN + table(rows) + END + rest.split(END)[1]}
    stale = [path for path, text in wanted.items() if not path.exists() or path.read_text() != text]
    for path in stale:
        if not check:
            path.write_text(wanted[path])
        print(f"{path.name}: {'differs from what helm/reference makes of values.yaml' if check else 'written'}")
    sys.exit(1 if check and stale else 0)


if __name__ == "__main__":
    main()
