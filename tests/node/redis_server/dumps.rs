//! The files that the server writes for Redis and for backup jobs.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use super::data::write_commands;
use super::server::Server;
use crate::cli::import::contents::{contents, fill};
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::require::{require, skip};
use crate::harness::series::series;
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{eventually, program};

pub(super) const KINDS: [&str; 2] = ["--appendonly no", "--appendonly yes"];

/// Whether a dump has this string. Kvorum does not compress.
pub(super) fn has(file: &Path, text: &str) -> bool {
    fs::read(file).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}

pub(super) fn wait_for_saves(link: &mut Link) {
    eventually("the end of the saves", || {
        (!link.call("INFO persistence").contains("in_progress:1")).then_some(())
    });
}

/// Goal: each server finds what the one before it has left, with every type, in both directions and both kinds of files.
#[test]
fn redis_and_kvorum_take_turns() {
    for (product, version, has_field_ttls) in
        series([("Redis", "8.8", true), ("Redis", "7.2", false), ("Valkey", "9.1", true)])
    {
        let Some(real) = Redis::find_product(product, version) else { return skip("no Redis or Valkey") };
        for flag in KINDS {
            let mut server = Server::new();
            server.with_real(&real, flag, |link| link.call("RPUSH jobs finished"));
            let mut link = server.start(&[flag]);
            link.check(&[("LPOP jobs", "finished")]);
            fill(&mut link, has_field_ttls);
            // The servers disagree on the encoding of this length.
            link.check(&[(&format!("XADD odd 1-1 f {}", "x".repeat(16_378)), "1-1")]);
            let written = contents(&mut link);
            server.stop();
            let written = server.with_real(&real, flag, |link| {
                assert!(contents(link) == written, "{product} {version} {flag}");
                link.check(&[("FCALL f 0", "7"), ("DEL list", "1"), ("SET later 1", "OK")]);
                contents(link)
            });
            let mut link = server.start(&[flag]);
            assert!(contents(&mut link) == written, "{product} {version} {flag}: {}", server.log());
            link.check(&[("FCALL f 0", "7")]);
        }
    }
}

/// Goal: a volume of Redis 6 gets a single append-only file of RDB version 9, unless that would lose data.
#[test]
fn an_old_server_gets_its_own_form() {
    let Some(real) = Redis::find("7.2") else { return skip("no Redis 7.2") };
    let mut server = Server::new();
    write_commands(&server, &["XADD s 1-1 a b", "XGROUP CREATE s g 0"]);
    let mut link = server.start(&["--appendonly yes"]);
    link.pipeline(&[
        "XREADGROUP GROUP g c STREAMS s >",
        "HSET h f 1",
        "HEXPIRE h 900 FIELDS 1 f",
        "SAVE",
        "DEL h",
    ]);
    assert!(has(&server.path("dump.rdb"), "REDIS0012"));
    server.assert_logged("needs Redis 7.4");
    server.stop();
    assert!(has(&server.path("appendonly.aof"), "REDIS0009") && !server.path("appendonlydir").exists());
    server.with_real(&real, KINDS[1], |link| {
        link.check(&[("XPENDING s g", "[1 1-1 1-1 [[c 1]]]"), ("INCR n", "1")])
    });
    server.start(&["--appendonly yes"]).check(&[("GET n", "1")]);
}

/// Goal: each way to save writes the present keys and no snapshot, and INFO describes the file.
#[test]
fn commands_and_save_points_write_the_files() {
    let mut server = Server::new();
    let dump = server.path("my.rdb");
    let mut link = server.start(&["--save", "--dbfilename my.rdb"]);
    for (command, count) in ["SAVE", "BGSAVE"].into_iter().zip(1..) {
        link.call(&format!("MSET a by-{command} b 1"));
        assert_eq!(link.info("persistence", "rdb_changes_since_last_save"), 2);
        link.call(command);
        wait_for_saves(&mut link);
        assert!(has(&dump, &format!("by-{command}")));
        assert_eq!(link.info("persistence", "rdb_saves"), count);
    }
    link.ask(&["CONFIG", "SET", "save", "1 1"]);
    link.load_function("by_save_point", "return 1");
    server.wait_until(|_| has(&dump, "by_save_point"));
    for command in ["CONFIG SET appendonly yes", "BGREWRITEAOF"] {
        link.call(command);
        wait_for_saves(&mut link);
    }
    assert_eq!(
        server.names("appendonlydir"),
        ["2.base.rdb", "2.incr.aof", "manifest"].map(|end| format!("appendonly.aof.{end}"))
    );
    assert_eq!(server.names(""), ["appendonlydir", "kvorum", "log", "my.rdb", "out"]);
    assert!(server.names("kvorum/snapshots").is_empty());
    assert!(
        program(&["export", "export.rdb", "--data-dir", "kvorum"])
            .current_dir(server.path(""))
            .output()
            .unwrap()
            .status
            .success()
    );
    let mode = |name| fs::metadata(server.path(name)).unwrap().mode();
    assert_eq!([mode("my.rdb"), mode("export.rdb")], [mode("log"); 2], "the umask decides");
    fs::File::open(&dump).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    server.start(&["--dbfilename my.rdb"]).check(&[("LASTSAVE", "0")]);
}

/// Goal: a dump has the state of one moment, although a client moves keys all the while.
#[test]
fn a_dump_is_consistent_beside_writes() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    let pairs = crate::harness::replies::words(30_000, |n| format!("{} {}", n + 1, "x".repeat(200)));
    link.check(&[(&format!("MSET {pairs}"), "OK")]);
    link.call("BGSAVE");
    for step in 1..10_000 {
        link.pipeline(&[
            &format!("RENAME {} moved-{step}", 30_001 - step),
            &format!("MSET 1 {step} 20000 {step}"),
        ]);
        if link.info("persistence", "rdb_saves") == 1 {
            break;
        }
    }
    wait_for_saves(&mut link);
    let mut copy = Server::new();
    fs::copy(server.path("dump.rdb"), copy.path("dump.rdb")).unwrap();
    let mut link = copy.start(&[]);
    let first = link.call("GET 1");
    link.check(&[("DBSIZE", "30000"), ("GET 20000", &first)]);
}

/// Goal: a file of somebody else survives a save, also if it arrives while the server runs.
#[test]
fn foreign_files_are_moved_aside() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    for number in 1..3 {
        fs::write(server.path("dump.rdb"), format!("backup {number}")).unwrap();
        link.check(&[("SAVE", "OK"), ("SAVE", "OK")]);
    }
    assert!(
        has(&server.path("dump.rdb.kept-1"), "backup 1") && has(&server.path("dump.rdb.kept-2"), "backup 2")
    );
    assert!(!server.path("dump.rdb.kept-3").exists());
    server.assert_logged("dump.rdb.kept-2");
}

/// Goal: after a kill at any sync of a stop, Redis loads the old or the new keys or exits at the mark, Kvorum has the new
/// ones and knows its own files, and the files of Redis survive.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_stop_can_be_killed_at_any_step() {
    let Some(real) = Redis::find("8").filter(|_| require("strace")) else {
        return skip("no Redis 8 or strace");
    };
    for (flags, kept) in [
        ([KINDS[0], "--save 900 1"], "--dbfilename dump.rdb.kept-1"),
        ([KINDS[1], "--save"], "--appendonly yes --appenddirname appendonlydir.kept-1"),
    ] {
        let mut seen = Vec::new();
        for step in 1.. {
            let mut server = Server::new();
            server.with_real(&real, flags[0], |link| link.call("SET k old"));
            server.start(&flags).check(&[("SET k new", "OK")]);
            if !server.kill_at_sync(step, |server| _ = server.terminate()) {
                return skip("strace may not attach to a process");
            }
            let is_saved = server.log().contains("saved");
            let mut copy = Server::new();
            assert!(
                Command::new("cp")
                    .arg("-a")
                    .args([server.path("."), copy.path("")])
                    .status()
                    .unwrap()
                    .success()
            );
            if flags[0] == KINDS[1] && copy.stops_real(&real) {
                seen.push("marked".to_owned());
            } else {
                seen.push(copy.with_real(&real, flags[0], |link| link.call("GET k")));
                assert!(
                    seen.last().unwrap() == "new" || !server.log().contains("marked as outdated"),
                    "step {step}"
                );
            }
            // Redis has rewritten the files, perhaps from the old keys.
            copy.try_start(&flags)
                .unwrap_or_else(|| copy.start_from("store", &flags))
                .check(&[("GET k", "new")]);
            server.start(&flags).check(&[("GET k", "new")]);
            server.stop();
            assert!(!server.log().contains("not loaded"), "step {step}: {}", server.log());
            assert!(!server.names("").iter().any(|name| name.ends_with(".tmp")));
            let kept =
                if server.path("appendonlydir.kept-2").exists() { &kept.replace("-1", "-2") } else { kept };
            server.with_real(&real, kept, |link| link.check(&[("GET k", "old")]));
            if is_saved {
                break;
            }
        }
        seen.sort();
        seen.dedup();
        if flags[0] == KINDS[1] {
            // The mark may be there before the stop.
            assert_eq!(seen[..2], ["marked", "new"]);
        } else {
            assert_eq!(seen, ["new", "old"]);
        }
    }
}

/// Goal: a dump that would crowd the log fails, says so everywhere, and costs neither a write nor the earlier dump.
#[test]
fn a_dump_leaves_the_log_its_space() {
    let mut server = Server::new();
    let Some(disk) = Tmpfs::mount(&server.path("disk"), 64 << 20) else { return };
    let mut link = server.start(&["--dir disk"]);
    link.check(&[("SET k earlier", "OK"), ("SAVE", "OK"), ("SET k later", "OK")]);
    fs::write(disk.path().join("fill"), vec![1; 44 << 20]).unwrap();
    assert!(link.call("SAVE").contains("the log needs"));
    assert!(link.call("INFO persistence").contains("rdb_last_bgsave_status:err"));
    link.check(&[("SHUTDOWN", "-ERR Errors trying to SHUTDOWN"), ("INCR n", "1")]);
    assert_eq!(server.log().matches("the save failed").count(), 1);
    assert_eq!(server.terminate().code(), Some(74));
    assert_eq!(server.names("disk"), ["dump.rdb", "fill", "kvorum"]);
    assert!(has(&disk.path().join("dump.rdb"), "earlier"));
    disk.clear();
    server.start(&["--dir disk"]).check(&[("SAVE", "OK"), ("GET k", "later")]);
}

/// Starts three members, and returns once all vote.
pub(super) fn members(flags: &[&str]) -> [Server; 3] {
    let mut servers = [(); 3].map(|()| Server::new());
    let peers = [(); 3].map(|()| free_port().to_string());
    for (server, peer) in servers.iter_mut().zip(&peers) {
        server.set("KVORUM_PEER__LISTEN", peer);
        server.set("KVORUM_CLUSTER__SEEDS", peers.join(","));
        server.set("KVORUM_SHUTDOWN__DRAIN_MS", 0);
        server.spawn(flags);
    }
    for server in &mut servers {
        server.wait_until(|server| {
            server.log().contains("Ready to accept") && server.connect().call("SET k v") == "OK"
        });
    }
    servers
}

/// Goal: the dump of any member has every acknowledged write. A member neither loads nor hides a foreign file, and saves none
/// without a quorum.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_member_saves_only_when_it_has_caught_up() {
    let mut servers = members(&[]);
    for number in 0..3 {
        servers[(number + 1) % 3].connect().check(&[(&format!("SET k write-{number}"), "OK")]);
        servers[number].connect().check(&[("SAVE", "OK")]);
        assert!(has(&servers[number].path("dump.rdb"), &format!("write-{number}")));
    }
    let [first, second, third] = &mut servers;
    first.stop();
    assert!(has(&first.path("dump.rdb"), "write-2"));
    fs::copy(second.path("dump.rdb"), first.path("dump.rdb")).unwrap();
    first.exits(&[], super::reload::UNDECIDED, "KVORUM_START_FROM=store");
    first.start_from("store", &[]);
    first.wait_until(|server| server.connect().call("GET k") == "write-2");
    first.assert_logged("member of a cluster");
    third.wait_until(|server| {
        let status =
            program(&["cluster", "status", "--data-dir"]).arg(server.path("kvorum")).output().unwrap();
        String::from_utf8_lossy(&status.stdout)
            .matches("files of Redis that the cluster has not loaded")
            .count()
            == 1
    });
    // The choice is needed once.
    first.start(&[]);
    first.kill();
    third.kill();
    second.wait_until(|server| server.connect().call("GET k").starts_with('-'));
    second.connect().check(&[("SAVE", "-ERR cannot write")]);
    second.stop();
    assert!(has(&second.path("dump.rdb"), "write-1"));
}
