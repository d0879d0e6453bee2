"""Writes the Grafana dashboards of Kvorum to helm/kvorum/files/dashboards.

    python helm/dashboards            write them
    python helm/dashboards --check    end with status 1 if the files are not what this program writes

The package `grafana-foundation-sdk` must be there: `tests/deployment/run dashboards` installs it and does the rest.
Change a dashboard here, never in its JSON.
"""

import pathlib
import sys

from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models import table

import cache
import node
import overview
import raft
import shards

FILES = pathlib.Path(__file__).parent.parent / "kvorum" / "files" / "dashboards"

# The SDK sets these fields by default. `placement` hides a link or a switch in a menu; Grafana's schemas lack the others.
OMITTED = {
    model.AnnotationQuery: {"placement"},
    model.DashboardLink: {"placement"},
    model.VariableModel: {"auto", "auto_min", "auto_count"},
    table.Options: {"footer"},
}


class Encoder(JSONEncoder):
    def default(self, obj: object) -> dict[str, object]:
        return {name: value for name, value in super().default(obj).items() if name not in OMITTED.get(type(obj), ())}


def main():
    check = sys.argv[1:] == ["--check"]
    stale = []
    written = set()
    for module in (overview, raft, cache, node, shards):
        dashboard = module.dashboard().build()
        path = FILES / f"{dashboard.uid}.json"
        written.add(path)
        text = Encoder(indent=2).encode(dashboard) + "\n"
        if not path.exists() or path.read_text() != text:
            stale.append(path)
            if not check:
                path.write_text(text)
    stale += set(FILES.iterdir()) - written
    for path in stale:
        print(f"{path.name}: {'differs from helm/dashboards, which makes it' if check else 'written'}")
    sys.exit(1 if check and stale else 0)


if __name__ == "__main__":
    main()
