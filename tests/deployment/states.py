"""The dashboards tell the truth in each state of a cluster. Real nodes go through the states, under a real Prometheus.

    python states.py [DIRECTORY]    checks the dashboards of the chart, or those in DIRECTORY

The test waits until the raw metrics show a state. It then evaluates every panel once, as of that second: a panel gets
no time to catch up.
"""

import contextlib
import itertools
import math
import pathlib
import sys
import tempfile
import time

from check import DASHBOARDS, rules
from grafana import Dashboard, Shown, display
from ports import free_port
from prometheus import Prometheus
from shard import Shard, eventually

FILES = sorted((pathlib.Path(sys.argv[1]) if sys.argv[1:] else DASHBOARDS).glob("*.json"))

NO_LEADER, NO_METRICS = Shown("no leader", "red"), Shown("no metrics", "red")

# The tiles that describe one process. They may be green while the cluster is broken.
NODE_TILES = ("Uptime", "CPU", "Memory", "Disk free", "Open files")

# The nodes of this test have no certificates.
WITHOUT_DATA = {"kvorum-node: Certificate expires in, A"}

# A node with these variables dates its backups three hours back, which is three default intervals.
LATE_CLOCK = {"LD_PRELOAD": "/usr/$LIB/faketime/libfaketime.so.1", "FAKETIME": "-3h", "DONT_FAKE_MONOTONIC": "1"}

DEPLOYMENT = {"telemetry.deployment": "shop/kvorum"}

faults = []
# For each query and recording rule, whether it has returned a measured value in some state.
has_data = {}


def fail(fault):
    faults.append(fault)
    print(fault, flush=True)


class View:
    """All panels of all dashboards for one cluster, at one time. Each must name a series once, and show the present."""

    def __init__(self, state, prometheus, now, **variables):
        self.state, self.now = state, now
        # By title: the figures of tiles, the last values of graphs and timelines by their legend, and rows of tables.
        self.tiles, self.lines, self.tables = {}, {}, {}
        for file in FILES:
            board = Dashboard(file, prometheus, now, **variables)
            self.clusters = board.options["cluster"]
            for panel in board.panels:
                self.read(board, panel)
            for mark in board.model["annotations"]["list"]:
                place = f"{file.stem}: {mark['name']}"
                has_data[place] = has_data.get(place) or bool(board.results(mark))

    def read(self, board, panel):
        title, config = panel["title"], panel.get("fieldConfig", {}).get("defaults", {})
        series = []
        for target in panel["targets"]:
            found = board.series(target)
            values = [value for one in found for value in one.points.values() if not math.isnan(value)]
            place = f"{board.model['uid']}: {title}, {target['refId']}"
            # A negative value of a tile stands for a text.
            has_data[place] = has_data.get(place) or any(value >= 0 or panel["type"] != "stat" for value in values)
            series += found
        if panel["type"] == "table":
            self.tables[title] = board.table(panel)
            return
        names = [one.name for one in series]
        self.expect(f"the repeated names in {title}", {name for name in names if names.count(name) > 1}, set())
        if panel["type"] == "stat":
            figures = board.tile(panel, series)
            self.tiles.setdefault(title, []).extend(figures)
            self.expect(f"the stale figures of {title}", [one.name for one in series if self.now not in one.points], [])
            self.expect(f"the blank figures of {title}", [shown for _, shown in figures if shown.text == ""], [])
            self.expect(f"{title} after a failed query", board.tile(panel, [])[0][1].color, "red")
        else:
            present = {one.name: display(config, one.points[self.now]) for one in series if self.now in one.points}
            self.lines.setdefault(title, {}).update(present)

    def expect(self, what, found, expected):
        if found != expected:
            fail(f"{self.state}: {what}: {found}, expected {expected}")

    def expect_tiles(self, expected):
        for title, shown in expected.items():
            self.expect(title, {figure for _, figure in self.tiles[title]}, {shown})

    def expect_positive(self, title, legend):
        shown = self.lines.get(title, {}).get(legend)
        self.expect(f"{title} is positive: {shown}", shown is not None and shown.text > 0, True)

    def expect_nodes(self, shard, roles, ready):
        """`roles` are those of the running nodes. Every panel by node shows the others as down."""
        down = sorted(shard.names[node] for node in shard.killed)
        found = sorted(shown.text for shown in self.lines["Roles"].values())
        self.expect("Roles", found, sorted(roles + ["Down"] * len(down)))
        for title in NODE_TILES:
            self.expect(f"the nodes of {title}", sorted(name for name, _ in self.tiles[title]), sorted(shard.names))
            found = sorted(name for name, shown in self.tiles[title] if shown == ("down", "red"))
            self.expect(f"the nodes that are down in {title}", found, down)
        rows = {f"{row['Name']} (node {row['Node']})": row for row in self.tables["Nodes"]}
        expected = {name: Shown("down", "red") if name in down else ready for name in shard.names}
        self.expect("Ready", {name: row.get("Ready") for name, row in rows.items()}, expected)
        for name in down:
            self.expect(f"the cells of {name}", set(rows.get(name, ())), {"Name", "Node", "Ready"})

    def titles(self, has_color):
        return {title for title, figures in self.tiles.items() if any(has_color(shown.color) for _, shown in figures)}


class Scenario:
    def __init__(self, prometheus, first, second):
        self.prometheus, self.first, self.second = prometheus, first, second
        self.rounds = itertools.count()
        self.now = 0

    def reach(self, state, conditions, action=lambda: None):
        """Repeats the action until all conditions hold at a second that is later than the last state."""
        self.state, unmet = state, []

        def look():
            now = self.prometheus.settled()
            if now is None or now <= self.now:
                return False
            self.now = now
            unmet[:] = [condition for condition in conditions if not self.prometheus.query(condition, now)]
            if unmet:
                action()
            return not unmet

        eventually((state, unmet), look)

    def view(self, shard, **variables):
        state = f"{self.state}, shard {int(shard is self.second)}"
        return View(state, self.prometheus, self.now, cluster=shard.id, **variables)

    def leader(self, shard):
        (series,) = self.prometheus.query(f"{shard.metric('kvorum_raft_is_leader')} == 1", self.now)
        return shard.targets.index(series["metric"]["instance"])

    def send_requests(self):
        """Hits, misses, invalid requests and a growing store."""
        for size in itertools.islice(self.rounds, 4):
            key = f"/v1/kv/key-{size}"
            self.first.send("PUT", key, b"x" * (100 + 100 * size))
            self.first.send("GET", key)
            self.first.send("GET", f"{key}-missing")
            self.first.send("POST", f"{key}/incr")

    def expect_no_alert(self):
        """A busy machine may have a slow or a full disk. Pending alerts count, so a false one shows at once."""
        alerts = {alert["metric"]["alertname"] for alert in self.prometheus.query("ALERTS", self.now)}
        if false := alerts - {"KvorumSlowDisk", "KvorumDiskNearlyFull"}:
            fail(f"{self.state}: healthy nodes raise {false}")

    def expect_led(self, shard):
        view, running = self.view(shard), len(shard.running())
        view.expect_tiles(
            {
                "Leader": Shown(shard.names[self.leader(shard)], "blue"),
                "Failures tolerated": Shown(1, "green") if running == 3 else Shown(0, "orange"),
                "Reachable voters": Shown(running, "blue"),
                "Voters": Shown(shard.size, "blue"),
                "State mismatches": Shown(0, "green"),
            }
        )
        view.expect_nodes(shard, ["Leader"] + ["Follower"] * (running - 1), Shown("yes", "green"))
        # A busy machine may cause alerts of its own, such as one for a slow disk.
        alerts = self.prometheus.query(f'ALERTS{{kvorum_cluster="{shard.id}"}}', self.now)
        firing = sum(alert["metric"]["alertstate"] == "firing" for alert in alerts)
        calm = Shown("pending", "orange") if alerts else Shown("0", "green")
        view.expect_tiles({"Alerts": Shown(firing, "red") if firing else calm})
        return view

    def idle(self):
        self.reach("idle", [*self.first.is_led(), *self.second.is_led(), 'kvorum_uptime_seconds{node=""}'])
        for shard in (self.first, self.second):
            shard.identify(self.prometheus, self.now)
        view = self.expect_led(self.first)
        absent = {"Failed commands": "no commands", "Hit ratio": "no reads", "Eviction turnover": "nothing evicted"}
        absent |= {"Detached": "no shards", "Plan failed": "no shards", "Eviction": "lru"}
        view.expect_tiles({title: Shown(text, "blue") for title, text in absent.items()})
        view.expect_tiles({"Last backup": Shown("none in a week", "yellow"), "Keys": Shown(0, "blue")})
        expected = sorted((f"shop/kvorum, cluster {shard.id[:8]}", shard.id) for shard in (self.first, self.second))
        view.expect("the variable Cluster", view.clusters, expected)

    def healthy(self):
        first = self.first

        def work():
            self.send_requests()
            first.run("snapshot", "take")

        first.run("backup", str(first.directory / "backup"), "--force")
        counters = ("kvorum_hits_total", "kvorum_evictions_total", "kvorum_snapshot_duration_seconds_count")
        events = [*map(first.grows, counters), first.grows("kvorum_commands_total", 'outcome!="ok"')]
        events += [first.grows("kvorum_command_duration_seconds_count"), first.grows("kvorum_wal_batch_entries_count")]
        events += [f"deriv({first.metric('kvorum_store_bytes')}[15m]) > 1"]
        self.reach("healthy", first.is_led() + events + ["kvorum_backup_last_success_timestamp_seconds"], work)
        view = self.expect_led(first)
        self.expect_no_alert()
        view.expect("the green tiles lack", {"Maximum lag", "Last backup"} - view.titles("green".__eq__), set())
        view.expect_positive("Commands by protocol", "http")
        view.expect_positive("Client traffic", "http received")
        view.expect_positive("Peer traffic", f"{first.names[0]} sent")
        view.expect("the container limit", view.lines["Memory"]["container limit"].text, 1 << 30)
        view.expect("Keys by database", view.lines["Keys by database"]["db0"].text, 3)
        for rule in (rule for rule in rules() if "record" in rule):
            values = [float(one["value"][1]) for one in self.prometheus.query(rule["expr"], self.now)]
            has_data[rule["record"]] = not all(map(math.isnan, values))

    def two_shards(self):
        first, second = self.first, self.second
        first.run("shard", "add", "--yes", f"127.0.0.1:{second.peers[0]}")
        first.run("shard", "rebalance")
        joined = ["sum(kvorum_shard_up) == 4", "sum(kvorum_shards) == 8", "sum(kvorum_shard_moves_pending) == 0"]
        joined += ["min(kvorum_shard_slots) > 0", second.grows("kvorum_shard_served_duration_seconds_count")]
        joined += ["max(kvorum_shard_move_failed) == 0"]
        self.reach("two shards", first.is_led() + second.is_led() + joined, self.send_requests)
        for number, shard in enumerate((first, second)):
            view = self.expect_led(shard)
            view.expect_tiles({"Shard": Shown(number, "blue"), "Shards": Shown(2, "blue")})
            view.expect_tiles({"Detached": Shown(0, "green"), "Plan failed": Shown(0, "green")})
            view.expect("Other shards", view.lines["Other shards"], {f"shard {1 - number}": ("Up", "green")})
            view.expect("Keys by shard", set(view.lines["Keys by shard"]), {"shard 0", "shard 1"})
        self.expect_no_alert()
        # All clients use shard 0.
        view.expect_tiles({"Commands": Shown(0, "blue"), "Maximum lag": Shown("no other members", "blue")})
        view.expect_positive("Requests from other shards", "served")
        view.expect_positive("Latency for other shards", "p99")
        texts = [f"shop/kvorum, shard 0, cluster {first.id[:8]}", f"shop/kvorum, shard 1, cluster {second.id[:8]}"]
        view.expect("the variable Cluster", view.clusters, list(zip(texts, (first.id, second.id), strict=True)))

    def node_down(self):
        first = self.first
        first.kill(victim := self.leader(first))
        alert = f'ALERTS{{alertname="KvorumMemberDown", kvorum_cluster="{first.id}"}}'
        self.reach("a node down", [*first.is_led(), alert])
        self.expect_led(first).expect_tiles({"Maximum lag": Shown("voter down", "orange")})
        view = self.view(first, node=first.node_ids[victim])
        view.expect_tiles(dict.fromkeys(NODE_TILES, Shown("down", "red")))

    def no_quorum(self):
        first, second = self.first, self.second
        first.kill(self.leader(first))
        gauges = ("kvorum_raft_has_leader", "kvorum_ready")
        lost = [*first.is_scraped(), *(f"sum({first.metric(name)}) == 0" for name in gauges)]
        lost += [f'ALERTS{{alertname="KvorumNoLeader", alertstate="firing", kvorum_cluster="{first.id}"}}']
        self.reach("no quorum", [*lost, *second.is_led(), f"max({second.metric('kvorum_shard_up')}) == 0"])
        view = self.view(first)
        titles = ("Leader", "Failures tolerated", "Reachable voters", "Failed commands", "Maximum lag")
        view.expect_tiles(dict.fromkeys(titles, NO_LEADER))
        view.expect("the green tiles", view.titles("green".__eq__) - set(NODE_TILES), {"Last backup"})
        view.expect("the timeline Alerts", view.lines["Alerts"].get("KvorumNoLeader"), ("Firing", "red"))
        view.expect_nodes(first, ["No leader"], Shown("no", "red"))
        view = self.expect_led(second)
        view.expect("Other shards", view.lines["Other shards"], {"shard 0": ("Down", "red")})

    def all_down(self):
        first = self.first
        first.stop()
        self.reach("all nodes down", [f"sum({first.metric('up')}) == 0"])
        view = self.view(first)
        view.expect_tiles(dict.fromkeys(("Leader", "Failures tolerated", "Commands", "Keys", "Eviction"), NO_METRICS))
        view.expect("the tiles that are not red", view.titles("red".__ne__), {"Last backup"})
        view.expect_nodes(first, [], None)
        view.expect("the default of the variable Cluster", view.clusters[0][1], first.id)
        view.expect("its text", view.clusters[0][0], f"shop/kvorum, shard 0, stopped cluster {first.id[:8]}")


def check_schedules(directory, stack):
    """Goal: the tile tells apart the owner of a prefix, a second cluster there, a failing and a late schedule."""

    def start(name, prefix, variables=None):
        shard = Shard(directory / name, 1, {"backup.url": prefix.as_uri()}, variables)
        stack.callback(shard.stop)
        return shard

    (prefix := directory / "prefix").mkdir(parents=True)
    owner = start("owner", prefix)
    eventually("a backup", lambda: list(prefix.glob("*.backup")))
    rival, failing = start("rival", prefix), start("failing", prefix / "owner.json/below")
    (late_prefix := directory / "late-prefix").mkdir()
    late = start("late", late_prefix, LATE_CLOCK)
    shards = (owner, rival, failing, late)
    prometheus = Prometheus(directory, [shard.targets[0] for shard in shards], {"namespace": "shop"})
    stack.callback(prometheus.stop)
    eventually("Prometheus", prometheus.is_ready)
    scenario = Scenario(prometheus, owner, None)
    conditions = [condition for shard in shards for condition in shard.is_led()]
    conditions += [shard.metric("kvorum_backup_last_success_timestamp_seconds") for shard in (owner, late)]
    scenario.reach("schedules", [*conditions, "kvorum_backup_rejected == 1"])
    for shard in shards:
        shard.identify(prometheus, scenario.now)
    view = scenario.view(owner)
    view.expect("the name without a deployment", (f"shop, cluster {owner.id[:8]}", owner.id) in view.clusters, True)
    view.expect("the green tiles lack", {"Last backup"} - view.titles("green".__eq__), set())
    scenario.view(rival).expect_tiles({"Last backup": Shown("rejected", "red")})
    scenario.view(failing).expect_tiles({"Last backup": Shown("never", "red")})
    scenario.view(late).expect_tiles({"Last backup": Shown("overdue", "orange")})


def check_full_stores(directory, stack):
    """Goal: the tile warns before either limit of a store that evicts nothing. Other stores have their figure."""
    directory.mkdir()
    small = {"store.max_bytes": "1MiB"}
    stores = {"bytes": small, "keys": {"store.max_keys": 9}, "cache": small | {"store.eviction": "lru"}}
    shards = {}
    for name, settings in (stores | {"roomy": {"store.max_bytes": "2MiB"}}).items():
        shard = shards[name] = Shard(directory / name, 1, settings)
        stack.callback(shard.stop)
        for n in range(9):
            shard.run("set", f"key:{n}", "v" * 110_000)
    prometheus = Prometheus(directory, [shard.targets[0] for shard in shards.values()], {"namespace": "shop"})
    stack.callback(prometheus.stop)
    eventually("Prometheus", prometheus.is_ready)
    scenario = Scenario(prometheus, shards["bytes"], None)
    scenario.reach("full stores", [f"{shard.metric('kvorum_keys')} == 9" for shard in shards.values()])
    for name, shard in shards.items():
        shard.identify(prometheus, scenario.now)
        view = scenario.view(shard)
        if name in ("bytes", "keys"):
            view.expect_tiles({"Memory in use": Shown("over 90 %: rejects writes when full", "orange")})
        else:
            view.expect("the blue tiles lack", {"Memory in use"} - view.titles("blue".__eq__), set())


def check_single_node(directory, stack):
    """Goal: a node without peers raises no alert, and the first burst of an error shows."""
    directory.mkdir()
    node = Shard(directory / "node", 1, {"peer.listen": "", "cluster.seeds": "", "store.max_keys": 100})
    stack.callback(node.stop)
    prometheus = Prometheus(directory, node.targets, {})
    stack.callback(prometheus.stop)
    eventually("Prometheus", prometheus.is_ready)
    scenario = Scenario(prometheus, node, None)
    scenario.reach("a single node", ['kvorum_node_info{name="", node!=""}', "count_over_time(kvorum_ready[1m]) > 2"])
    scenario.expect_no_alert()
    for n in range(110):
        node.send("PUT", f"/v1/kv/{n}", b"v")
    scenario.reach("a burst of errors", ["kvorum_cluster:kvorum_commands_failed:rate5m > 0"])


def main():
    with tempfile.TemporaryDirectory() as scratch, contextlib.ExitStack() as stack:
        directory = pathlib.Path(scratch)
        settings = {"store.max_bytes": "64MiB", "store.max_keys": 3, "store.eviction": "lru"}
        settings["runtime.memory_bytes"] = "1GiB"
        first = Shard(directory / "first", 3, settings | DEPLOYMENT)
        stack.callback(first.stop)
        second = Shard(directory / "second", 1, DEPLOYMENT)
        stack.callback(second.stop)
        # This node finds no cluster, so its metrics name none.
        starting = Shard(directory / "starting", 1, {"cluster.seeds": f"127.0.0.1:{free_port()}"})
        stack.callback(starting.stop)
        prometheus = Prometheus(directory, first.targets + second.targets + starting.targets, {"namespace": "shop"})
        stack.callback(prometheus.stop)
        eventually("Prometheus", prometheus.is_ready)
        scenario = Scenario(prometheus, first, second)
        for state in ("idle", "healthy", "two_shards", "node_down", "no_quorum", "all_down"):
            started = time.monotonic()
            getattr(scenario, state)()
            print(f"{state}: {time.monotonic() - started:.1f} s", flush=True)
        stack.close()
        check_schedules(directory / "schedules", stack)
        stack.close()
        check_full_stores(directory / "stores", stack)
        stack.close()
        check_single_node(directory / "single", stack)
    empty = {place for place, found in has_data.items() if not found}
    for place in sorted(empty - WITHOUT_DATA):
        fail(f"{place}: no data in any state")
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
