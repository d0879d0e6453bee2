//! An archive of the whole directory is unpacked over the files of later runs.

use std::fs;

use super::reload::{UNDECIDED, backup};
use super::server::Server;
use crate::harness::ports::free_port;

const ADVICE: &str = "Empty the directory, and unpack the archive again";

fn stopped(value: &str) -> Server {
    let mut server = Server::new();
    server.set("KVORUM_WAL__SEGMENT_BYTES", "1MiB");
    write(&mut server, value);
    server
}

fn write(server: &mut Server, value: &str) {
    server.start(&[]).check(&[(&format!("SET k {value}"), "OK")]);
    server.stop();
}

/// Leaves the server running.
fn go_on(server: &mut Server, later: &str) {
    match later {
        "load" => fs::write(server.path("dump.rdb"), backup()).unwrap(),
        "other store" => fs::remove_dir_all(server.path("kvorum")).unwrap(),
        _ => {}
    }
    let mut link = server.start(&[]);
    link.check(&[("SET k later", "OK")]);
    if ["segments", "compaction", "other store"].contains(&later) {
        link.set_pages(0..64 * 5).unwrap();
    }
    match later {
        "snapshot" | "other store" => _ = server.administer(&["snapshot", "take"]),
        "compaction" => _ = server.administer(&["compact"]),
        _ => {}
    }
    link.check(&[("SET k last", "OK")]);
}

/// Goal: the archive of a stopped server is served, also one of version 0.5, which has no list of its files.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_archive_of_a_stopped_server_is_served() {
    for later in ["snapshot", "segments", "compaction", "load", "other store"] {
        for (has_list, is_killed) in [(true, true), (true, false), (false, true), (false, false)] {
            println!("{later}, list: {has_list}, kill: {is_killed}");
            let mut server = stopped("archived");
            if !has_list {
                fs::remove_file(server.path("kvorum/stopped.json")).unwrap();
            }
            let archive = server.pack();
            go_on(&mut server, later);
            if is_killed {
                server.kill()
            } else {
                server.stop()
            }
            server.unpack(&archive);
            server.start(&[]).check(&[("GET k", "archived"), ("DBSIZE", "1"), ("SET n 1", "OK")]);
            server.assert_logged("moved aside the files of another history");
            server.start(&[]).check(&[("MGET k n", "[archived 1]")]);
            assert_eq!(server.names("kvorum").iter().filter(|name| name.starts_with("lost-")).count(), 1);
        }
    }
}

/// Goal: two runs from one archive have the same terms, so a snapshot of one looks like a part of the other's log.
#[test]
fn a_snapshot_of_a_sibling_history_does_not_count() {
    let mut server = stopped("first");
    let first = server.pack();
    let mut link = server.start(&[]);
    (0..20).for_each(|_| _ = link.call("INCR n"));
    server.stop();
    let second = server.pack();
    server.unpack(&first);
    server.start(&[]).check(&[("SET k sibling", "OK")]);
    server.administer(&["snapshot", "take"]);
    server.stop();
    server.unpack(&second);
    server.start(&[]).check(&[("MGET k n", "[first 20]")]);
}

/// Goal: the archive of a running server does not tell where it ends. The server exits, and the dump is a way on.
#[test]
fn the_archive_of_a_running_server_is_never_mixed() {
    for later in ["snapshot", "compaction"] {
        for is_killed in [true, false] {
            println!("{later}, kill: {is_killed}");
            let mut server = stopped("archived");
            server.start(&[]);
            server.kill();
            let archive = server.pack();
            go_on(&mut server, later);
            if is_killed {
                server.kill()
            } else {
                server.stop()
            }
            server.unpack(&archive);
            for _ in 0..2 {
                assert!(server.try_start(&[]).is_none());
                server.assert_logged("start once with KVORUM_START_FROM=files");
            }
            server.start_from("files", &[]).check(&[("GET k", "archived"), ("DBSIZE", "1")]);
        }
    }
}

/// Goal: a node that listens to peers may have voted in the later files, so it keeps them.
#[test]
fn a_node_with_a_peer_listener_exits() {
    let mut server = stopped("archived");
    let archive = server.pack();
    server.set("KVORUM_PEER__LISTEN", free_port());
    go_on(&mut server, "snapshot");
    server.stop();
    server.unpack(&archive);
    let files = [server.names("kvorum/wal"), server.names("kvorum/snapshots")];
    server.exits(&[], UNDECIDED, ADVICE);
    assert_eq!([server.names("kvorum/wal"), server.names("kvorum/snapshots")], files);
}
