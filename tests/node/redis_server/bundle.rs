//! The variables of docker/redis/cluster.yaml are defaults: directives, admins and the files of Redis take precedence.

use super::data::write_commands;
use super::dumps::members;
use super::server::Server;
use crate::harness::http::Connection;
use crate::harness::ports::free_port;
use crate::harness::program;

const GET_PREFIXES: &str = "CONFIG GET redeliver-prefixes";

/// Runs a command with the `dir` of Redis as its data directory.
fn admin(server: &Server, line: &str) -> String {
    let words = Vec::from_iter(line.split(' '));
    let output = program(&words).arg("--data-dir").arg(server.path("")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// A member accepts connections before it has stored its settings, but is not ready until then.
pub(super) fn start_ready(server: &mut Server, flags: &[&str]) {
    let ops = free_port();
    server.set("KVORUM_OPS__LISTEN", ops);
    server.start(flags);
    server.wait_until(|_| Connection::open(ops).send("GET", "/readyz", &[], b"").status == 200);
}

fn add_defaults(server: &mut Server) {
    server.set("KVORUM_EVICTION_RULES", "last collections");
    server.set("KVORUM_REDELIVER_PREFIXES", "queue:");
}

/// A server that has run alone, with the settings of the first of three nodes.
fn growing() -> Server {
    let mut server = Server::new();
    server.start(&[]).check(&[("RPUSH queue:mail job", "1")]);
    server.stop();
    server.set("KVORUM_PEER__LISTEN", free_port());
    add_defaults(&mut server);
    server
}

/// Goal: a queue of the single server outlasts a cache that overflows. Rules that an admin removes do not return.
#[test]
fn a_growing_server_protects_its_queues() {
    let mut server = growing();
    for jobs in ["1", "0"] {
        start_ready(&mut server, &["--maxmemory 1mb", "--maxmemory-policy allkeys-lru"]);
        // A change of no rule waits until every key has its class.
        admin(&server, "evict rule none --prefix unused");
        let mut link = server.connect();
        for number in 0..40 {
            link.check(&[(&format!("SETRANGE cache:{jobs}:{number} 65535 x"), "65536")]);
        }
        link.check(&[("LLEN queue:mail", jobs), (GET_PREFIXES, "[redeliver-prefixes queue:]")]);
        admin(&server, "evict rule none --collections");
    }
}

#[test]
fn directives_keep_their_redelivery() {
    for (flag, prefixes) in [("--redeliver-prefixes mail", "mail"), ("--redeliver-pops no", "")] {
        let mut server = growing();
        start_ready(&mut server, &[flag]);
        server.connect().check(&[(GET_PREFIXES, &format!("[redeliver-prefixes {prefixes}]"))]);
    }
}

/// Goal: the restart of a member does not turn redelivery on, which can run a job twice. A changed variable does.
#[test]
fn a_cluster_keeps_redelivery_off() {
    let mut servers = members(&[]);
    add_defaults(&mut servers[0]);
    start_ready(&mut servers[0], &[]);
    servers[0].connect().check(&[(GET_PREFIXES, "[redeliver-prefixes ]")]);
    assert!(admin(&servers[0], "evict list").contains("collections"));
    servers[0].set("KVORUM_REDELIVER_PREFIXES", "mail");
    start_ready(&mut servers[0], &[]);
    servers[0].connect().check(&[(GET_PREFIXES, "[redeliver-prefixes mail]")]);
}

/// Goal: only a restore that an operator has asked for replaces the files of Redis.
#[test]
fn the_files_of_redis_win_over_an_automatic_restore() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let mut old = Server::new();
    old.start(&[]).check(&[("SET source backup", "OK")]);
    admin(&old, &format!("backup {url}"));
    for (has_files, backup_url, source) in
        [(true, "", "backup"), (false, url.as_str(), "backup"), (true, url.as_str(), "redis")]
    {
        let mut server = Server::new();
        if has_files {
            write_commands(&server, &["SET source redis"]);
        }
        server.set("KVORUM_BACKUP_URL", backup_url);
        server.set("KVORUM_CLUSTER__RESTORE_FROM", &url);
        server.start(&[]).check(&[("GET source", source)]);
    }
}

#[test]
fn the_files_of_redis_do_not_stand_in_for_a_missing_backup() {
    let bucket = tempfile::tempdir().unwrap();
    let mut server = Server::new();
    write_commands(&server, &["SET source redis"]);
    server.set("KVORUM_CLUSTER__RESTORE_FROM", format!("file://{}", bucket.path().display()));
    server.exits(&[], 74, "there is no backup to restore");
}
