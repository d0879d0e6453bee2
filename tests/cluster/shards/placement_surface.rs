//! An operator sets placement rules over HTTP and with `kvorum shard place`, and finds them on the Cluster page.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};

use super::rig::{HIGH, LOW, accepted, add, pair, places, post, rebalance, shards};
use crate::harness::link::Link;
use crate::harness::{Node, eventually, program};

const PLACE: &str = "/v1/shards/place";

/// Sets a rule once the shards have leaders, and returns all rules.
fn place(node: &Node, rule: &Value) -> Value {
    let placed =
        eventually("a leader", || Some(post(node, PLACE, rule)).filter(|placed| placed.status != 503));
    accepted(&placed)["rules"].clone()
}

/// Standard output and standard error of a `shard` command that must exit with `code`.
#[track_caller]
fn run(node: &Node, arguments: &[&str], code: i32) -> (String, String) {
    let Output { status, stdout, stderr } = node.client(&[&["shard"], arguments].concat());
    let [stdout, stderr] = [stdout, stderr].map(|bytes| String::from_utf8(bytes).expect("text"));
    assert_eq!(status.code(), Some(code), "{arguments:?}\n{stdout}\n{stderr}");
    (stdout, stderr)
}

/// Goal: rules are set, listed and removed, a prefix may be any bytes, and an invalid request changes nothing.
#[test]
fn rules_over_http() {
    let places = places(1);
    let node = places.start(0);
    let rules = json!([
        { "mode": "split", "database": 0, "prefix": "bull:" },
        { "mode": "together", "prefix": "bull:" },
        { "mode": "together", "prefix_base64": "/wA=" },
        { "mode": "spread", "database": 2 },
        { "mode": "together" },
    ]);
    place(&node, &json!({ "mode": "split", "dry_run": true }));
    assert_eq!(shards(&node)["rules"], json!([]));
    for at in [4, 1, 3, 0] {
        place(&node, &rules[at]);
    }
    assert_eq!(place(&node, &rules[2]), rules);
    for (request, reason) in [
        (json!({ "prefix": "a" }), "`mode`"),
        (json!({ "mode": "apart" }), "together, split, spread, none"),
        (json!({ "mode": "split", "database": 16 }), "0 to 15"),
        (json!({ "mode": "split", "db": 1 }), "`db`"),
        (json!({ "mode": "split", "prefix": 1 }), "must be a string"),
        (json!({ "mode": "split", "prefix": "a", "prefix_base64": "YQ==" }), "at most one"),
        (json!({ "mode": "split", "prefix": "é".repeat(129) }), "256"),
    ] {
        let problem = post(&node, PLACE, &request).problem(400, "invalid-argument");
        assert!(problem["detail"].to_string().contains(reason), "{request}: {problem}");
    }
    assert_eq!(shards(&node)["rules"], rules);
    let left = place(&node, &json!({ "mode": "none", "prefix_base64": "YnVsbDo=" }));
    assert_eq!(left, json!([rules[0], rules[2], rules[3], rules[4]]));
}

/// Goal: the command changes rules on any shard and reports a rejection. The piped tables of `shard list` have no rules.
#[test]
fn rules_on_the_command_line() {
    let (_places, [first, mut second]) = pair();
    let (tables, _) = run(&first, &["list"], 0);
    let said = |arguments: &[&str]| run(&second, &[&["place", "--wait", "30s"], arguments].concat(), 0).0;
    assert_eq!(said(&["together", "--dry-run"]), "the rule for all keys can be set to together\n");
    assert_eq!(said(&["--database", "2", "split"]), "the rule for database 2 is split\n");
    assert_eq!(
        said(&["--prefix", "base64:/w==", "together"]),
        "the rule for the prefix 'base64:/w==' is together\n"
    );
    let rules = json!([{ "mode": "together", "prefix_base64": "/w==" }, { "mode": "split", "database": 2 }]);
    let again: Value = serde_json::from_str(&said(&["--database", "2", "split", "--json"])).expect("JSON");
    assert_eq!(again, json!({ "rules": rules }));
    let (stdout, stderr) = run(&first, &["list"], 0);
    assert_eq!(stdout, tables);
    assert!(stderr.ends_with("is together\nkvorum: the rule for database 2 is split\n"), "{stderr}");
    assert_eq!(said(&["--database", "2", "none"]), "no rule is left for database 2\n");

    Link::to_node(&mut second).check(&[("SET {a}k v", "OK")]);
    assert!(run(&first, &["place", "together"], 5).1.contains("(1 of them)"));
    assert!(run(&first, &["place", "--prefix", "", "together"], 2).1.contains("omit it"));
    assert!(run(&first, &["place", "--database", "16", "together"], 2).1.contains("0 to 15"));
    assert!(run(&first, &["place", "--prefix", "rq:*", "split", "--dry-run"], 0).1.contains("not a pattern"));
    assert_eq!(shards(&first)["rules"], json!([rules[0]]));
}

/// Goal: a shell runs the suggested commands as they are printed, and the requests then pass on two shards.
#[test]
fn suggested_rules_can_be_pasted() {
    let places = [places(1), places(1)];
    let mut nodes = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut nodes[0]);
    let requests = ["-it's$HOME;:", "jobs:"].map(|prefix| format!("MSET {prefix}{LOW} 1 {prefix}{HIGH} 2"));
    assert_eq!(link.calls(&requests), ["OK", "OK"]);
    let address = places[1].peers[0].to_string();
    let check = || run(&nodes[0], &["add", &address, "--dry-run", "--wait", "30s"], 0);
    let (stdout, stderr) = check();
    assert_eq!(stdout, format!("{address} can be added as shard 1\n"));
    assert!(stderr.contains("would have failed: 2\n"), "{stderr}");
    let admission = accepted(&post(&nodes[0], "/v1/shards", &json!({ "address": address, "dry_run": true })));

    let commands: Vec<_> = stderr.lines().filter(|line| line.starts_with("  kvorum shard place")).collect();
    assert!(commands.len() == 2 && stderr.contains(r#"--prefix="-it's"'$HOME;:'"#), "{stderr}");
    let directory = Path::new(program(&[]).get_program()).parent().expect("a directory").to_owned();
    let mut shell = Command::new("/bin/sh");
    let pasted = shell.env_clear().env("PATH", directory).args(["-ec", &commands.join("\n")]).output();
    assert!(pasted.as_ref().is_ok_and(|output| output.status.success()), "{pasted:?}");
    let (set, suggested) = (shards(&nodes[0])["rules"].clone(), &admission["suggested_rules"]);
    let is_set = |rule| set.as_array().is_some_and(|set| set.contains(rule));
    assert!(is_set(&suggested[0]) && is_set(&suggested[1]), "{set} {suggested}");
    assert!(check().1.ends_with("would have failed: 0\n"));

    add(&nodes[0], &places[1]);
    rebalance(&nodes[0]);
    assert_eq!(link.calls(&requests), ["OK", "OK"]);
}

/// Goal: the page shows the rules before there is a second shard, and a prefix stays text.
#[test]
fn the_cluster_page_shows_the_rules() {
    let places = places(1);
    let node = places.start(0);
    let page = || {
        let page = node.send("GET", "/cluster", &[("Accept", "text/html")], b"");
        String::from_utf8(page.body).expect("text")
    };
    place(&node, &json!({ "mode": "none" }));
    assert!(!page().contains("<h2>Placement rules"));
    place(&node, &json!({ "mode": "split", "database": 2 }));
    place(&node, &json!({ "mode": "together", "prefix": "<img src=x>" }));
    place(&node, &json!({ "mode": "together", "prefix_base64": "/wo=" }));
    let page = page();
    let parts = ["<h2>Placement rules", "img src=x", r"<code>\xff\n</code>", "All keys", "<b>split</b>"];
    let positions = parts.map(|part| page.find(part).unwrap_or_else(|| panic!("no {part} in {page}")));
    assert!(positions.is_sorted() && !page.contains("<img src=x>"), "{page}");
}
