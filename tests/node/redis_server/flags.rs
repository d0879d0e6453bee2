//! The restart of a member never undoes the limit or the policy that an admin has set.

use super::bundle::start_ready;
use super::dumps::members;
use super::server::Server;

const FLAGS: [&str; 2] = ["--maxmemory 1mb", "--maxmemory-policy allkeys-lru"];

#[track_caller]
fn check(server: &Server, bytes: u64, policy: &str) {
    server.connect().check(&[
        ("CONFIG GET maxmemory", &format!("[maxmemory {bytes}]")),
        ("CONFIG GET maxmemory-policy", &format!("[maxmemory-policy {policy}]")),
    ]);
}

/// Goal: a member applies a flag once, when it changes. Without a record, as after an upgrade, it applies none.
#[test]
fn a_member_applies_only_changed_flags() {
    let mut servers = members(&[FLAGS[0], FLAGS[1], "--slowlog-max-len 7"]);
    for server in &mut servers {
        server.wait_until(|server| {
            server.connect().call("CONFIG GET slowlog-max-len") == "[slowlog-max-len 7]"
        });
        server.wait_until(|server| {
            std::fs::read_to_string(server.path("kvorum/flags.json"))
                .is_ok_and(|text| text.contains("1048576"))
        });
    }
    servers[0].connect().check(&[("CONFIG SET maxmemory 8000000 maxmemory-policy noeviction", "OK")]);
    for server in &mut servers {
        start_ready(server, &FLAGS);
        check(server, 8_000_000, "noeviction");
        server.assert_logged("the cluster keeps its setting");
    }
    let [first, second, _] = &mut servers;
    let changed = ["--maxmemory 9000000", FLAGS[1]];
    start_ready(first, &changed);
    check(first, 9_000_000, "noeviction");
    first.connect().check(&[("CONFIG SET maxmemory 7000000", "OK")]);
    start_ready(first, &changed);
    check(first, 7_000_000, "noeviction");
    std::fs::remove_file(second.path("kvorum/flags.json")).unwrap();
    start_ready(second, &changed);
    check(second, 7_000_000, "noeviction");
}

#[test]
fn a_single_server_follows_its_flags() {
    let mut server = Server::new();
    server.start(&FLAGS).check(&[("CONFIG SET maxmemory 8000000 maxmemory-policy noeviction", "OK")]);
    server.start(&FLAGS);
    check(&server, 1 << 20, "allkeys-lru");
}
