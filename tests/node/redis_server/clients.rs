//! The directives for connections, and the fields that monitoring reads.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpStream;

use super::server::Server;
use crate::harness::eventually;
use crate::harness::link::Link;
use crate::harness::redis::Redis;
use crate::harness::require::skip;

/// Publishes 60 MiB to a subscriber that does not read. `None` if that closes it.
fn burst(server: &Server) -> Option<Link> {
    let (mut subscriber, mut publisher) = (server.connect(), server.connect());
    subscriber.call("SUBSCRIBE events");
    let publish = format!("PUBLISH events {}", "x".repeat(1 << 20));
    (0..60).all(|_| publisher.call(&publish) == "1").then_some(subscriber)
}

#[test]
fn output_limits_take_effect() {
    let mut server = Server::new();
    let mut link = server.start(&["--client-output-buffer-limit", "pubsub 512mb 256mb 120"]);
    let shown = "[client-output-buffer-limit normal 0 0 0 slave 0 0 0 pubsub 536870912 268435456 120]";
    link.check(&[("CONFIG GET client-output-buffer-limit", shown)]);
    let mut subscriber = burst(&server).expect("it stays connected");
    (0..60).for_each(|_| assert!(subscriber.reply().len() > 1 << 20));
    subscriber.call("UNSUBSCRIBE");

    let mut set = |limit: &str| link.ask(&["CONFIG", "SET", "client-output-buffer-limit", limit]);
    for limit in ["pubsub 8mb 0 0", "pubsub 512mb 1mb 0"] {
        assert_eq!(set(limit), b"+OK\r\n");
        assert!(burst(&server).is_none(), "{limit}");
    }
    assert!(set("pubsub 1mb").starts_with(b"-ERR"));
    assert_eq!(set("normal 1mb 0 0"), b"+OK\r\n");
    let mut reader = server.connect();
    reader.check(&[("SETRANGE long 2000000 x", "2000001")]);
    reader.begin(&["GET long"]);
    assert_eq!(reader.rest(), b"");
    assert_eq!(link.info("stats", "client_output_buffer_limit_disconnections"), 3);
}

/// The seconds until the server probes a new connection, from the kernel's timer.
fn first_probe(server: &Server) -> u64 {
    let stream = TcpStream::connect(server.address).unwrap();
    let ends =
        [server.address, stream.local_addr().unwrap()].map(|end| format!("0100007F:{:04X}", end.port()));
    eventually("the timer", || {
        let table = fs::read_to_string("/proc/net/tcp").unwrap();
        let row =
            table.lines().map(|row| Vec::from_iter(row.split_whitespace())).find(|row| row[1..3] == ends)?;
        Some(u64::from_str_radix(row[5].strip_prefix("02:")?, 16).unwrap() / 100)
    })
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn keepalives_follow_their_directive() {
    let mut server = Server::new();
    let mut link = server.start(&["--tcp-keepalive", "3000"]);
    eventually("a late probe", || (2_000..=3_000).contains(&first_probe(&server)).then_some(()));
    link.check(&[("CONFIG SET tcp-keepalive 30", "OK"), ("CONFIG GET tcp-keepalive", "[tcp-keepalive 30]")]);
    eventually("an early probe", || (first_probe(&server) <= 30).then_some(()));
}

#[test]
fn an_ignored_directive_gets_a_warning_and_shows_the_value_in_force() {
    let mut server = Server::new();
    let mut link = server.start(&["--acllog-max-len", "5"]);
    server.assert_logged("`acllog-max-len 5` is ignored");
    link.check(&[
        ("CONFIG SET maxmemory-clients 1gb", "OK"),
        ("CONFIG GET acllog-max-len maxmemory-clients", "[acllog-max-len 128 maxmemory-clients 0]"),
    ]);
    server.wait_until(|server| server.log().contains("`maxmemory-clients 1gb` is ignored"));
}

fn info_fields(link: &mut Link) -> Vec<String> {
    link.call("INFO").lines().filter_map(|line| Some(line.split_once(':')?.0.to_owned())).collect()
}

#[test]
fn info_has_the_fields_that_redis_and_valkey_share() {
    let programs = [Redis::find_product("Redis", "8.8"), Redis::find_product("Valkey", "9.1")];
    let [Some(redis), Some(valkey)] = programs else {
        return skip("Redis 8.8 or Valkey 9.1 is not installed");
    };
    let [redis, valkey] = [redis, valkey].map(|program| {
        let directory = tempfile::tempdir().unwrap();
        BTreeSet::from_iter(info_fields(&mut Redis::start(&program, directory.path()).connect()))
    });
    let listed = info_fields(&mut Server::new().start(&[]));
    let own = BTreeSet::from_iter(listed.iter());
    assert_eq!(own.len(), listed.len(), "a field appears twice");
    // These lines list the second address and the modules of a server.
    let is_missing =
        |field: &&String| !own.contains(field) && !["listener1", "module"].contains(&field.as_str());
    let missing = Vec::from_iter(redis.intersection(&valkey).filter(is_missing));
    assert!(missing.is_empty() && own.len() > 150, "{missing:?}");
}
