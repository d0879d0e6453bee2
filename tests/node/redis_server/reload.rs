//! Files that a user has replaced while the server was stopped.

use std::fs;
use std::process::Command;
use std::time::Duration;

use super::dumps::has;
use super::server::Server;
use crate::harness::http::Connection;
use crate::harness::ports::free_port;
use crate::harness::program;
use crate::harness::shim::{self, SlowDisk};

/// A dump with the key `k` and the function `restored`.
fn backup() -> Vec<u8> {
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

/// Goal: where a load could lose a write, the store and the file both stay, and the command in the warning loads the file.
#[test]
fn in_doubt_both_are_kept() {
    let backup = backup();
    for doubt in ["write", "function", "appendonly", "dbfilename", "no record"] {
        let mut server = Server::new();
        let mut link = server.start(&[match doubt {
            "appendonly" => "--appendonly yes",
            "dbfilename" => "--dbfilename other.rdb",
            _ => "--appendonly no",
        }]);
        link.check(&[("SET k stored", "OK"), ("SAVE", "OK")]);
        match doubt {
            "write" => _ = link.call("SET late 1"),
            "function" => _ = link.load_function("late", "return 1"),
            "no record" => fs::remove_file(server.path("kvorum/redis.json")).unwrap(),
            _ => {}
        }
        server.kill();
        fs::write(server.path("dump.rdb"), &backup).unwrap();
        let mut link = server.start(&[]);
        assert_eq!(link.call("GET k"), "stored", "{doubt}");
        let log = server.log();
        let arguments = log.split_once("run `kvorum ").unwrap().1.split('`').next().unwrap();
        let import = Command::new("sh")
            .args(["-c", &format!("\"$0\" {arguments}")])
            .arg(program(&[]).get_program())
            .output()
            .unwrap();
        assert_eq!(link.call("GET k"), "restored", "{import:?}");
        server.stop();
        assert_eq!(fs::read(server.path("dump.rdb.kept-1")).unwrap(), backup);
    }
}

/// Goal: no missing or damaged file costs a key, and the next stop leaves whole files again.
#[test]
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
            server.start(&flags).check(&[("GET k", "stored")]);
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
