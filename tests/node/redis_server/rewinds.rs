//! A store that has gone back in time gives no version and no position to a second write.

use std::fs;
use std::net::SocketAddr;

use kvorum::model::Level;

use super::data::cut_power;
use super::reload::backup;
use super::server::Server;
use crate::harness::ports::free_port;
use crate::harness::program;
use crate::harness::rewind::{Seen, copy, replace, revert_volume};
use crate::harness::tmpfs::Tmpfs;

const LEVELS: [Level; 2] = [Level::ACCESS, Level::EPOCHS];

/// A stopped server that has given out one token.
fn stopped(level: Level) -> (Server, SocketAddr) {
    let (mut server, http) = (Server::new(), free_port());
    server.set("KVORUM_HTTP__LISTEN", http);
    server.set("KVORUM_WAL__SEGMENT_BYTES", "1MiB");
    server.set("KVORUM_CLUSTER__MAX_LEVEL", level);
    server.start(&[]);
    Seen::write(http, "lock", 1);
    server.stop();
    (server, http)
}

fn cluster_id(server: &Server) -> String {
    let status: serde_json::Value =
        serde_json::from_str(&server.administer(&["cluster", "status", "--json"])).unwrap();
    status["cluster"].as_str().expect("an id").to_owned()
}

/// Goal: that holds for each way to restore a directory, and for a second restore of the same archive.
#[test]
fn a_restored_directory_ends_the_lost_positions_and_raises_the_tokens() {
    for level in LEVELS {
        for way in ["tar", "cp", "cp over the files"] {
            println!("level {level}, {way}");
            let (mut server, http) = stopped(level);
            let (archive, saved) = (server.pack(), tempfile::tempdir().unwrap());
            copy(&server.path(""), saved.path());
            server.start(&[]);
            let id = cluster_id(&server);
            let mut lost = Seen::write(http, "lock", 3);
            for times in [5, 7] {
                server.stop();
                match way {
                    "tar" => server.unpack(&archive),
                    "cp" => replace(saved.path(), &server.path("")),
                    _ => copy(saved.path(), &server.path("")),
                }
                let info = server.start(&[]).call("INFO persistence");
                assert!(info.contains("rdb_changes_since_last_save:0"), "{info}");
                assert!(Seen::write(http, "lock", 1).token > lost.token);
                let seen = Seen::write(http, "lock", times);
                lost.assert_lost(http);
                assert_eq!(cluster_id(&server), id);
                lost = seen;
            }
        }
    }
}

/// Goal: the skipped versions count as no write, so a dump that replaces the files of the archive is still loaded.
#[test]
fn a_restored_directory_still_loads_a_dump() {
    let (mut server, _) = stopped(Level::EPOCHS);
    server.unpack(&server.pack());
    server.start(&[]);
    server.kill();
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    server.start(&[]).check(&[("EXISTS lock", "0")]);
}

#[test]
fn a_power_cut_ends_the_lost_positions_and_raises_the_tokens() {
    for level in LEVELS {
        let (mut server, http) = stopped(level);
        let (synced, data) = (tempfile::tempdir().unwrap(), server.path("kvorum"));
        server.start(&["--save", ""]);
        server.kill();
        copy(&data, synced.path());
        server.start(&["--save", ""]);
        let lost = Seen::write(http, "lock", 3);
        server.kill();
        revert_volume(synced.path(), &data);
        cut_power(&mut server);
        server.start(&["--save", ""]);
        assert!(Seen::write(http, "lock", 1).token > lost.token, "level {level}");
        Seen::write(http, "lock", 5);
        lost.assert_lost(http);
    }
}

/// Goal: no start can notice it, but the positions end. The manual's `recover` then raises the tokens.
#[test]
fn a_snapshot_of_the_volume_ends_the_lost_positions() {
    let (mut server, http) = stopped(Level::EPOCHS);
    let (saved, data) = (tempfile::tempdir().unwrap(), server.path("kvorum"));
    copy(&data, saved.path());
    server.start(&["--save", ""]);
    let lost = Seen::write(http, "lock", 3);
    server.stop();
    revert_volume(saved.path(), &data);
    server.start(&["--save", ""]);
    assert!(Seen::write(http, "lock", 1).token < lost.token, "the test hides the loss from the node");
    let lost_too = Seen::write(http, "lock", 5);
    lost.assert_lost(http);

    server.stop();
    revert_volume(saved.path(), &data);
    assert!(program(&["recover", "--yes", "--data-dir"]).arg(&data).status().unwrap().success());
    server.start(&["--save", ""]);
    assert!(Seen::write(http, "lock", 1).token > lost_too.token);
    lost_too.assert_lost(http);
}

/// Goal: neither a stop nor a kill, also after a noticed loss, nor the raise of the level.
#[test]
fn a_restart_ends_no_position_and_skips_no_version() {
    for level in LEVELS {
        let (mut server, http) = stopped(level);
        server.unpack(&server.pack());
        server.start(&[]);
        let first = Seen::write(http, "lock", 1);
        server.stop();
        server.set("KVORUM_CLUSTER__MAX_LEVEL", Level::EPOCHS);
        server.start(&[]);
        server.administer(&["cluster", "level", "raise"]);
        let second = Seen::write(http, "lock", 1);
        server.start(&[]);
        let last = Seen::write(http, "lock", 1).token;
        assert_eq!([second.token, last], [first.token + 1, first.token + 2], "level {level}");
        first.assert_kept(http, last);
        second.assert_kept(http, last);
    }
}

/// Goal: a start on a copy that cannot raise the tokens, because its disk is full, does not forget that it has to.
#[test]
fn a_full_disk_only_postpones_the_raise() {
    for level in LEVELS {
        let (mut server, http) = stopped(level);
        let Some(disk) = Tmpfs::mount(&server.path("disk"), 64 << 20) else { return };
        copy(&server.path("kvorum"), &disk.path().join("kvorum"));
        server.start(&["--save", ""]);
        let lost = Seen::write(http, "lock", 3);
        server.stop();
        disk.fill();
        if server.try_start(&["--save", "", "--dir disk"]).is_some() {
            server.kill();
        }
        disk.clear();
        server.start(&["--save", "", "--dir disk"]);
        assert!(Seen::write(http, "lock", 1).token > lost.token, "level {level}");
    }
}
