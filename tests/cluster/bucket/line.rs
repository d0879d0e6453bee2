//! The schedule, and the clusters that may continue a line of backups.

use std::path::Path;

use serde_json::{Value, json};

use super::rig::{Bucket, LAST_SUCCESS, REJECTED, await_backup, cluster_page, gauge, scheduled, write};
use crate::harness::cluster::{cluster, keys, leader_of, one_history};
use crate::harness::link::Link;
use crate::harness::shards::{accepted, add, fill, post, rebalance};
use crate::harness::{Node, eventually, wait_for_value};

fn url_of(directory: &Path) -> String {
    format!("file://{}", directory.display())
}

fn owner(directory: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(directory.join("owner.json")).unwrap()).unwrap()
}

fn await_rejection(node: &Node) {
    wait_for_value("the rejection", Some(1.0), || gauge(node, REJECTED));
    assert_eq!(gauge(node, LAST_SUCCESS), None);
}

/// Goal: with one configuration, a cluster starts empty, uploads only changes, and returns after the loss of all disks.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_lost_cluster_returns_and_continues_its_line() {
    let Some(bucket) = Bucket::new() else { return };
    let configured = |url: &str| scheduled(3, url).with("cluster.restore_from", url);
    let places = configured(&bucket.url);
    let mut nodes = bucket.start(&places);
    assert!(nodes.iter_mut().any(|node| node.said().contains("the cluster starts empty")));
    let mut link = Link::to_node(&mut nodes[1]);
    for change in ["RPUSH jobs a b", "CONFIG SET maxmemory 100mb", "CONFIG SET notify-keyspace-events KEA"] {
        await_backup(&nodes[0]);
        let before = bucket.names();
        link.call(change);
        await_backup(&nodes[0]);
        assert!(bucket.names().last() > before.last(), "{change}");
    }
    let saved = bucket.names();
    link.check(&[("LLEN jobs", "2")]);
    nodes.remove(leader_of(&nodes)).kill();
    nodes.iter().for_each(await_backup);
    assert_eq!(bucket.names(), saved, "nothing has changed");
    drop(nodes);

    let places =
        configured(&format!("{}/", bucket.url)).with("backup.keep", "1").with("backup.keep_days", "0");
    let mut nodes = bucket.start(&places);
    Link::to_node(&mut nodes[2]).check(&[("LPOP jobs", "a")]);
    await_backup(&nodes[1]);
    eventually("the old backups go", || {
        bucket.names().iter().all(|name| !saved.contains(name)).then_some(())
    });
    one_history(&nodes);
}

/// Goal: a restart neither takes a backup early nor restores one, and a joining node needs no bucket.
#[test]
fn a_restart_keeps_the_schedule_and_the_data() {
    let directory = tempfile::tempdir().unwrap();
    let url = url_of(directory.path());
    let places = scheduled(3, &url).with("backup.interval_s", "3600").with("cluster.restore_from", &url);
    let nodes = places.start_all();
    let saved = eventually("the first backup", || gauge(&nodes[leader_of(&nodes)], LAST_SUCCESS));
    write(&nodes[0], "late", b"v");
    drop(nodes);
    let mut nodes = places.start_all();
    for node in &nodes {
        assert_eq!(eventually("the age", || gauge(node, LAST_SUCCESS)), saved);
    }
    nodes.pop().unwrap().kill();
    std::fs::remove_dir_all(places.path(2)).unwrap();
    let joined =
        places.try_begin(2, &[("cluster.restore_from", &format!("{url}/missing"))]).join().unwrap().unwrap();
    eventually("it has the key", || (joined.get("/v1/kv/late").status == 200).then_some(()));
    assert_eq!(owner(directory.path())["saved"]["current_at_ms"].as_f64().unwrap() / 1e3, saved);
}

/// Goal: of two clusters that start together, one gets the prefix, and keeps it even without `owner.json`.
#[test]
fn an_unrelated_cluster_is_rejected() {
    let Some(bucket) = Bucket::new() else { return };
    let places = [scheduled(1, &bucket.url), scheduled(1, &format!("{}/", bucket.url))];
    let starting = places.each_ref().map(|places| places.try_begin_with(0, &bucket.variables));
    let mut nodes = Vec::from(starting.map(|node| node.join().unwrap().unwrap()));
    let winner = nodes
        .remove(eventually("a backup", || nodes.iter().position(|node| gauge(node, LAST_SUCCESS).is_some())));
    await_rejection(&nodes[0]);
    assert!(cluster_page(&nodes[0]).contains(cluster(&winner)["cluster"].as_str().unwrap()));
    await_backup(&winner);
    winner.terminate();
    let saved = bucket.names();
    eventually("the backups speak for the line", || {
        bucket.send("DELETE", "owner.json", b"");
        cluster_page(&nodes[0]).contains("has the backups of an unrelated cluster").then_some(())
    });
    assert_eq!(bucket.names(), saved);
}

/// Goal: a drill stays out after the live cluster has died, and so does that cluster once it is replaced.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_drill_never_takes_the_line_over() {
    let directory = tempfile::tempdir().unwrap();
    let url = url_of(directory.path());
    let [first, second, third] = [(); 3].map(|()| scheduled(1, &url).with("cluster.restore_from", &url));
    let live = first.start(0);
    write(&live, "live", b"v");
    await_backup(&live);
    let mut drill = second.start(0);
    drill.wait_for("this cluster gets no backups: change backup.url");
    write(&drill, "drill", b"v");
    assert_eq!(owner(directory.path())["cluster"], cluster(&live)["cluster"]);
    live.kill();
    assert!(drill.client(&["compact"]).status.success());
    drill.kill();
    let drill = second.start(0);
    await_rejection(&drill);

    let restored = third.start(0);
    await_backup(&restored);
    assert_eq!(Vec::from_iter(keys(&restored)), ["live"]);
    let id = cluster(&restored)["cluster"].clone();
    restored.kill();
    await_rejection(&first.start(0));
    assert_eq!(owner(directory.path())["cluster"], id);
    std::fs::remove_file(directory.path().join("owner.json")).unwrap();
    await_backup(&drill);
}

/// Goal: a write to any shard causes one file for all, and each shard restores its part from the same URL.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn each_shard_restores_its_part() {
    let directory = tempfile::tempdir().unwrap();
    let url = url_of(directory.path());
    let shard = |id| scheduled(1, &url).with("cluster.restore_from", &url).with("cluster.restore_shard", id);
    let places = ["0", "1"].map(shard);
    let mut first = places[0].start(0);
    await_backup(&first);
    let second = places[1].start(0);
    add(&first, &places[1]);
    rebalance(&first);
    let mut link = Link::to_node(&mut first);
    fill(&mut link, 100, 10);
    for key in ["{b}", "{a}"] {
        link.check(&[(&format!("SET {key} v"), "OK")]);
        await_backup(&first);
    }
    wait_for_value("shard 1 leaves the prefix alone", None, || gauge(&second, REJECTED));
    drop((first, second));

    let places = ["0", "1"].map(shard);
    let mut nodes = places.each_ref().map(|places| places.start(0));
    for (id, places) in places.iter().enumerate() {
        accepted(&post(
            &nodes[0],
            "/v1/shards",
            &json!({ "address": places.peers[0].to_string(), "force": id == 0 }),
        ));
    }
    Link::to_node(&mut nodes[0]).check(&[("DBSIZE", "102"), ("GET {a}", "v")]);
    await_backup(&nodes[0]);
}
