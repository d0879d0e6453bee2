//! The files of Redis, power cuts, and the way from one server to three.

use std::fs;

use serde_json::Value;

use super::server::Server;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::reply::encode;
use crate::harness::require::skip;
use crate::harness::{Node, program, wait_for_value};

pub(super) fn write_commands(server: &Server, lines: &[impl AsRef<str>]) {
    let mut bytes = Vec::new();
    lines.iter().for_each(|line| encode(&line.as_ref().split(' ').collect::<Vec<_>>(), &mut bytes));
    fs::write(server.path("appendonly.aof"), bytes).unwrap();
}

/// Goal: the files that Redis would load are there at the first PONG. A restart does not load them again.
#[test]
fn old_files_are_loaded_once() {
    let Some(real) = Redis::find("8") else { return skip("no Redis 8") };
    for (flag, late) in [("--appendonly no", "0"), ("--appendonly yes", "1")] {
        let mut server = Server::new();
        let redis =
            Redis::start_with(&real, &server.path(""), &["--appendonly", "yes", "--appendfsync", "always"]);
        let mut link = redis.connect();
        link.load_library("lib", "redis.register_function('f', function() return 7 end)");
        link.eval("for n = 1, 3000 do redis.call('RPUSH', 'jobs', string.rep('x', 200) .. n) end", "0");
        link.pipeline(&[
            "HSET h a 1 b 2",
            "HEXPIRE h 900 FIELDS 1 a",
            "ZADD z 1.5 m",
            "XADD s 1-1 a b",
            "XGROUP CREATE s g 0",
            "XREADGROUP GROUP g c STREAMS s >",
            "SELECT 3",
            "SET k v EX 900",
            "SAVE",
            "SET late 1",
        ]);
        let reads = [
            "SELECT 0",
            "DBSIZE",
            "LRANGE jobs 0 -1",
            "HPEXPIRETIME h FIELDS 2 a b",
            "ZSCORE z m",
            "XPENDING s g",
            "FCALL f 0",
            "SELECT 3",
            "PEXPIRETIME k",
        ];
        let expected = link.pipeline(&reads);
        drop(redis);
        let before = fs::read(server.path("dump.rdb")).unwrap();
        let mut link = server.start(&[flag]);
        assert_eq!(link.pipeline(&reads), expected);
        assert!(link.info("everything", "undo_oldest_time") > 0, "the first state dates from its load");
        link.check(&[("EXISTS late", late), ("FLUSHALL", "OK")]);
        assert_eq!(fs::read(server.path("dump.rdb")).unwrap(), before);
        server.start(&[flag]).check(&[("DBSIZE", "0")]);
    }
}

/// Goal: no start serves a part of the keys, after a failure or after a kill in any step.
#[test]
fn a_load_is_whole_or_repeated() {
    let mut server = Server::new();
    write_commands(&server, &["SET good 1", "JSON.SET profile $ 1"]);
    (0..2).for_each(|_| server.exits(&[], 74, "profile"));
    fs::write(server.path("dump.rdb"), "REDIS0011").unwrap();
    server.exits(&[], 74, "dump.rdb");
    write_commands(&server, &(0..3_000).map(|n| format!("SET {n} v")).collect::<Vec<_>>());
    for step in ["lock", "seed.tmp", "join.json", "snapshots", "wal", "node.json"] {
        server.kill();
        fs::remove_dir_all(server.path("kvorum")).unwrap();
        server.spawn(&["--appendonly yes"]);
        server.wait_until(|server| {
            [step, "node.json"].iter().any(|name| server.path("kvorum").join(name).exists())
        });
        server.start(&["--appendonly yes"]).check(&[("DBSIZE", "3000")]);
        assert!(!server.path("kvorum/seed.tmp").exists());
    }
}

/// Goal: the start names the keys that it cannot hold, and on request loads the others. No part of such a key stays.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn unsupported_keys_can_be_skipped() {
    let Some(real) = Redis::find("8") else { return skip("no Redis 8") };
    for flag in ["--appendonly no", "--appendonly yes"] {
        let mut server = Server::new();
        server.with_real(&real, flag, |link| {
            link.pipeline(&["SET good 1", "SET  empty", &format!("SET {} long", "k".repeat(65_536))]);
            link.eval("for _, n in ipairs{2e5, 2e5, 2e5, 105e6, 1} do redis.call('RPUSH', 'list', string.rep('x', n)) end", "0");
        });
        server.exits(&[flag], 74, "KVORUM_SKIP_UNSUPPORTED_KEYS=yes");
        server.set("KVORUM_SKIP_UNSUPPORTED_KEYS", "yes");
        server.start(&[flag]).check(&[("KEYS *", "[good]")]);
        server.assert_logged("count=3");
    }
}

/// Goal: plain `kvorum` names the files of Redis, and their import finds the node's port from an HTTP URL.
#[test]
fn a_plain_node_points_to_the_import() {
    let server = Server::new();
    write_commands(&server, &["SET k v"]);
    let mut node = Node::start_with(&server.path(""), &[("resp.listen", "127.0.0.1:0")]);
    assert!(node.said().contains("kvorum import"));
    let address = Value::from(node.redis_address().to_string());
    wait_for_value("the address", address, || node.get("/v1/cluster").json()["redis_address"].clone());
    assert!(node.client(&["import", server.path("appendonly.aof").to_str().unwrap()]).status.success());
    Link::to_node(&mut node).check(&[("GET k", "v")]);
}

pub(super) fn cut_power(server: &mut Server) {
    server.kill();
    let path = server.path("kvorum/running.json");
    let mut mark: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    mark["boot_id"] = "an earlier boot".into();
    fs::write(path, mark.to_string()).unwrap();
}

/// Goal: only a server that cannot have peers starts with a log that may have lost its end.
#[test]
fn only_a_single_server_starts_after_a_power_cut() {
    let mut server = Server::new();
    server.start(&[]).check(&[("SET k v", "OK")]);
    cut_power(&mut server);
    server.start(&[]).check(&[("GET k", "v")]);
    server.set("KVORUM_PEER__LISTEN", free_port());
    server.set("KVORUM_WAL__DURABILITY", "interval");
    server.start(&[]);
    cut_power(&mut server);
    server.exits(&[], 79, "");
}

/// Goal: three members keep the keys of Redis or of a single server, also without the first member.
#[test]
fn one_server_becomes_three() {
    for has_run_alone in [false, true] {
        let flags = ["--requirepass a", "--maxmemory 64mb"];
        let mut servers = [(); 3].map(|()| Server::new());
        write_commands(&servers[0], &["RPUSH jobs a b"]);
        if has_run_alone {
            servers[0].start(&flags).check(&[("AUTH a", "OK"), ("RPUSH jobs c", "3")]);
            cut_power(&mut servers[0]);
        }
        let peers = [(); 3].map(|()| free_port());
        for (server, peer) in servers.iter_mut().zip(peers).rev() {
            server.set("KVORUM_PEER__LISTEN", peer);
            server.set("KVORUM_CLUSTER__SEEDS", peers[0]);
            server.spawn(&flags);
        }
        servers[0].wait_until(|server| {
            let status = program(&["cluster", "status", "--json", "--data-dir"])
                .arg(server.path("kvorum"))
                .output()
                .unwrap();
            String::from_utf8_lossy(&status.stdout).matches("\"voter\"").count() == 2
        });
        let jobs = if has_run_alone { "[a b c]" } else { "[a b]" };
        for server in &servers {
            server.connect().check(&[
                ("LLEN jobs", "-NOAUTH"),
                ("AUTH a", "OK"),
                ("SET k v", "OK"),
                ("CONFIG GET appendfsync maxmemory", "[appendfsync always maxmemory 67108864]"),
            ]);
        }
        servers[0].kill();
        for server in &mut servers[1..] {
            server.wait_until(|server| {
                let mut link = server.connect();
                link.call("AUTH a") == "OK" && link.call("LRANGE jobs 0 -1") == jobs
            });
        }
    }
}

/// Goal: no other seed creates the cluster without the keys of Redis. A node that only joins warns of them.
#[test]
fn old_files_need_a_sole_seed() {
    let mut server = Server::new();
    write_commands(&server, &["SET k v"]);
    let [own, other] = [(); 2].map(|()| free_port());
    server.set("KVORUM_PEER__LISTEN", own);
    server.set("KVORUM_CLUSTER__SEEDS", format!("{own},{other}"));
    server.exits(&[], 74, "only seed");
    server.set("KVORUM_CLUSTER__SEEDS", other);
    server.spawn(&[]);
    server.wait_until(|server| server.log().contains("not a member of a cluster yet"));
    assert!(server.log().contains("is not loaded"));
}
