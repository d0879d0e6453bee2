//! The keys and servers that an import refuses, and its advice.

use super::servers::{Servers, counts, reason};
use crate::harness::eventually;
use crate::harness::ports::free_port;
use crate::harness::replies::words;

/// Goal: each part of the source that Kvorum cannot hold is listed, and the rest is copied.
#[test]
fn omissions_are_listed() {
    let Some(mut servers) = Servers::start(&["--databases", "32"], &[("store.max_value_bytes", "1KiB")])
    else {
        return;
    };
    let (long_key, value) = ("k".repeat(65_536), "v".repeat(2_000));
    servers.source.calls(&[
        &format!("MSET fits 1 {long_key} 1  1 value {value}"),
        &format!("RPUSH list a {value}"),
        &format!("RPUSH large {} {value}", words(2_000, |n| format!("{n:040}"))),
        "SETRANGE huge 105000000 x",
        "SELECT 16",
        "SET far 1",
    ]);
    servers.source.ask(&["FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('f', function() end)"]);

    let report = servers.import("--json", 1);
    assert_eq!(counts(&report), [1, 0, 1]);
    for (key, expected) in [
        (long_key.as_str(), "65536 bytes"),
        ("", "0 bytes"),
        ("value", "max_value_bytes"),
        ("list", "max_value_bytes"),
        ("large", "max_value_bytes"),
        ("huge", "105000001 bytes"),
    ] {
        assert!(reason(&report, key).contains(expected), "{}", reason(&report, key));
    }
    assert!(report.contains("databases 0 to 15"), "{report}");
    assert_eq!(servers.target.call("FCALL f 0"), servers.source.call("FCALL f 0"));
    assert_eq!(servers.target.call("KEYS *"), "[fits]");
}

/// Goal: an import into its own source, or one that would follow a part of a cluster, does not start.
#[test]
fn wrong_servers_are_explained() {
    let bus = free_port().port().to_string();
    let Some(servers) = Servers::start(&["--cluster-enabled", "yes", "--cluster-port", &bus], &[]) else {
        return;
    };
    assert!(servers.import("--follow", 2).contains("without --follow"));
    assert!(servers.run(&format!("redis://{}", servers.target_address), 2).contains("the same store"));
    let source = format!("redis://{}", servers.source_address);
    assert!(servers.workspace.run(&format!("import {source} --url {source}"), 2).contains("the same store"));
    assert!(servers.workspace.run(&format!("import {source} --data-dir data"), 2).contains("--url redis://"));
}

/// Goal: with `--shard`, the keys of a cluster node are copied.
#[test]
fn a_shard_is_copied() {
    let bus = free_port().port().to_string();
    let Some(mut servers) = Servers::start(&["--cluster-enabled", "yes", "--cluster-port", &bus], &[]) else {
        return;
    };
    servers.source.call("CLUSTER ADDSLOTSRANGE 0 16383");
    eventually("the cluster serves", || (servers.source.call("SET a 1") == "OK").then_some(()));
    servers.source.call("RPUSH b 1");
    assert_eq!(counts(&servers.import("--shard --json", 0)), [2, 0, 2]);
}

/// Goal: a full target ends the import with advice and keeps its keys, whatever its policy.
#[test]
fn a_full_target_ends_the_import() {
    let Some(mut servers) = Servers::start(
        &["--repl-diskless-sync-delay", "0"],
        &[("store.max_bytes", "1MiB"), ("store.eviction", "lru")],
    ) else {
        return;
    };
    servers.source.call(&format!("MSET {}", words(600, |n| format!("{n} {n:03000}"))));
    servers.source.call("SAVE");
    servers.target.calls(&["SELECT 1", "SET live 1"]);
    let source = format!("redis://{}", servers.source_address);
    for arguments in [&format!("{source}/0 --follow"), "dump.rdb", &source] {
        assert!(servers.run(arguments, 5).contains("raise its limit"));
    }
    assert_eq!(servers.target.info("stats", "evicted_keys"), 0);
    servers.target.check(&[("GET live", "1"), ("SELECT 0", "OK")]);
    let configure = |options: &str| {
        servers.workspace.run(&format!("cluster settings {options} --url {}", servers.node.url()), 0);
    };
    configure("--eviction noeviction");
    assert!(servers.import("", 5).contains("raise its limit"));
    configure("--eviction lru --max-bytes 8MiB");
    assert!(servers.import("", 0).contains("--eviction noeviction"));
    assert_eq!(servers.same("DBSIZE"), "600");
}
