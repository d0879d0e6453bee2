//! Files and flags in the syntax of Redis.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;

use rustix::process::{Pid, Signal, kill_process};

use super::server::Server;
use crate::harness::authority::Authority;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::require::skip;
use crate::harness::{Node, PATIENCE, eventually, program};

const READY: &str = "Ready to accept connections";

/// Goal: flags override the file, and a start without either returns to the defaults of Redis.
#[test]
fn directives_apply_at_every_start() {
    let mut server = Server::new();
    fs::write(server.path("more.conf"), "notify-keyspace-events 'KA'\nslowlog-max-len 7").unwrap();
    fs::write(server.path("redis.conf"), "# it's a note\r\nMAXMEMORY 1gb\r\n\r\ninclude more.conf\r\nhz 50")
        .unwrap();
    let flags = [
        "redis.conf",
        "--maxmemory",
        "64m",
        "--save",
        "",
        "--save",
        "--maxmemory-policy allkeys-lfu",
        "--appendfsync",
        "always",
    ];
    let get = "CONFIG GET appendfsync maxmemory* notify* slowlog-max-len";
    server.start(&flags).check(&[(get, "[appendfsync always maxmemory 64000000 maxmemory-policy allkeys-lfu notify-keyspace-events AK slowlog-max-len 7]")]);
    assert!(
        server.log().contains("\"hz\"") && server.log().matches(" listens").count() == 1,
        "{}",
        server.log()
    );
    server.start(&[]).check(&[(get, "[appendfsync everysec maxmemory 0 maxmemory-policy noeviction notify-keyspace-events  slowlog-max-len 1000]")]);
    server.set("KVORUM_STORE__MAX_BYTES", "1MiB");
    server.start(&flags).check(&[("CONFIG GET maxmemory", "[maxmemory 1048576]")]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn io_threads_start_threads() {
    let mut server = Server::new();
    for (flags, has_many) in [(["--io-threads", "1"], false), (["--io-threads", "40"], true)] {
        server.start(&flags).check(&[("SET key value", "OK"), ("GET key", "value")]);
        let threads = fs::read_dir(format!("/proc/{}/task", server.pid().as_raw_nonzero())).unwrap().count();
        assert_eq!(threads >= 40, has_many, "{threads} threads");
    }
}

/// Goal: a directive that cannot hold ends the start before any write, and its error shows no password.
#[test]
fn no_restriction_is_ignored() {
    let mut server = Server::new();
    fs::write(server.path("loop.conf"), "include loop.conf").unwrap();
    fs::write(server.path("quote.conf"), "\nrequirepass \"secret").unwrap();
    fs::write(server.path("users.acl"), "user a on\n\nuser b on >secret (+get ~a)").unwrap();
    for (line, text) in [
        ("--user app on secret", "rule 2"),
        ("--user app on >secret %X~a", "rule 3"),
        ("--user app on --user APP off", "earlier line"),
        ("--user app on --aclfile users.acl", "either"),
        ("--aclfile users.acl", "users.acl:3"),
        ("--aclfile quote.conf", "line 2"),
        ("--aclfile missing", "cannot read"),
        ("--rename-command FLUSHAL secret", "no such command"),
        ("--rename-command FLUSHALL get", "another command"),
        ("--rename-command FLUSHALL", "new name"),
        ("--supervised upstart", "systemd"),
        ("--cluster-enabled yes", "KVORUM_RESP__CLUSTER_MODE"),
        ("--requirepas secret", "unknown directive"),
        ("--requirepass=secret", "a space"),
        ("--requirepass", "one value"),
        ("--requirepass --appendonly yes", "one value"),
        ("--hz --requirepass secret", "next flag"),
        ("--maxmemory 1GiB", "memory value"),
        ("--databases 0", "out of range"),
        ("--dir missing", "`dir`"),
        ("--port 0", "nowhere"),
        ("--unixsocketperm 888", "octal"),
        ("loop.conf", "circular"),
        ("quote.conf", "line 2"),
    ] {
        server.exits(&line.split(' ').collect::<Vec<_>>(), 78, text);
        assert!(!server.log().contains("secret") && !server.path("kvorum").exists(), "{line}");
    }
    let plain = program(&["--maxmemory", "1gb"]).output().unwrap();
    assert!(String::from_utf8_lossy(&plain.stderr).contains("kvorum redis-server"));
}

/// Goal: every directive of the real servers is accepted with its default, and so are their stock files.
#[test]
fn stock_configurations_start() {
    for (product, version) in [("Redis", "7.2"), ("Redis", "8"), ("Valkey", "9")] {
        let Some(real) = Redis::find_product(product, version) else { return skip("no Redis or Valkey") };
        let mut server = Server::new();
        let redis = Redis::start(&real, &server.path(""));
        let mut link = redis.connect();
        link.begin(&["CONFIG GET *"]);
        let mut text = fs::read_to_string(real.with_file_name("../etc/redis.conf")).unwrap_or_default();
        for pair in link.tree().items().chunks(2) {
            text += &format!("\n{} {:?}", pair[0].text(), pair[1].text());
        }
        drop(redis);
        fs::write(server.path("redis.conf"), text).unwrap();
        server.start(&["redis.conf"]).check(&[("INCR n", "1")]);
    }
}

/// Goal: a socket needs no port and asks for the password. Another server cannot take it, but a restart can.
#[test]
fn a_unix_socket_serves_clients() {
    let mut server = Server::new();
    let socket = server.path("r.sock");
    let path = socket.to_str().unwrap();
    server.spawn(&["--port 0", "--unixsocket r.sock", "--unixsocketperm 660", "--requirepass a"]);
    server.wait_until(|server| server.log().contains(READY));
    Server::new().exits(&["--unixsocket", path], 74, "in use");
    Link::to_socket(&socket).check(&[("INCR n", "-NOAUTH"), ("AUTH a", "OK"), ("INCR n", "1")]);
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o660);
    server.kill();
    let plain = Node::start_with(&server.path("plain"), &[("resp.unix_socket", path)]);
    Link::to_socket(&socket).check(&[("INCR n", "1")]);
    plain.terminate();
    assert!(!socket.exists());
}

/// Goal: a TLS port opens beside the plain one, and by default needs an authority for clients.
#[test]
fn a_tls_port_opens_beside_the_plain_one() {
    let mut server = Server::new();
    let authority = Authority::new();
    authority.give(&server.path("cert"), &server.path("key"));
    fs::write(server.path("ca"), &authority.pem).unwrap();
    fs::write(server.path("in"), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n").unwrap();
    let address = free_port();
    let flags = [
        "--tls-auth-clients no",
        "--tls-port",
        &address.port().to_string(),
        "--tls-cert-file cert",
        "--tls-key-file key",
    ];
    server.exits(&flags[1..], 78, "tls-ca-cert-file");
    let mut plain = server.start(&flags);
    let import = program(&["import", "in", "--ca", "ca", "--url", &format!("rediss://{address}")])
        .current_dir(server.path(""))
        .output()
        .unwrap();
    assert!(import.status.success(), "{import:?}");
    plain.check(&[("GET k", "v")]);
}

/// Goal: a daemon outlives its command, and its PID file leads to it.
#[test]
fn a_daemon_has_a_log_and_a_pid_file() {
    let mut server = Server::new();
    server.exits(&["--daemonize yes", "--pidfile pid", "--logfile own.log"], 0, "");
    let read = |name| fs::read_to_string(server.path(name)).unwrap();
    eventually("the start", || read("own.log").contains(READY).then_some(()));
    let reply = server.connect().call("PING");
    kill_process(Pid::from_raw(read("pid").trim().parse().unwrap()).unwrap(), Signal::TERM).unwrap();
    eventually("the end", || (!server.path("pid").exists()).then_some(()));
    assert_eq!(reply, "PONG");
}

/// Goal: systemd and test fixtures learn of the start as they do from Redis, and a supervised server is no daemon.
#[test]
fn readiness_is_announced() {
    let mut server = Server::new();
    let systemd = UnixDatagram::bind(server.path("notify")).unwrap();
    systemd.set_read_timeout(Some(PATIENCE)).unwrap();
    server.set("NOTIFY_SOCKET", server.path("notify").display());
    server.spawn(&["--supervised systemd", "--daemonize yes", "--loglevel warning"]);
    let mut message = [0; 100];
    let length = systemd.recv(&mut message).unwrap();
    assert!(message[..length].ends_with(b"\nREADY=1\n"));
    server.connect().check(&[("INCR n", "1")]);
    let line = fs::read_to_string(server.path("out")).unwrap();
    assert!(line.starts_with(&format!("{}:M ", server.pid().as_raw_nonzero())), "{line}");
    assert!(line.ends_with(&format!(" * {READY} tcp\n")), "{line}");
}

/// Goal: a setting that a user may count on in vain starts the server with a warning.
#[test]
fn surprises_are_warnings() {
    let mut server = Server::new();
    server.start(&["--databases 32", "--syslog-enabled yes", "--save 60"]).check(&[("SELECT 16", "-ERR")]);
    for text in ["16 databases", "nothing goes to syslog", "pairs of seconds"] {
        server.assert_logged(text);
    }
}
