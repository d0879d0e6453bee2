//! Append-only files that lack writes: Redis exits at their mark, and Kvorum skips it.

use std::fs;
use std::path::Path;

use super::data::write_commands;
use super::dumps::{KINDS, has, wait_for_saves};
use super::server::Server;
use crate::harness::link::Link;
use crate::harness::redis::Redis;
use crate::harness::require::{require, skip};
use crate::harness::series::series;
use crate::harness::{Node, eventually};

const FLAGS: [&str; 2] = [KINDS[1], "--save"];
const MARKED: &str = "marked as outdated";
const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";

/// The append-only files that a server finds.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Found {
    OfRedis,
    Own,
    Single,
    Missing,
}

const FOUND: [Found; 4] = [Found::OfRedis, Found::Own, Found::Single, Found::Missing];

/// A running server whose files are current. Any that exist have `k` as `old`.
fn started(real: &Path, found: Found) -> Server {
    let mut server = Server::new();
    match found {
        Found::OfRedis => _ = server.with_real(real, KINDS[1], |link| link.call("SET k old")),
        Found::Own => {
            server.start(&FLAGS).check(&[("SET k old", "OK")]);
            server.stop();
        }
        // It is longer than the part that a fingerprint covers.
        Found::Single => {
            write_commands(&server, &[format!("SET long {}", "x".repeat(3 << 20)), "SET k old".to_owned()])
        }
        Found::Missing => {}
    }
    server.start(&FLAGS);
    server
}

fn write_and_await_mark(server: &mut Server) {
    server.connect().check(&[("SET k new", "OK")]);
    server.wait_until(|server| server.log().contains(MARKED));
}

/// Goal: after a kill Redis exits and names the remedy, and the remedy works. Files of Redis are kept without the mark.
#[test]
fn redis_exits_until_a_clean_stop() {
    for (product, version) in series([("Redis", "8.8"), ("Redis", "7.2"), ("Valkey", "9.1")]) {
        let Some(real) = Redis::find_product(product, version) else { return skip("no Redis or Valkey") };
        for found in FOUND {
            let mut server = started(&real, found);
            write_and_await_mark(&mut server);
            server.kill();
            // Redis moves a single file into a directory before it reads it.
            assert!(server.stops_real(&real), "{product} {version} {found:?}");
            server.start(&FLAGS).check(&[("GET k", "new")]);
            server.stop();
            assert_eq!(
                server.names("appendonlydir").len(),
                3,
                "{found:?}: {:?}",
                server.names("appendonlydir")
            );
            server.with_real(&real, KINDS[1], |link| link.check(&[("GET k", "new")]));
            if found == Found::OfRedis {
                let kept = "--appendonly yes --appenddirname appendonlydir.kept-1";
                server.with_real(&real, kept, |link| link.check(&[("GET k", "old")]));
            }
        }
    }
}

/// Goal: the next start knows the files, whichever step of the mark was the last.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_mark_can_be_killed_at_any_step() {
    let Some(real) = Redis::find("8").filter(|_| require("strace")) else {
        return skip("no Redis 8 or strace");
    };
    for found in series(FOUND) {
        for step in 1.. {
            let mut server = started(&real, found);
            let mut client = server.connect();
            let write = |server: &mut Server| {
                client.send(&[["SET", "k", "new"].map(Vec::from).to_vec()]);
                eventually("the mark or the kill", || {
                    (server.has_ended() || server.log().contains(MARKED)).then_some(())
                });
            };
            if !server.kill_at_sync(step, write) {
                return skip("strace may not attach to a process");
            }
            let is_done = server.log().contains(MARKED);
            // The mark begins beside the reply, so the kill may come first.
            let is_acknowledged = client.rest() == b"+OK\r\n";
            let mut client = server.start(&FLAGS);
            if !is_acknowledged {
                client.check(&[("SET k new", "OK")]);
            }
            client.check(&[("GET k", "new")]);
            assert!(!server.log().contains("not loaded"), "{found:?} at {step}: {}", server.log());
            if is_done {
                assert!(step > 3, "{found:?}: no step was killed");
                break;
            }
            server.wait_until(|server| {
                has(&server.path(MANIFEST), ".outdated")
                    || has(&server.path("appendonly.aof"), "Start Kvorum")
            });
        }
    }
}

/// Goal: an import and a new store take the keys of marked files, and warn. A mark alone hides no dump.
#[test]
fn the_loaders_skip_the_mark() {
    let Some(real) = Redis::find("8") else { return skip("no Redis 8") };
    for (found, source) in [(Found::OfRedis, "appendonlydir"), (Found::Single, "appendonly.aof")] {
        let mut server = started(&real, found);
        write_and_await_mark(&mut server);
        server.kill();
        let mut node = Node::start_with(&server.path("other"), &[("resp.listen", "127.0.0.1:0")]);
        let url = format!("redis://{}", node.redis_address());
        let import =
            crate::harness::program(&["import", "--url", &url]).arg(server.path(source)).output().unwrap();
        assert!(
            import.status.success() && String::from_utf8_lossy(&import.stderr).contains("outdated"),
            "{import:?}"
        );
        Link::to_node(&mut node).check(&[("GET k", "old")]);
        fs::remove_dir_all(server.path("kvorum")).unwrap();
        server.start(&FLAGS).check(&[("GET k", "old")]);
        server.assert_logged("lack the last writes");
        server.stop();
        assert!(
            found != Found::Single
                || fs::read(server.path("appendonly.aof.kept-1")).unwrap().ends_with(b"old\r\n")
        );
    }
    let mut server = started(&real, Found::Missing);
    write_and_await_mark(&mut server);
    server.connect().check(&[("SAVE", "OK")]);
    server.kill();
    fs::remove_dir_all(server.path("kvorum")).unwrap();
    server.start(&FLAGS).check(&[("GET k", "new")]);
    server.stop();
    assert!(!server.path("appendonlydir.kept-1").exists());
}

/// Goal: Redis loads the files of BGREWRITEAOF although clients write on, until a stop ends the time for a copy.
#[test]
fn a_requested_rewrite_stays_loadable_for_a_copy() {
    let Some(real) = Redis::find("8") else { return skip("no Redis 8") };
    let mut server = Server::new();
    let mut link = server.start(&[KINDS[1], "--save 1 1"]);
    link.calls(&["SET k copied", "BGREWRITEAOF"]);
    wait_for_saves(&mut link);
    // The check for the mark precedes each save point.
    for value in ["later", "latest"] {
        link.check(&[(&format!("SET k {value}"), "OK")]);
        server.wait_until(|server| has(&server.path("dump.rdb"), value));
    }
    let copy = Server::new();
    fs::create_dir(copy.path("appendonlydir")).unwrap();
    for name in server.names("appendonlydir") {
        fs::copy(server.path("appendonlydir").join(&name), copy.path("appendonlydir").join(&name)).unwrap();
    }
    copy.with_real(&real, KINDS[1], |link| link.check(&[("GET k", "copied")]));
    let marks = server.log().matches(MARKED).count();
    server.stop();
    assert_eq!(server.log().matches(MARKED).count(), marks + 1);
}

/// Goal: a rewrite that no client has asked for leaves no moment without the mark, if writes have overtaken it.
#[test]
fn an_overtaken_rewrite_is_marked_from_the_start() {
    let mut server = Server::new();
    let mut link = server.start(&["--save"]);
    let mut count = String::new();
    eventually("a write during a rewrite", || {
        let marks = server.log().matches(MARKED).count();
        link.calls(&["CONFIG SET appendonly yes", "CONFIG SET appendonly no"]);
        while link.call("INFO persistence").contains("aof_rewrite_in_progress:1") {
            count = link.call("INCR n");
        }
        (has(&server.path(MANIFEST), ".outdated") && server.log().matches(MARKED).count() == marks)
            .then_some(())
    });
    server.start(&FLAGS).check(&[("GET n", &count)]);
    assert!(!server.log().contains("not loaded"), "{}", server.log());
}
