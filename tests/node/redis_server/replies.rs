//! A reply to BGSAVE or SHUTDOWN, and the status of a stop, mean what they mean in Redis.

use std::time::Duration;

use super::dumps::{has, wait_for_saves};
use super::loading::begin_slowly;
use super::server::Server;
use crate::harness::shim::{self, SlowDisk};

/// A running server whose syncs take 100 ms.
fn slow_server() -> (Server, SlowDisk) {
    let mut server = Server::new();
    let disk = SlowDisk::at(server.path("delay"));
    for (name, value) in shim::variables(Some(&disk), &[]) {
        server.set(name, value);
    }
    server.start(&[]).check(&[("SET order paid", "OK")]);
    disk.take(Duration::from_millis(100));
    (server, disk)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_background_save_has_the_keys_of_its_reply() {
    let (server, _disk) = slow_server();
    let mut link = server.connect();
    link.call("BGREWRITEAOF");
    link.check(&[("BGSAVE", "Background saving started"), ("DEL order", "1")]);
    wait_for_saves(&mut link);
    assert!(has(&server.path("dump.rdb"), "paid"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn the_files_are_final_when_shutdown_returns() {
    let (mut server, disk) = slow_server();
    let mut admin = server.connect();
    disk.take(Duration::from_millis(500));
    admin.begin(&["SHUTDOWN"]);
    server.wait_until(|server| server.names("").iter().any(|name| name.contains("dump.rdb")));
    server.connect().check(&[("SET order shipped", "OK")]);
    disk.take(Duration::from_millis(100));
    assert_eq!(admin.rest(), b"");
    assert!(has(&server.path("dump.rdb"), "shipped") && server.wait().success());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_stop_during_the_start_fails_if_it_should_have_saved() {
    for (flag, status) in [("--appendonly yes", 74), ("--save", 0)] {
        let mut server = Server::new();
        server.start(&[flag]).check(&[("SET k v", "OK")]);
        begin_slowly(&mut server, &[flag]);
        let mut waiting = server.connect();
        waiting.check(&[("ECHO a", "a")]);
        waiting.begin(&["SELECT 1", "ECHO next"]);
        assert_eq!(server.terminate().code(), Some(status), "{}", server.log());
        assert!(!String::from_utf8_lossy(&waiting.rest()).contains("next"));
    }
}
