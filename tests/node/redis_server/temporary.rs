//! A cache whose directory is locked or read-only.

use std::fs;
use std::process::Command;

use super::server::Server;
use crate::harness::ports::free_port;
use crate::harness::tmpfs::Tmpfs;

fn with_own_tmp() -> Server {
    let mut server = Server::new();
    fs::create_dir(server.path("tmp")).unwrap();
    server.set("TMPDIR", server.path("tmp").display());
    server
}

/// Goal: two caches run in one directory, unless the second would lack the stored users of the first.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_locked_directory_is_replaced_unless_it_has_users() {
    let mut first = Server::new();
    let mut link = first.start(&["--save", "--requirepass a"]);
    link.check(&[("AUTH a", "OK"), ("INCR n", "1")]);
    let dir = first.path("");
    let flags = ["--save", "--dir", dir.to_str().unwrap()];
    let mut second = with_own_tmp();
    second.start(&flags).check(&[("INCR n", "1")]);
    second.assert_logged("temporary directory");
    link.check(&[("ACL SETUSER app on >a", "OK")]);
    second.exits(&flags, 75, "in use");
}

/// Goal: only a cache without a store leaves a read-only directory, and no temporary one stays behind.
#[test]
fn a_read_only_directory_is_replaced_unless_it_matters() {
    let mut server = with_own_tmp();
    let Some(disk) = Tmpfs::mount(&server.path("disk"), 32 << 20) else { return };
    fs::create_dir(disk.path().join("used")).unwrap();
    server.start(&["--save", "--dir disk/used"]);
    server.stop();
    assert!(Command::new("mount").args(["-o", "remount,ro"]).arg(disk.path()).status().unwrap().success());
    for _ in 0..2 {
        server.start(&["--save", "--dir disk"]).check(&[("INCR n", "1")]);
        assert_eq!(server.names("tmp").len(), 1);
    }
    server.stop();
    assert!(server.names("tmp").is_empty());
    server.exits(&["--dir disk"], 73, "Read-only");
    server.exits(&["--save", "--appendonly yes", "--dir disk"], 73, "Read-only");
    server.exits(&["--save", "--dir disk/used"], 73, "Read-only");
    let dir = disk.path().to_str().unwrap();
    for (name, value) in
        [("KVORUM_DATA__DIR", format!("{dir}/kvorum")), ("KVORUM_PEER__LISTEN", free_port().to_string())]
    {
        let mut server = with_own_tmp();
        server.set(name, value);
        server.exits(&["--save", "--dir", dir], 73, "Read-only");
    }
}
