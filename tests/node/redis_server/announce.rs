//! Applications that probe or configure their server.

use std::fs;

use super::server::Server;
use crate::harness::link::Link;
use crate::harness::program;
use crate::harness::redis::Redis;
use crate::harness::shards::pair;

#[track_caller]
fn announces(mut link: Link) -> bool {
    let is_on = link.call("CONFIG GET announce-cluster") == "[announce-cluster yes]";
    for command in ["INFO", "SLOTS", "SHARDS", "NODES", "MYID", "KEYSLOT k"] {
        let reply = link.call(&format!("CLUSTER {command}"));
        assert_eq!(reply == "-ERR This instance has cluster support disabled", !is_on, "{command}: {reply}");
    }
    is_on
}

/// Runs the command line in the server's directory, and returns all its output.
fn run(server: &Server, line: &str) -> String {
    let output = program(&Vec::from_iter(line.split(' '))).current_dir(server.path("")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn only_the_files_of_a_standalone_redis_turn_it_off() {
    let Some(redis) = Redis::find("7.2") else { return };
    let cases = [
        ("--appendonly no", None, false),
        ("--appendonly yes", None, false),
        ("--appendonly yes --aof-use-rdb-preamble no", None, false),
        ("--appendonly no", Some(("KVORUM_RESP__CLUSTER_MODE", "true")), true),
        ("--appendonly no", Some(("KVORUM_ANNOUNCE_CLUSTER", "yes")), true),
    ];
    for (flags, variable, is_on) in cases {
        let mut server = Server::new();
        server.with_real(&redis, flags, |link| link.call("SET k v"));
        if let Some((name, value)) = variable {
            server.set(name, value);
        }
        for _ in 0..2 {
            assert_eq!(
                announces(server.start(&Vec::from_iter(flags.split(' ')))),
                is_on,
                "{flags} {variable:?}"
            );
        }
    }
    let mut server = Server::new();
    assert!(announces(server.start(&[])));
    server.stop();
    server.with_real(&redis, "--appendonly no", |link| link.call("SET k v"));
    fs::copy(server.path("dump.rdb"), server.path("redis.rdb")).unwrap();
    assert!(announces(server.start(&[])), "the store is not new");
    let import = format!("import redis.rdb --overwrite --url redis://{}", server.address);
    assert!(run(&server, &import).contains("CONFIG SET announce-cluster no"));
    assert!(!announces(server.start(&["--announce-cluster no"])));
    assert!(!run(&server, &import).contains("announce-cluster"));
}

#[test]
fn the_choice_travels_with_the_data() {
    for (word, is_on) in [("no", false), ("yes", true)] {
        let mut server = Server::new();
        server
            .start(&["--appendonly yes"])
            .check(&[(&format!("CONFIG SET announce-cluster {word}"), "OK"), ("SET k v", "OK")]);
        run(&server, "backup backup.snap --data-dir kvorum");
        run(&server, "export export.rdb --data-dir kvorum");
        server.stop();
        for (file, name) in
            [("dump.rdb", "dump.rdb"), ("export.rdb", "dump.rdb"), ("appendonlydir", "appendonlydir")]
        {
            let mut other = Server::new();
            fs::rename(server.path(file), other.path(name)).unwrap();
            assert_eq!(announces(other.start(&[])), is_on, "{file}");
        }
        let mut restored = Server::new();
        restored.set("KVORUM_CLUSTER__RESTORE_FROM", server.path("backup.snap").display());
        assert_eq!(announces(restored.start(&[])), is_on);
    }
}

#[test]
fn the_choice_covers_all_shards() {
    let (_places, [mut first, mut second]) = pair();
    Link::to_node(&mut second).check(&[("CONFIG SET announce-cluster no", "OK")]);
    assert!(!announces(Link::to_node(&mut first)) && !announces(Link::to_node(&mut second)));
}

#[test]
fn a_server_is_a_master_already() {
    Server::new().start(&[]).check(&[
        ("REPLICAOF NO ONE", "OK"),
        ("slaveof no one", "OK"),
        ("REPLICAOF 127.0.0.1 1", "-ERR Kvorum replicates only among its members"),
    ]);
}

#[test]
fn a_denied_setting_is_logged_once_and_without_secrets() {
    let mut server = Server::new();
    let mut link = server.start(&[]);
    link.check(&[("ACL SETUSER app on >a ~* +@read", "OK"), ("AUTH app a", "OK")]);
    let changes = [
        "notify-keyspace-events KEA",
        "requirepass hidden",
        "hidden 1",
        "maxmemory hidden",
        "maxmemory-policy noeviction",
    ];
    for change in changes.repeat(2) {
        link.check(&[(&format!("CONFIG SET {change}"), "-NOPERM")]);
    }
    server.stop();
    let log = server.log();
    assert!(log.matches("a client may not change").count() == 3 && !log.contains("hidden"), "{log}");
    assert!(log.replace('\'', "").contains("redis-cli CONFIG SET notify-keyspace-events KEA"), "{log}");
}
