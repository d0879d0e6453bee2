"""What all dashboards share: the look of their panels, their variables and their links.

queries.py explains the expressions. A legend with `node {{node}}` also gets the name of that node.
"""

import json
import urllib.parse

from grafana_foundation_sdk.builders import common, dashboard, heatmap, prometheus, stat, statetimeline, table, timeseries
from grafana_foundation_sdk.models import common as options
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models import heatmap as heatmap_options
from grafana_foundation_sdk.models.prometheus import PromQueryFormat

from queries import BAD, DOWN, GOOD, NO_METRICS, PLAIN, UNKNOWN, State, clusters, expand, first_of, named, or_down, relabel

TAG = "kvorum"
# The legend of a series that has the name of its node already.
NODE = "{{name}} (node {{node}})"
METRICS = model.DataSourceRef(type_val="prometheus", uid="${datasource}")

ROLES = [
    model.ValueMap(
        options={
            str(DOWN): model.ValueMappingResult(text="Down", color="dark-red", index=0),
            "0": model.ValueMappingResult(text="No leader", color=BAD, index=1),
            "1": model.ValueMappingResult(text="Follower", color=PLAIN, index=2),
            "2": model.ValueMappingResult(text="Leader", color=GOOD, index=3),
        }
    )
]


def query(expression, legend="", instant=False):
    if "node {{node}}" in legend and NODE not in legend:
        expression, legend = named(expression), legend.replace("node {{node}}", NODE)
    built = prometheus.Dataquery().datasource(METRICS).expr(expand(expression)).legend_format(legend or "__auto")
    return built.instant() if instant else built.range()


def steps(*limits):
    """Thresholds: the colour below the first limit, then pairs of a limit and the colour from there on."""
    colors = [model.Threshold(value=None, color=limits[0])]
    colors += [model.Threshold(value=value, color=color) for value, color in limits[1:]]
    return dashboard.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE).steps(colors)


def _panel(kind, title, description, queries, width, height):
    panel = kind().title(title).description(description).datasource(METRICS).span(width).height(height)
    for at, target in enumerate(queries):
        panel.with_target(target.ref_id(chr(ord("A") + at)))
    return panel


def _stat(title, description, expression, states, legend, unit, limits):
    """Shows the present. With a range query, Grafana would show the last figure until it leaves the time range."""
    texts = {str(value): model.ValueMappingResult(text=state.text, color=state.color) for value, state in states.items()}
    # A query that fails has no value, which would get the colour below the first limit.
    missing = model.ValueMappingResult(text=NO_METRICS.text, color=NO_METRICS.color)
    null = model.DashboardSpecialValueMapOptions(match=model.SpecialValueMatch.NULL, result=missing)
    return (
        _panel(stat.Panel, title, description, [query(expression, legend, instant=True)], 4, 4)
        .unit(unit)
        .thresholds(steps(*limits))
        .mappings([model.ValueMap(options=texts), model.SpecialValueMap(options=null)])
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.THRESHOLDS))
        # A background of colour would shout.
        .color_mode(options.BigValueColorMode.VALUE)
        .graph_mode(options.BigValueGraphMode.NONE)
        .reduce_options(common.ReduceDataOptions().calcs(["lastNotNull"]).values(False).fields(""))
    )


def tile(title, description, expression, unit, limits=(PLAIN,), unless=(NO_METRICS,), otherwise=(UNKNOWN,)):
    """One large figure. The states in `unless` replace it, and those in `otherwise` apply if there is no figure."""
    return _stat(title, description, *first_of([*unless, expression, *otherwise]), "", unit, limits)


def node_tile(title, description, expression, unit, limits=(PLAIN,)):
    """A figure for each chosen node."""
    expression = or_down(f"max by (node) ({expression})", chosen=True)
    return _stat(title, description, expression, {DOWN: State("down", BAD)}, NODE, unit, limits)


def text_tile(title, description, expression, unless=(NO_METRICS,)):
    """Shows the label `text` of a series. Grafana leaves such a tile blank if there is no series."""
    panel = _stat(title, description, *first_of([*unless, expression, UNKNOWN], has_text=True), "{{text}}", "none", (PLAIN,))
    return panel.text_mode(options.BigValueTextMode.NAME)


def node_text(expression):
    """Adds the label `text`, which names the node as the legends do."""
    number = relabel(named(expression), "number", "(node $1)", "node", "(.*)")
    return f'label_join({number}, "text", " ", "name", "number")'


def graph(title, description, queries, unit, width=8, height=8, stack=False, bars=False, least=0, limit=None, legend="list"):
    """Lines over time. `queries` maps a legend to an expression; `limit` draws a dashed line at an alert's threshold."""
    if limit is not None:
        description += " The line is out of view while all values are far from it."
    targets = [query(expression, name) for name, expression in queries.items()]
    panel = (
        _panel(timeseries.Panel, title, description, targets, width, height)
        .unit(unit)
        .draw_style(options.GraphDrawStyle.BARS if bars else options.GraphDrawStyle.LINE)
        .line_width(1)
        .fill_opacity(60 if bars else 25 if stack else 8)
        .show_points(options.VisibilityMode.NEVER)
        .span_nulls(False)
        .tooltip(common.VizTooltipOptions().mode(options.TooltipDisplayMode.MULTI).sort(options.SortOrder.DESCENDING))
        .legend(
            common.VizLegendOptions()
            .display_mode(options.LegendDisplayMode.TABLE if legend == "table" else options.LegendDisplayMode.LIST)
            .placement(options.LegendPlacement.BOTTOM)
            .show_legend(True)
            .calcs(["mean", "max"] if legend == "table" else [])
        )
    )
    if least is not None:
        panel.min(least)
    if stack:
        panel.stacking(common.StackingConfig().mode(options.StackingMode.NORMAL).group("A"))
    if limit is not None:
        panel.thresholds(steps("transparent", (limit, BAD)))
        panel.thresholds_style(common.GraphThresholdsStyleConfig().mode(options.GraphThresholdsStyleMode.DASHED))
    return panel


def timeline(title, description, expression, legend, mappings, width=12, height=8):
    """States over time, one row for each series."""
    return (
        _panel(statetimeline.Panel, title, description, [query(expression, legend)], width, height)
        .mappings(mappings)
        # With colours by thresholds, Grafana replaces each value by its step and ignores the mappings.
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.FIXED).fixed_color(PLAIN))
        .merge_values(True)
        .show_value(options.VisibilityMode.AUTO)
        .fill_opacity(70)
        .line_width(0)
        .row_height(0.8)
        .legend(common.VizLegendOptions().show_legend(True).placement(options.LegendPlacement.BOTTOM).calcs([]))
    )


def roles(width=12, height=8):
    return timeline(
        "Roles",
        "Raft role of each node. Writes wait during a leader change. Down: Prometheus has no metrics of the node.",
        or_down("max by (node) (kvorum_raft_is_leader{cluster} + kvorum_raft_has_leader{cluster})"),
        NODE,
        ROLES,
        width,
        height,
    )


def distribution(title, description, buckets, unit, width=12, height=8):
    """A histogram over time: the darker a cell, the more often its value occurred."""
    target = query(f"sum by (le) (increase({buckets}[$rate]))", "{{le}}").format(PromQueryFormat.HEATMAP)
    return (
        _panel(heatmap.Panel, title, description, [target], width, height)
        .calculate(False)
        .y_axis(heatmap.YAxisConfig().unit(unit))
        .color(
            heatmap.HeatmapColorOptions()
            .mode(heatmap_options.HeatmapColorMode.SCHEME)
            .scheme("Blues")
            .scale(heatmap_options.HeatmapColorScale.EXPONENTIAL)
            .exponent(0.5)
            .steps(64)
        )
        .filter_values(heatmap.FilterValueRange().le(1e-9))
        .show_legend()
    )


def rows(title, description, columns, width=12, height=8):
    """A table with one row for each node. `columns` holds name, expression and unit. Each expression names its nodes."""
    targets = [query(expression, instant=True).format(PromQueryFormat.TABLE) for _, expression, _ in columns]
    names = {f"Value #{chr(ord('A') + at)}": name for at, (name, _, _) in enumerate(columns)}
    panel = _panel(table.Panel, title, description, targets, width, height)
    panel.with_transformation(model.DataTransformerConfig(id_val="merge", options={}))
    panel.with_transformation(
        model.DataTransformerConfig(
            id_val="organize",
            options={
                "excludeByName": {"Time": True},
                "indexByName": {"name": 0, "node": 1, **{name: at + 2 for at, name in enumerate(names)}},
                "renameByName": {"name": "Name", "node": "Node", **names},
            },
        )
    )
    for name, _, unit in columns:
        if isinstance(unit, list):
            properties = [
                model.DynamicConfigValue("mappings", unit),
                model.DynamicConfigValue("custom.cellOptions", {"type": "color-text"}),
            ]
        else:
            properties = [model.DynamicConfigValue("unit", unit)]
        panel.override_by_name(name, properties)
    to_node = model.DashboardLink(
        title="Metrics of node ${__value.raw}",
        url="/d/kvorum-node?${datasource:queryparam}&${cluster:queryparam}&var-node=${__value.raw}&${__url_time_range}",
    )
    # With Grafana's minimum of 150 pixels, the last columns are out of view.
    panel.min_width(80)
    return panel.override_by_name("Node", [model.DynamicConfigValue("links", [to_node])]).cell_height(options.TableCellHeight.SM)


def slow_traces(longer_than):
    """A panel's link to the traces of slow requests in the dashboard's time range."""
    traceql = f'{{ resource.service.name = "kvorum" && resource.service.namespace = "${{cluster}}" && duration > {longer_than} }}'
    source = {"type": "tempo", "uid": "${traces}"}
    search = {"refId": "A", "datasource": source, "queryType": "traceql", "query": traceql, "limit": 20}
    pane = {"datasource": "${traces}", "queries": [search], "range": {"from": "${__from}", "to": "${__to}"}}
    panes = urllib.parse.quote(json.dumps({"traces": pane}, separators=(",", ":")), safe="")
    # Grafana finds its variables before it decodes the address.
    for name in ("cluster", "traces", "__from", "__to"):
        panes = panes.replace(urllib.parse.quote("${" + name + "}", safe=""), "${" + name + "}")
    return (
        dashboard.DashboardLink(f"Traces longer than {longer_than}")
        .type(model.DashboardLinkType.LINK)
        .url(f"/explore?schemaVersion=1&panes={panes}")
        .target_blank(True)
    )


def leader_changes() -> dashboard.AnnotationQuery:
    """Marks each new leader in all graphs."""
    leads = "kvorum_raft_is_leader{cluster}"
    return (
        dashboard.AnnotationQuery()
        .name("Leader changes")
        .datasource(METRICS)
        .icon_color("purple")
        .expr(expand(named(f"{leads} == 1 unless on (node) max_over_time({leads}[1m] offset 1m) == 1")))
        .step("60s")
        .title_format("{{name}} (node {{node}}) leads")
        .text_format("")
        .tag_keys("")
        .use_value_for_time(False)
    )


def variables(nodes):
    """The choices at the top: where the data is, the cluster, and the nodes where a dashboard shows them apart."""
    loaded = model.VariableRefresh.ON_TIME_RANGE_CHANGED
    yield dashboard.DatasourceVariable("datasource").label("Metrics").type("prometheus")
    yield dashboard.DatasourceVariable("traces").label("Traces").type("tempo")
    yield (
        dashboard.QueryVariable("cluster")
        .label("Cluster")
        .description("Release or project, shard and the start of the cluster ID. Each shard is a cluster of its own.")
        .datasource(METRICS)
        .query(f"query_result({clusters()})")
        .regex('/kvorum_cluster="(?<value>[^"]+)|text="(?<text>[^"]+)/g')
        .refresh(loaded)
        .sort(model.VariableSort.ALPHABETICAL_ASC)
    )
    if nodes:
        yield (
            dashboard.QueryVariable("node")
            .label("Node")
            .datasource(METRICS)
            .query('label_values(kvorum_uptime_seconds{kvorum_cluster="$cluster"}, node)')
            .refresh(loaded)
            .sort(model.VariableSort.NUMERICAL_ASC)
            .multi(True)
            .include_all(True)
            .all_value(".*")
            .current(model.VariableOption(selected=True, text=["All"], value=["$__all"]))
        )


def board(uid, title, description, sections, nodes=True):
    """A dashboard. `sections` holds pairs of a heading, none for the first, and its panels."""
    built = (
        dashboard.Dashboard(f"Kvorum / {title}")
        .uid(uid)
        .description(description)
        .tags([TAG])
        .timezone("browser")
        .time("now-30m", "now")
        .refresh("15s")
        # Grafana ignores an interval that the picker does not offer, and its default list lacks 15s.
        .timepicker(dashboard.TimePicker().refresh_intervals(["5s", "10s", "15s", "30s", "1m", "5m", "15m", "30m", "1h"]))
        .tooltip(model.DashboardCursorSync.CROSSHAIR)
        .annotation(leader_changes())
        .link(
            dashboard.DashboardLink("Kvorum")
            .type(model.DashboardLinkType.DASHBOARDS)
            .tags([TAG])
            .include_vars(True)
            .keep_time(True)
        )
    )
    for variable in variables(nodes):
        built.with_variable(variable)
    number = 0
    for heading, panels in sections:
        if heading:
            number += 1
            built.with_row(dashboard.Row(heading).id(number))
        for panel in panels:
            number += 1
            built.with_panel(panel.id(number))
    return built
