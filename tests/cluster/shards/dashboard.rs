//! Memory analysis, search and stats cover all shards.

use serde_json::{Value, json};

use super::rig::{accepted, add, column, fill, joined, pair, places, post, rebalance, shards};
use crate::harness::cluster::{leader_of, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// A page without line breaks and indentation.
fn page(node: &Node, path: &str) -> String {
    let page = node.send("GET", path, &[("Accept", "text/html")], b"");
    String::from_utf8_lossy(&page.body).lines().map(str::trim).collect()
}

/// Waits until a page has all these parts. A busy shard may miss one request for its stats.
fn shows(node: &Node, path: &str, parts: &[&str]) {
    let what = format!("{path} shows {parts:?}");
    eventually(&what, || Some(page(node, path)).filter(|page| parts.iter().all(|part| page.contains(part))));
}

/// The tile with the number of keys.
fn keys_tile(keys: u64) -> String {
    format!("<h2>Keys</h2><b class=\"figure\">{keys}</b>")
}

/// Goal: the steps of an analysis cover each key of each shard once, whichever nodes take them, through a change of leader.
#[test]
fn an_analysis_covers_all_shards() {
    let places = [places(3), places(1)];
    let mut nodes = places[0].start_all();
    settled(&nodes[0], 3, 3);
    nodes.push(places[1].start(0));
    add(&nodes[0], &places[1]);
    rebalance(&nodes[0]);
    fill(&mut Link::to_node(&mut nodes[3]), 800, 10);
    let (mut cursor, mut steps) = (json!("0"), Vec::<Value>::new());
    while let Some(from) = cursor.as_str() {
        if steps.len() == 2 {
            let leader = || &nodes[leader_of(&nodes[..3])];
            eventually("a transfer", || {
                (post(leader(), "/v1/cluster/transfer", &json!({})).status == 200).then_some(())
            });
        }
        let step = accepted(&nodes[steps.len() % 4].get(&format!("/v1/analysis?limit=100&cursor={from}")));
        cursor = step["cursor"].clone();
        steps.push(step);
    }
    let all = |field: &str| steps.iter().filter_map(|step| step[field].as_u64()).collect::<Vec<_>>();
    let bytes: usize = (0..800).map(|n| format!("key:{n}").len() + 10 + 64).sum();
    assert_eq!([all("keys").iter().sum::<u64>(), all("bytes").iter().sum()], [800, bytes as u64]);
    let percents = all("progress_percent");
    assert!(percents.is_sorted_by(|a, b| a <= b) && percents.ends_with(&[100]), "{percents:?}");
    assert!(
        percents.iter().zip(1..).all(|(percent, step)| percent.abs_diff(step * 100 / 8) <= 13),
        "{percents:?}"
    );
    shows(&nodes[3], "/keys?prefix=*:?7&type=string", &["9 keys ·"]);
}

/// Goal: the Stats page has the totals of all shards and each shard alone. It and the header name a shard that is down.
#[test]
fn stats_cover_all_shards() {
    let (_places, [first, mut second]) = pair();
    let mut link = Link::to_node(&mut second);
    fill(&mut link, 800, 1);
    link.check(&[("EXPIRE key:1 1000", "1"), ("SET {a} v EX 1000", "OK"), ("SET {b} v EX 1000", "OK")]);
    let keys = column(&shards(&first), "keys");
    for (own, node) in [&first, &second].into_iter().enumerate() {
        let header = format!("Shard {own}: Single node, no replicas</b>");
        shows(node, "/stats", &[&keys_tile(802), "3 with a TTL", "totals of all shards", &header]);
        shows(node, "/stats?shard=0", &[&keys_tile(keys[0]), "only shard 0"]);
        shows(node, "/stats?shard=1&node=1", &[&keys_tile(keys[1]), "only shard 1"]);
        shows(node, "/stats?node=1", &[&keys_tile(keys[own])]);
    }
    shows(&first, "/stats?shard=7", &["There is no shard 7"]);
    second.kill();
    shows(&first, "/stats", &[&keys_tile(keys[0]), "Shard 1 does not respond", "shard 1 is down"]);
    let problem = first.get("/v1/analysis").problem(503, "unavailable");
    assert!(problem["detail"].to_string().contains("shard 1"), "{problem}");
}

/// Goal: the pages of the audit trail have each entry of both shards once. The slow log covers both, too.
#[test]
fn logs_cover_all_shards() {
    let (_places, mut nodes) = joined([1, 1].map(|nodes| places(nodes).with("history.slow_ms", "1")));
    rebalance(&nodes[0]);
    for n in 0..120 {
        assert_ne!(
            post(&nodes[n % 2], &format!("/v1/cluster/members/{}/promote", 1_000 + n), &json!({})).status,
            200
        );
    }
    eventually("each entry once", || {
        let mut pages = vec![page(&nodes[1], "/audit")];
        while let Some((_, rest)) = pages.last()?.split_once("href=\"/audit?before=") {
            let path = format!("/audit?before={}", rest.split('"').next()?);
            pages.push(page(&nodes[pages.len() % 2], &path));
        }
        let all = pages.concat();
        let rows = Vec::from_iter(all.split("<tr>").filter(|row| row.contains(">member-promote<")));
        let is_listed = |n| {
            rows.iter().any(|row| {
                row.contains(&format!(">{}<", 1_000 + n)) && row.contains(&format!("(shard {})", n % 2))
            })
        };
        (pages.len() == 3 && rows.len() == 120 && (0..120).all(is_listed)).then_some(())
    });
    // This entry is on the other shard, and older than a page.
    assert_eq!(page(&nodes[1], "/audit?filter=1000").matches(">member-promote<").count(), 1);
    for (n, node) in nodes.iter_mut().enumerate() {
        let mut link = Link::to_node(node);
        assert_eq!(
            link.ask(&["EVAL", "for n = 1, 5000000 do end return 1", "1", &format!("slow{n}")]),
            b":1\r\n"
        );
    }
    shows(&nodes[0], "/slow", &[">slow0<", ">slow1<"]);
    let [first, second] = nodes;
    second.kill();
    for path in ["/audit", "/slow"] {
        shows(&first, path, &["No response from shard 1"]);
    }
}
