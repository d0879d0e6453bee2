//! `rename-command`, CONFIG and SHUTDOWN.

use std::fs;

use super::data::write_commands;
use super::dumps::{has, members};
use super::server::Server;
use crate::harness::dashboard::reply;
use crate::harness::http::Connection;
use crate::harness::ports::free_port;

const UNKNOWN: &str = "-ERR unknown command";

/// Goal: a command has only its new name on every way in, and in the append-only file of Redis.
#[test]
fn renames_hold_everywhere() {
    let mut server = Server::new();
    let http = free_port();
    server.set("KVORUM_HTTP__LISTEN", http);
    write_commands(&server, &["plus n"]);
    let lines = ["FLUSHALL \"\"", "DEBUG ''", "CONFIG Secret", "incr plus"]
        .map(|line| format!("rename-command {line}\n"));
    fs::write(server.path("redis.conf"), lines.concat()).unwrap();
    let mut link = server.start(&["redis.conf", "--timeout 900"]);
    let replies = link.calls(&["PLUS n", "INCR n", "plus n"]);
    assert!(replies[0] == "2" && replies[1].starts_with(UNKNOWN) && replies[2] == "3", "{replies:?}");
    link.check(&[
        ("CONFIG GET timeout", UNKNOWN),
        ("secret GET timeout", "[timeout 900]"),
        ("COMMAND INFO flushall config|get secret", "[nil nil nil]"),
        ("MULTI", "OK"),
        ("flushAll", UNKNOWN),
        ("EXEC", "-EXECABORT"),
    ]);
    assert!(link.eval("return redis.call('FLUSHALL')", "0").contains("Unknown Redis command"));
    assert_eq!(link.eval("return redis.call('plus', 'n')", "0"), "4");
    let send = |method, path, kind, body: &str| {
        Connection::open(http).send(method, path, &[("Content-Type", kind)], body.as_bytes())
    };
    let console = |form| reply(&send("POST", "/console", "application/x-www-form-urlencoded", form));
    assert!(console("command=INCR+n").contains("unknown command"));
    assert_eq!(console("command=plus+n"), "(integer) 5");
    let run = |body| send("POST", "/v1/command", "application/json", body).status;
    assert_eq!([r#"{"command":["FLUSHALL"]}"#, r#"{"command":["plus","n"]}"#].map(run), [400, 200]);
    assert_eq!(send("DELETE", "/v1/kv?confirm=all", "application/json", "").status, 403);
    link.check(&[("GET n", "6")]);
}

/// Goal: new names, declared users and a new password hold at every member.
#[test]
fn members_agree() {
    let mut servers = members(&["--rename-command RPUSH add", "--user app on >a ~list +@all -@admin"]);
    servers[1].connect().check(&[("CONFIG SET requirepass new", "OK"), ("GET k", "v")]);
    for server in &mut servers {
        server.connect().check(&[
            ("GET k", "-NOAUTH"),
            ("AUTH new", "OK"),
            ("AUTH app a", "OK"),
            ("GET k", "-NOPERM"),
            ("RPUSH list x", UNKNOWN),
            ("MULTI", "OK"),
            ("add list x", "QUEUED"),
            ("LPOP list", "QUEUED"),
            ("EXEC", "[1 x]"),
        ]);
    }
}

/// Goal: CONFIG SET changes all of its directives or none, and never a path or a listener.
#[test]
fn config_takes_tuning_and_no_paths() {
    let mut server = Server::new();
    let mut link = server.start(&["--save 900 1", "--save 60 5", "--masterauth secret"]);
    let dir = fs::canonicalize(server.path("")).unwrap();
    link.check(&[("CONFIG GET dir save", &format!("[dir {} save 900 1 60 5]", dir.display()))]);
    assert!(!link.call("CONFIG GET *").contains("secret"));
    let rejected = "dir dbfilename appenddirname appendfilename aclfile logfile pidfile include unixsocket bind port \
        tls-port tls-key-file cluster-config-file enable-protected-configs user rename-command save loglevel appendonly";
    for name in rejected.split(' ') {
        link.check(&[(&format!("CONFIG SET hz 99 {name} 7"), "-ERR CONFIG SET failed")]);
    }
    link.check(&[
        ("CONFIG SET appendfsync always", "-ERR"),
        ("CONFIG GET hz", "[hz 10]"),
        ("CONFIG SET hz 50 loglevel WARNING maxmemory 9mb save ", "OK"),
        ("CONFIG GET hz loglevel save", "[hz 50 loglevel warning save ]"),
    ]);
    server.stop();
    assert!(!server.log().contains("stopping") && !server.path("dump.rdb").exists());
}

/// Goal: a new password holds at once and until the next start, and its author stays logged in.
#[test]
fn config_sets_the_password() {
    for flag in ["--save", "--requirepass old", "--user default on >old ~* +@all"] {
        let mut server = Server::new();
        let mut link = server.start(&[flag]);
        link.check(&[("AUTH default old", "OK"), ("CONFIG SET requirepass new", "OK"), ("SET k v", "OK")]);
        server.connect().check(&[("GET k", "-NOAUTH"), ("AUTH old", "-WRONGPASS"), ("AUTH new", "OK")]);
        link.check(&[("CONFIG SET requirepass ", "OK")]);
        server.connect().check(&[("GET k", "v"), ("CONFIG SET requirepass new", "OK")]);
        server.start(&[flag]).check(&[("AUTH default old", "OK"), ("GET k", "v")]);
    }
}

/// Goal: the options and the directives decide whether a stop writes the dump. The store keeps its keys in any case.
#[test]
fn shutdown_saves_as_redis_does() {
    for (flag, line, saves) in [
        ("--hz 10", "SHUTDOWN", true),
        ("--hz 10", "SHUTDOWN NOSAVE NOW", false),
        ("--save", "SHUTDOWN", false),
        ("--save", "SHUTDOWN save", true),
        ("--shutdown-on-sigterm nosave now", "", false),
    ] {
        let mut server = Server::new();
        let mut link = server.start(&[flag]);
        link.check(&[
            ("SHUTDOWN SAVE NOSAVE", "-ERR syntax"),
            ("SHUTDOWN ABORT", "-ERR No shutdown"),
            ("SET k stored", "OK"),
        ]);
        link.check(&[("MULTI", "OK"), ("SHUTDOWN", "-ERR Command not allowed"), ("DISCARD", "OK")]);
        if line.is_empty() {
            server.stop();
        } else {
            link.begin(&[line]);
            assert_eq!(link.rest(), b"");
            assert!(server.wait().success());
        }
        assert_eq!(has(&server.path("dump.rdb"), "stored"), saves, "{flag} {line}");
        server.start(&[]).check(&[("GET k", "stored")]);
    }
}
