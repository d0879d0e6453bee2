//! Imports from running servers of all shapes, into shards.

use std::net::TcpListener;

use super::contents::{REDIS_7, REDIS_8, Real, VALKEY_9, assert_same, contents, fill, node, succeed};
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::replies::words;
use crate::harness::{eventually, shards};

/// Goal: collections, field TTLs and functions arrive in two shards with a placement rule, and leave them again.
#[test]
fn shards_are_targets_and_sources() {
    let Some(mut real) = Real::start(VALKEY_9, &[]) else { return };
    let (_places, [mut first, _second]) = shards::joined([shards::places(1), shards::places(1)]);
    real.workspace.run(&format!("shard place --prefix large-s together --url {}", first.url()), 0);
    shards::rebalance(&first);
    fill(&mut real.link, true);
    real.link.calls(&["SELECT 5", "SET {a} 1", "SELECT 6", "SET {b} 1", "SELECT 0"]);
    real.workspace
        .run(&format!("import redis://{} --url redis://{}/0", real.address, first.redis_address()), 0);
    let mut ours = Link::to_node(&mut first);
    assert_same(&mut real.link, &mut ours);
    assert_eq!(ours.call("FCALL f 0"), "7");

    let (mut node, _directory) = node();
    real.import(&format!("redis://{}", first.redis_address()), &mut node, 0);
    assert_same(&mut real.link, &mut Link::to_node(&mut node));
    assert_eq!(Link::to_node(&mut node).call("FCALL f 0"), "7");
}

/// Goal: one address of a Redis Cluster is enough.
#[test]
fn a_whole_cluster_is_copied() {
    let buses = [(); 2].map(|()| free_port().port().to_string());
    let start = |bus: &String| Real::start(REDIS_7, &["--cluster-enabled", "yes", "--cluster-port", bus]);
    let [Some(mut first), Some(mut second)] = buses.each_ref().map(start) else { return };
    succeed(&mut second.link, &["CLUSTER ADDSLOTSRANGE 8192 16383"]);
    let meet = format!("CLUSTER MEET 127.0.0.1 {} {}", second.address.port(), buses[1]);
    succeed(&mut first.link, &["CLUSTER ADDSLOTSRANGE 0 8191", &meet]);
    eventually("the cluster serves", || (first.link.call("SET b 1") == "OK").then_some(()));
    eventually("the cluster serves", || (second.link.call("RPUSH a x") == "1").then_some(()));
    let (mut node, _directory) = node();
    let report = first.import(&format!("redis://{}", first.address), &mut node, 0);
    assert!(report.contains("only in the target  0"), "{report}");
    assert_eq!(Vec::from_iter(contents(&mut Link::to_node(&mut node)).into_values()), ["x -1", "1 -1"]);
}

/// Goal: a source without data, without TLS or without replication gets a message that names the cause.
#[test]
fn unfit_sources_are_explained() {
    let Some(mut real) = Real::start(REDIS_8, &[]) else { return };
    let (mut node, _directory) = node();
    succeed(
        &mut real.link,
        &[&format!("MSET {}", words(3, |n| format!("{n} {n}"))), "CONFIG SET requirepass word"],
    );
    let source = format!("redis://word@{}", real.address);
    real.import(&source, &mut node, 0);
    assert!(real.import(&format!("{source} --follow"), &mut node, 5).contains("empty target"));
    Link::to_node(&mut node).call("FLUSHALL");
    succeed(&mut real.link, &["ACL SETUSER default -psync"]);
    assert!(real.import(&format!("{source} --follow"), &mut node, 5).contains("without --follow"));
    succeed(&mut real.link, &[&format!("REPLICAOF 127.0.0.1 {}", free_port().port())]);
    assert!(real.import(&source, &mut node, 5).contains("link to its primary is down"));
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    assert!(
        real.import(&format!("rediss://{}", silent.local_addr().unwrap()), &mut node, 4).contains("no TLS")
    );
}

/// Goal: a replica of a Redis Cluster serves as the source of its shard.
#[test]
fn a_replica_of_a_cluster_is_copied() {
    let buses = [(); 2].map(|()| free_port().port().to_string());
    let start = |bus: &String| Real::start(REDIS_7, &["--cluster-enabled", "yes", "--cluster-port", bus]);
    let [Some(mut primary), Some(mut replica)] = buses.each_ref().map(start) else { return };
    let meet = format!("CLUSTER MEET 127.0.0.1 {} {}", replica.address.port(), buses[1]);
    succeed(&mut primary.link, &["CLUSTER ADDSLOTSRANGE 0 16383", &meet]);
    let replicate = format!("CLUSTER REPLICATE {}", primary.link.call("CLUSTER MYID"));
    eventually("the nodes have met", || (replica.link.call(&replicate) == "OK").then_some(()));
    eventually("the cluster serves", || (primary.link.call("SET a 1") == "OK").then_some(()));
    eventually("the replica has the key", || {
        (replica.link.calls(&["READONLY", "GET a"])[1] == "1").then_some(())
    });
    let (mut node, _directory) = node();
    replica.import(&format!("redis://{} --shard", replica.address), &mut node, 0);
    Link::to_node(&mut node).check(&[("GET a", "1")]);
}

/// Goal: the URLs and files of an old setup work, or get a message that names the cause.
#[test]
fn wrong_urls_and_files_are_explained() {
    let Some(mut real) = Real::start(VALKEY_9, &[]) else { return };
    let (mut node, _directory) = node();
    let source = format!("valkey://{}", real.address);
    assert!(real.import(&format!("{source}/99"), &mut node, 5).contains("out of range"));
    assert!(real.import(&format!("{source}/0?socket_timeout=5"), &mut node, 2).contains("without options"));
    let http = node.url().replace("http", "redis");
    assert!(real.workspace.run(&format!("import {source} --url {http}"), 4).contains("HTTP port"));
    real.workspace.run(&format!("import {source} --url valkey://{}", node.redis_address()), 0);
    real.link.call("SAVE");
    let start = real.workspace.run("config check --set cluster.restore_from=dump.rdb", 78);
    assert!(start.contains("kvorum import") && !start.contains("corrupt"), "{start}");
}
