//! Files that a user has replaced while the server was stopped.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::Duration;

use kvorum::model::Level;

use super::dumps::has;
use super::server::Server;
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::program;
use crate::harness::shim::{self, SlowDisk};

/// A dump with the key `k` and the function `restored`.
pub(super) fn backup() -> Vec<u8> {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    link.load_function("restored", "return 1");
    link.check(&[("SET k restored", "OK"), ("SAVE", "OK")]);
    fs::read(server.path("dump.rdb")).unwrap()
}

/// Goal: a restore replaces keys and functions and nothing else, outlasts a kill, and can be undone.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_replaced_dump_is_loaded() {
    let mut server = Server::new();
    let http = free_port();
    server.set("KVORUM_HTTP__LISTEN", http);
    let get = |path| Connection::open(http).send("GET", path, &[], b"");
    let version = || get("/v1/kv/k").header("kvorum-version").unwrap().parse::<u64>().unwrap();
    let disk = SlowDisk::at(server.path("delay"));
    for (name, value) in shim::variables(Some(&disk), &[]) {
        server.set(name, value);
    }
    let flags = ["--maxmemory 64mb", "--appendfsync always"];
    let mut link = server.start(&flags);
    link.load_function("earlier", "return 2");
    link.pipeline(&["ACL SETUSER app on >a ~k +get", "SET k 1", "SET k earlier", "SELECT 5", "SET other 1"]);
    // Fields expire all through the stop, and that is no write of a client.
    link.eval("for n = 1, 2000 do redis.call('HSETEX', 'h', 'PX', 10 * n, 'FIELDS', 1, n, n) end", "0");
    let cluster = get("/v1/cluster").json()["cluster"].clone();
    let before = version();
    disk.take(Duration::from_millis(100));
    server.wait_until(|_| disk.slow_syncs() >= 3);
    server.stop();
    disk.take(Duration::ZERO);
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    for count in ["1", "2"] {
        server.start(&flags).check(&[
            ("GET k", "restored"),
            ("INCR n", count),
            ("FCALL restored 0", "1"),
            ("FCALL earlier 0", "-ERR"),
            ("CONFIG GET maxmemory", "[maxmemory 67108864]"),
            ("SELECT 5", "OK"),
            ("DBSIZE", "0"),
            ("AUTH app a", "OK"),
        ]);
        assert!(!server.log().contains("not loaded"));
        assert_eq!(server.log().contains("newer than this file"), count == "2");
    }
    assert!(version() > before);
    assert_eq!(get("/v1/cluster").json()["cluster"], cluster);
    server.stop();
    fs::rename(server.path("dump.rdb.before-load-1"), server.path("dump.rdb")).unwrap();
    server.start(&flags).check(&[("MGET k n", "[earlier nil]"), ("FCALL earlier 0", "2")]);
}

/// The status of a start that cannot decide.
pub(super) const UNDECIDED: i32 = kvorum::cli::Exit::Foreign as i32;

/// Goal: where a load could lose a write, the server exits. Either choice keeps the other side, and lasts.
#[test]
fn in_doubt_the_user_chooses() {
    let backup = backup();
    for doubt in ["write", "function", "appendonly", "dbfilename", "no record"] {
        for side in ["files", "store"] {
            let mut server = Server::new();
            let mut link = server.start(&[match doubt {
                "appendonly" => "--appendonly yes",
                "dbfilename" => "--dbfilename other.rdb",
                _ => "--appendonly no",
            }]);
            link.check(&[("SET k earlier", "OK"), ("SAVE", "OK")]);
            match doubt {
                "write" => _ = link.call("SET late 1"),
                "function" => _ = link.load_function("late", "return 1"),
                "dbfilename" => fs::remove_file(server.path("other.rdb")).unwrap(),
                "no record" => fs::remove_file(server.path("kvorum/redis.json")).unwrap(),
                _ => {}
            }
            server.kill();
            fs::write(server.path("dump.rdb"), &backup).unwrap();
            (0..2)
                .for_each(|_| server.exits(&[], UNDECIDED, "s ago. Start once with KVORUM_START_FROM=files"));
            let value = if side == "files" { "restored" } else { "earlier" };
            server.start_from(side, &[]).check(&[("GET k", value)]);
            server.start(&[]).check(&[("GET k", value), ("SAVE", "OK")]);
            assert_eq!(fs::read(server.path("dump.rdb.kept-1")).unwrap(), backup);
            assert_eq!(has(&server.path("dump.rdb.before-load-1"), "earlier"), side == "files");
        }
    }
}

/// Goal: a file from before the last write is passed over, and the command in the warning loads it.
#[test]
fn an_older_file_is_only_reported() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    fs::File::open(server.path("dump.rdb")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    link.check(&[("SET k stored", "OK")]);
    let mut link = server.start(&[]);
    assert_eq!(link.call("GET k"), "stored");
    let log = server.log();
    let arguments = log.split_once("run `kvorum ").unwrap().1.split('`').next().unwrap();
    let import = Command::new("sh")
        .args(["-c", &format!("\"$0\" {arguments}")])
        .arg(program(&[]).get_program())
        .output()
        .unwrap();
    assert_eq!(link.call("GET k"), "restored", "{import:?}");
}

/// Goal: a recovery keeps the record of the last save, so the next start knows its own dump.
#[test]
fn a_recovered_server_starts_beside_its_dump() {
    let mut server = Server::new();
    server.start(&[]).check(&[("INCR n", "1"), ("SAVE", "OK"), ("INCR n", "2")]);
    server.kill();
    let recovered = program(&["recover", "--yes", "--data-dir"]).arg(server.path("kvorum")).output().unwrap();
    assert!(recovered.status.success(), "{recovered:?}");
    server.start(&[]).check(&[("GET n", "2")]);
    assert!(!server.log().contains("is not loaded"), "{}", server.log());
}

#[test]
fn a_choice_of_the_files_acts_once() {
    let mut server = Server::new();
    server.start(&[]).check(&[("INCR n", "1"), ("SAVE", "OK"), ("INCR n", "2")]);
    for (side, count) in [("files", "2"), (" Files\r", "3"), ("files", "4"), ("", "5"), ("files", "2")] {
        server.start_from(side, &[]).check(&[("INCR n", count)]);
    }
    server.set("KVORUM_START_FROM", "dump");
    server.exits(&[], 78, "expected files or store");
}

#[test]
fn a_store_without_writes_loads_a_dump() {
    for lines in [&[][..], &["HSET h a 1", "HSETEX h PX 300 FIELDS 1 b 1", "SAVE"]] {
        let mut server = Server::new();
        let mut link = server.start(&["--save", "--notify-keyspace-events Eh"]);
        let mut subscriber = server.connect();
        subscriber.call("SUBSCRIBE __keyevent@0__:hexpired");
        if !link.calls(lines).is_empty() {
            assert!(subscriber.text().contains("hexpired"));
        }
        server.stop();
        fs::write(server.path("dump.rdb"), backup()).unwrap();
        server.start(&["--save"]).check(&[("KEYS *", "[k]")]);
    }
}

/// Goal: a snapshot does not tell which of its revisions were expiries.
#[test]
fn an_expired_field_is_no_write_after_a_snapshot() {
    let mut server = Server::new();
    let mut link = server.start(&["--save", "--notify-keyspace-events Eh"]);
    let mut subscriber = server.connect();
    subscriber.call("SUBSCRIBE __keyevent@0__:hexpired");
    link.calls(&["HSET h a 1", "HSETEX h PX 1000 FIELDS 1 b 1", "SAVE"]);
    assert!(subscriber.text().contains("hexpired"));
    server.administer(&["snapshot", "take"]);
    server.stop();
    server.start(&["--save"]);
    server.stop();
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    server.start(&["--save"]).check(&[("KEYS *", "[k]")]);
}

/// Goal: a member applies only the flags that have changed, so the load must keep the limit. A raised one acts before the
/// old one can evict.
#[test]
fn a_load_keeps_the_limits() {
    let mut source = Server::new();
    let mut link = source.start(&[]);
    link.set_pages(0..64 * 4).unwrap();
    link.check(&[("SAVE", "OK")]);
    let mut server = Server::new();
    server.set("KVORUM_PEER__LISTEN", free_port());
    let flags = ["--maxmemory 2mb", "--maxmemory-policy allkeys-lru"];
    server
        .start(&flags)
        .check(&[("CONFIG SET proto-max-bulk-len 2mb", "OK"), ("CONFIG SET announce-cluster no", "OK")]);
    server.stop();
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    server.start(&flags).check(&[
        ("GET k", "restored"),
        ("CONFIG GET maxmemory", "[maxmemory 2097152]"),
        ("CONFIG GET proto-max-bulk-len", "[proto-max-bulk-len 2097152]"),
        ("CONFIG GET announce-cluster", "[announce-cluster no]"),
    ]);
    server.stop();
    fs::copy(source.path("dump.rdb"), server.path("dump.rdb")).unwrap();
    server.start(&["--maxmemory 64mb", flags[1]]).check(&[("DBSIZE", "256")]);
}

/// Goal: a start that does not select a dump leaves it unknown, and a rejection outlasts any flags. Version 0.5 has recorded
/// both alike.
#[test]
fn a_dump_counts_once_the_flags_select_it() {
    const APPENDING: [&str; 2] = ["--appendonly yes", "--save"];
    let mut server = Server::new();
    server.start(&APPENDING).check(&[("SET k stored", "OK")]);
    server.stop();
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    fs::File::open(server.path("dump.rdb")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    for is_first in [true, false] {
        server.start(&APPENDING).check(&[("GET k", "stored")]);
        assert_eq!(server.log().contains("is not loaded"), is_first);
    }
    server.stop();
    server.exits(&["--save"], UNDECIDED, "KVORUM_START_FROM=files");
    server.start_from("store", &["--save"]);
    for flags in [&["--save"][..], &APPENDING, &["--save"]] {
        server.start(flags).check(&[("GET k", "stored")]);
    }

    let as_of_0_5 = |server: &mut Server| {
        server.stop();
        let record = fs::read_to_string(server.path("kvorum/redis.json")).unwrap();
        fs::write(server.path("kvorum/redis.json"), record.replace("is_rejected", "unknown")).unwrap();
    };
    // No later step may take the dump for one from before the last write.
    fs::write(server.path("dump.rdb"), fs::read(server.path("dump.rdb")).unwrap()).unwrap();
    as_of_0_5(&mut server);
    server.start(&["--save"]).check(&[("GET k", "stored")]);
    server.start(&APPENDING);
    as_of_0_5(&mut server);
    server.start(&APPENDING).check(&[("GET k", "stored")]);
    server.stop();
    server.exits(&["--save"], UNDECIDED, "KVORUM_START_FROM=files");
    server.start_from("files", &["--save"]).check(&[("GET k", "restored")]);
}

/// Goal: files that cannot be read may be newer. Only the user can reject them, and that lasts.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn unreadable_files_end_the_start() {
    for name in ["dump.rdb", "appendonlydir/appendonly.aof.1.base.rdb"] {
        let flags = [if name == "dump.rdb" { "--appendonly no" } else { "--appendonly yes" }];
        let mut server = Server::behind_shim();
        server.start(&flags).check(&[("SET k stored", "OK")]);
        server.stop();
        let path = server.path(name);
        let replace = |mode| {
            _ = fs::remove_file(&path);
            fs::write(&path, backup()).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        };
        replace(0o000);
        server.exits(&flags, 74, "Permission denied");
        server.assert_logged(name);
        server.start_from("store", &flags).check(&[("GET k", "stored")]);
        server.start(&flags).check(&[("GET k", "stored")]);
        server.kill();
        replace(0o000);
        server.exits(&flags, 74, "KVORUM_START_FROM=store");
        replace(0o600);
        server.start_from("files", &flags).check(&[("GET k", "restored")]);
    }
}

/// Goal: this also holds after a start with a peer listener that nobody has joined.
#[test]
fn a_server_that_founds_a_cluster_loads_changed_files() {
    let mut server = Server::new();
    server.start(&[]).check(&[("SET k old", "OK")]);
    server.set("KVORUM_PEER__LISTEN", free_port());
    for _ in 0..2 {
        server.stop();
        fs::write(server.path("dump.rdb"), backup()).unwrap();
        server.start(&[]).check(&[("GETSET k old", "restored")]);
    }
}

#[test]
fn a_server_leaves_the_store_of_its_neighbour() {
    let mut server = Server::new();
    server.start(&["--dbfilename queue.rdb"]).check(&[("RPUSH jobs a", "1")]);
    server.stop();
    server.start(&["--dbfilename queue.rdb", "--appendfilename unused.aof"]).check(&[("LLEN jobs", "1")]);
    server.stop();
    server.exits(&["--dbfilename cache.rdb", "--save"], UNDECIDED, "KVORUM_DATA__DIR");
    fs::rename(server.path("queue.rdb"), server.path("moved.rdb")).unwrap();
    server.start(&["--dbfilename moved.rdb"]).check(&[("RPUSH jobs b", "2")]);
    server.start_from("store", &[]).check(&[("RPUSH jobs c", "3")]);
    server.start(&[]).check(&[("LLEN jobs", "3")]);
}

/// Goal: the files replace a damaged store on request, but never open a server that its stored users have guarded.
#[test]
fn the_files_replace_a_damaged_store() {
    for has_users in [false, true] {
        let mut server = Server::new();
        let mut link = server.start(&[]);
        link.check(&[("SET k saved", "OK"), ("SAVE", "OK")]);
        if has_users {
            link.check(&[("ACL SETUSER default resetpass >secret", "OK")]);
            server.wait_until(|server| has(&server.path("kvorum/redis.json"), "\"has_stored_users\": true"));
        }
        server.kill();
        fs::write(server.path("kvorum/wal").join(&server.names("kvorum/wal")[0]), "cut").unwrap();
        assert!(server.try_start(&[]).is_none());
        server.assert_logged("start once with KVORUM_START_FROM=files");
        server.set("KVORUM_START_FROM", "files");
        if has_users {
            server.exits(&[], UNDECIDED, "--requirepass");
        }
        let flags = Vec::from_iter(has_users.then_some("--requirepass new"));
        server.start(&flags).check(&[("AUTH default new", "OK"), ("GET k", "saved")]);
        assert!(server.names("kvorum").iter().any(|name| name.starts_with("lost-")));
    }
}

/// Goal: files that replace the keys of a store, or a damaged store, leave the way back to the last release open. Only a
/// volume without a store begins at the highest level.
#[test]
fn a_load_keeps_the_feature_level() {
    let dump = backup();
    let level = |mut link: Link| {
        link.check(&[("GET k", "restored")]);
        link.call("INFO everything").lines().find_map(|line| line.strip_prefix("raft_level:")?.parse().ok())
    };
    for (max_level, expected) in [(Level::FLOOR.0, Level::FLOOR.0), (0, Level::LATEST.0)] {
        let mut server = Server::new();
        server.set("KVORUM_CLUSTER__MAX_LEVEL", max_level);
        fs::write(server.path("dump.rdb"), &dump).unwrap();
        server.start(&[]).check(&[("SET k earlier", "OK")]);
        server.stop();
        server.set("KVORUM_CLUSTER__MAX_LEVEL", 0);
        fs::write(server.path("dump.rdb"), &dump).unwrap();
        assert_eq!(level(server.start(&[])), Some(expected));
        server.kill();
        fs::write(server.path("kvorum/wal").join(&server.names("kvorum/wal")[0]), "cut").unwrap();
        assert_eq!(level(server.start_from("files", &[])), Some(expected));
        server.assert_logged("moved the earlier store aside");
    }
}

/// Goal: an archive of a running server may have a whole log from before its dump.
#[test]
fn a_store_that_is_older_than_its_dump_is_not_served() {
    let mut server = Server::new();
    server.start(&[]).check(&[("SET k old", "OK")]);
    server.stop();
    assert!(
        Command::new("cp")
            .arg("-r")
            .args([server.path("kvorum/wal"), server.path("wal")])
            .status()
            .unwrap()
            .success()
    );
    server.start(&[]).check(&[("SET k new", "OK")]);
    server.stop();
    fs::remove_dir_all(server.path("kvorum/wal")).unwrap();
    fs::rename(server.path("wal"), server.path("kvorum/wal")).unwrap();
    server.exits(&[], UNDECIDED, "the store lacks");
    server.start_from("files", &[]).check(&[("GET k", "new")]);
}

/// Goal: no missing or damaged file costs a key, and the next stop leaves whole files again.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn damage_never_empties_the_store() {
    let backup = backup();
    let contents = [None, Some(&b""[..]), Some(b"*3\r\n"), Some(&backup[..backup.len() - 3])];
    for file in
        ["dump.rdb", "appendonlydir/appendonly.aof.manifest", "appendonlydir/appendonly.aof.1.base.rdb"]
    {
        for content in contents {
            let flags = [if file == "dump.rdb" { "--appendonly no" } else { "--appendonly yes" }];
            let mut server = Server::new();
            server.start(&flags).check(&[("SET k stored", "OK")]);
            server.stop();
            content
                .map_or_else(
                    || fs::remove_file(server.path(file)),
                    |bytes| fs::write(server.path(file), bytes),
                )
                .unwrap();
            if file.ends_with("base.rdb") {
                fs::write(
                    server.path(&file.replace("base.rdb", "incr.aof")),
                    "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n",
                )
                .unwrap();
            }
            let is_damaged = content.is_some_and(|bytes| !bytes.is_empty()) || file.ends_with("base.rdb");
            if is_damaged {
                server.exits(&flags, 74, "KVORUM_START_FROM=store");
            }
            server.start_from(if is_damaged { "store" } else { "" }, &flags).check(&[("GET k", "stored")]);
            server.assert_logged("is not loaded");
            server.stop();
            assert!(
                has(&server.path("dump.rdb"), "stored") && !server.path("dump.rdb.before-load-1").exists()
            );
            fs::remove_dir_all(server.path("kvorum")).unwrap();
            server.start(&flags).check(&[("GET k", "stored")]);
        }
    }
}
