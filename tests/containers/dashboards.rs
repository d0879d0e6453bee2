//! Dashboards and alerts work with the Prometheus of compose.yaml. tests/deployment/states.py checks what each panel shows.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::cluster::{Cluster, NODES, eventually, printed, root, say};
use crate::image;

/// Grafana's variables. A rate needs four scrapes.
const VARIABLES: [(&str, &str); 3] = [("$__rate_interval", "20s"), ("$__range", "30m"), ("$node", ".*")];

/// The Prometheus of compose.yaml.
struct Prometheus {
    address: String,
}

impl Prometheus {
    fn beside(cluster: &Cluster) -> Prometheus {
        cluster.compose(&["up", "-d", "--wait", "prometheus"]).expect("Prometheus starts");
        let address = cluster.compose(&["port", "prometheus", "9090"]).expect("a port");
        Prometheus { address }
    }

    fn get(&self, path: &str, query: &str) -> Value {
        let agent = ureq::Agent::config_builder().http_status_as_error(false).build().new_agent();
        let call = agent.get(format!("http://{}/api/v1/{path}", self.address)).query("query", query);
        let text = call.call().expect("an answer").body_mut().read_to_string().expect("a text");
        let answer: Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(answer["status"], "success", "{query}: {text}");
        answer["data"].clone()
    }

    /// The values that an expression has now, without those that are no number.
    fn values(&self, expression: &str) -> Vec<f64> {
        let found = self.get("query", expression)["result"].clone();
        let series = found.as_array().expect("a list of series").iter();
        let values = series.filter_map(|series| series["value"][1].as_str()?.parse().ok());
        values.filter(|value: &f64| !value.is_nan()).collect()
    }

    fn reads(&self, expression: &str, expected: f64) {
        eventually(&format!("{expression} = {expected}"), || {
            (self.values(expression) == [expected]).then_some(())
        });
    }
}

/// An expression and where it stands.
struct Asked {
    place: String,
    expression: String,
}

/// The expressions of all dashboards, with the variables filled in.
fn asked_by_dashboards(cluster: &str) -> Vec<Asked> {
    let files = std::fs::read_dir(root().join("helm/kvorum/files/dashboards")).expect("dashboards");
    files.flat_map(|file| asked_by(&file.expect("a file").path(), cluster)).collect()
}

fn asked_by(file: &Path, cluster: &str) -> Vec<Asked> {
    let text = std::fs::read_to_string(file).expect("a dashboard");
    let board: Value = serde_json::from_str(&text).expect("JSON");
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let mut asked = Vec::new();
    let mut note = |place: &Value, expression: &Value| {
        let fill = |text: String, (name, value): &(&str, &str)| text.replace(name, value);
        let expression = expression.as_str().expect("an expression").replace("$cluster", cluster);
        let place = format!("{}, {}", board["title"], place);
        asked.push(Asked { place, expression: VARIABLES.iter().fold(expression, fill) });
    };
    for panel in list(&board["panels"]) {
        list(&panel["targets"]).iter().for_each(|target| note(&panel["title"], &target["expr"]));
    }
    for annotation in list(&board["annotations"]["list"]) {
        note(&annotation["name"], &annotation["expr"]);
    }
    asked
}

/// Sends a request until it has one of these answers: a change of the leader may refuse some, which do not count as `ok`.
fn ask_until(cluster: &Cluster, (node, method, path): (&str, &str, &str), answers: [u16; 2]) {
    eventually(path, || {
        let (status, _) = cluster.send(node, method, path, "value").ok()?;
        answers.contains(&status).then_some(())
    });
}

/// Goal: the panels count exactly the requests that clients sent through a follower.
fn assert_counts_are_true(cluster: &Cluster, prometheus: &Prometheus) {
    let follower = NODES.into_iter().find(|node| *node != cluster.leader()).expect("a follower");
    for n in 0..300 {
        ask_until(cluster, (follower, "PUT", &format!("/v1/kv/counted-{n}")), [200, 201]);
    }
    for n in 200..350 {
        ask_until(cluster, (follower, "GET", &format!("/v1/kv/counted-{n}")), [200, 404]);
    }
    prometheus.reads("max(kvorum_keys)", 300.0);
    prometheus.reads("min(kvorum_keys)", 300.0);
    prometheus.reads(r#"sum(kvorum_commands_total{command="set", outcome="ok"})"#, 300.0);
    prometheus.reads(r#"sum(kvorum_commands_total{command="get", outcome="ok"})"#, 150.0);
    prometheus.reads("sum(kvorum_hits_total)", 100.0);
    prometheus.reads("sum(kvorum_misses_total)", 50.0);
    prometheus.reads("count(kvorum_uptime_seconds)", 3.0);
    prometheus.reads("kvorum_cluster:kvorum_raft_failures_tolerated:min", 1.0);
}

/// Goal: Prometheus finds nothing to criticise in the names, the types and the descriptions of the metrics.
fn assert_metrics_are_clean(cluster: &Cluster) {
    let (status, text) = cluster.send(NODES[0], "GET", "/metrics", "").expect("an answer");
    assert_eq!(status, 200, "{text}");
    let file = std::env::temp_dir().join(format!("{}.metrics", cluster.project));
    std::fs::write(&file, text).expect("a file for the metrics");
    let input = std::fs::File::open(&file).expect("the same file");
    let mut check = cluster.command(&["exec", "-T", "prometheus", "/bin/promtool", "check", "metrics"]);
    let verdict = printed(check.stdin(input));
    std::fs::remove_file(&file).expect("the file is there");
    assert_eq!(verdict, Ok(String::new()));
}

/// Goal: Prometheus has the figures that the test knows, and evaluates every panel, mark and rule.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn prometheus_has_true_figures() {
    let image = image();
    let cluster = Cluster::up(&image, "dashboards");
    let prometheus = Prometheus::beside(&cluster);
    assert_counts_are_true(&cluster, &prometheus);
    assert_metrics_are_clean(&cluster);

    let series = prometheus.get("query", "kvorum_uptime_seconds")["result"].clone();
    let id = series[0]["metric"]["kvorum_cluster"].as_str().expect("the id of the cluster").to_owned();
    let panels = asked_by_dashboards(&id);
    assert!(panels.len() > 50, "the dashboards are read");
    for asked in panels {
        // It fails if Prometheus rejects the expression.
        prometheus.get("query", &asked.expression);
    }
    assert_rules_work(&prometheus);
}

/// Goal: after `down` and `up` at other addresses the panel "Roles" shows each node once and by its name, and the last node
/// still knows the number of voters.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn panels_stay_true_after_a_restart_at_other_addresses() {
    let cluster = Cluster::up(&image(), "addresses");
    Prometheus::beside(&cluster).reads("count(kvorum_node_info)", 3.0);
    cluster.compose(&["stop", "prometheus"]).expect("it stops before it misses the nodes");
    cluster.compose(&["--profile", "*", "down"]).expect("everything stops");
    // Prometheus starts first, and takes the address of a node.
    let prometheus = Prometheus::beside(&cluster);
    let restart = prometheus.values("vector(time())")[0];
    cluster.compose(&["up", "-d", "--wait"]).expect("the nodes start");
    prometheus.reads(&format!("count(timestamp(kvorum_node_info) > {restart})"), 3.0);
    assert_eq!(prometheus.values("count(kvorum_node_info)"), [3.0]);

    let info = prometheus.get("query", "kvorum_node_info");
    let panels = asked_by_dashboards(info["result"][0]["metric"]["kvorum_cluster"].as_str().expect("an id"));
    let roles = &panels.iter().find(|asked| asked.place.contains("Roles")).expect("the panel").expression;
    let rows = prometheus.get("query", roles)["result"].as_array().cloned().expect("a list of series");
    let mut names: Vec<_> = rows.iter().map(|row| row["metric"]["name"].as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, NODES.map(Some));

    let leader = cluster.leader();
    let follower = NODES.into_iter().find(|node| *node != leader).expect("a follower");
    cluster.compose(&["kill", leader, follower]).expect("two nodes are killed");
    // Two nodes are down, and the last has no leader.
    prometheus.reads(&format!("count(({roles}) == -1)"), 2.0);
    prometheus.reads(&format!("max({roles})"), 0.0);
    prometheus.reads("kvorum_raft_voters", 3.0);
}

/// Goal: the loss of one node and of all raises their alerts, and the critical one ends with the outage.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn alerts_notice_an_outage() {
    let cluster = Cluster::up(&image(), "outage");
    let prometheus = Prometheus::beside(&cluster);
    let alerts = |matchers: &str| format!("count(ALERTS{{{matchers}}}) or vector(0)");
    let critical = alerts(r#"severity="critical""#);
    prometheus.reads(&format!(r#"count(kvorum_deployment_info{{deployment="{}"}})"#, cluster.project), 3.0);
    prometheus.reads(&critical, 0.0);
    cluster.compose(&["kill", NODES[2]]).expect("a node is killed");
    prometheus.reads(&alerts(r#"alertname=~"KvorumMemberDown|KvorumNoFailureTolerated""#), 2.0);

    cluster.compose(&["kill", NODES[0], NODES[1]]).expect("the others are killed");
    let down = r#"ALERTS_FOR_STATE{alertname="KvorumClusterDown"}"#;
    for pending_s in [0, 60, 120] {
        prometheus.reads(&format!("count(time() - {down} > {pending_s})"), 1.0);
    }
    prometheus.reads(&alerts(r#"alertname="KvorumClusterDown", alertstate="firing""#), 1.0);
    cluster.compose(&["up", "-d", "--wait"]).expect("the nodes start");
    prometheus.reads(&critical, 0.0);
}

/// Goal: metrics that nodes send to Prometheus have the names of those that it scrapes. So dashboards and rules work with both.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn metrics_have_the_same_names_when_they_are_sent() {
    let image = image();
    let cluster = Cluster::with(&image, "otlp", &["tests/containers/otlp.yaml"]);
    let help =
        cluster.compose(&["run", "--rm", "--no-deps", "-T", "prometheus", "--help"]).expect("it has a help");
    if !help.contains("web.enable-otlp-receiver") {
        // Debian's build, which stands in where images cannot be pulled. `tests/clients/run telemetry` has another receiver.
        say("SKIPPED: metrics_have_the_same_names_when_they_are_sent: this Prometheus takes no OTLP\n");
        return;
    }
    let prometheus = Prometheus::beside(&cluster);
    cluster.put(NODES[0], "k", "v");
    let names = |job: &str| {
        let found = prometheus.get("query", &format!(r#"group by (__name__) ({{job=~"{job}"}})"#));
        let series = found["result"].as_array().cloned().unwrap_or_default();
        let names = series.iter().filter_map(|series| series["metric"]["__name__"].as_str());
        // Prometheus adds some of its own in both cases.
        let own = names.filter(|name| name.starts_with("kvorum_") || name.starts_with("process_"));
        own.map(str::to_owned).collect::<BTreeSet<_>>()
    };
    let (scraped, sent) = ("kvorum", ".+/kvorum");
    eventually("both have arrived", || {
        let (scraped, sent) = (names(scraped), names(sent));
        (scraped.len() > 50 && sent.len() >= scraped.len()).then_some(())
    });
    assert_eq!(names(scraped), names(sent));
}

/// Every rule can be evaluated.
fn assert_rules_work(prometheus: &Prometheus) {
    let groups = prometheus.get("rules", "")["groups"].clone();
    let groups = groups.as_array().expect("a list of groups");
    let rules: Vec<&Value> = groups.iter().filter_map(|group| group["rules"].as_array()).flatten().collect();
    assert!(rules.len() > 15, "the rules are loaded");
    for rule in rules {
        assert_ne!(rule["health"], "err", "{rule}");
        prometheus.get("query", rule["query"].as_str().expect("an expression"));
    }
}
