//! The keys that an import writes, and those that it leaves alone.

use std::collections::BTreeSet;
use std::io::Read;
use std::process::{Child, Stdio};
use std::sync::mpsc;

use super::servers::{Servers, counts, reason};
use crate::harness::authority::Authority;
use crate::harness::ports::free_port;
use crate::harness::replies::words;

/// Enough elements for several parts.
const LARGE: usize = 2_500;

/// The index at which the second part of a large list starts.
const SECOND_PART: &str = "1000";

fn element(number: usize) -> String {
    format!("{number:040}")
}

fn push_large_list(servers: &mut Servers) {
    servers.source.number(&format!("RPUSH large {}", words(LARGE, element)));
}

/// Goal: all types, databases and deadlines arrive, from a user who cannot write. A second run writes nothing.
#[test]
fn everything_is_copied_without_a_write_to_the_source() {
    let Some(mut servers) = Servers::start(&[], &[]) else { return };
    push_large_list(&mut servers);
    let binary = |words: &[&[u8]]| words.iter().map(|word| word.to_vec()).collect();
    servers.source.send(&[binary(&[b"HSET", b"\xff\0\r\n", b"\xfe", b"\0\xff"])]);
    servers.source.reply();
    let replies = servers.source.calls(&[
        "SET text hello PX 900000",
        "SET empty ",
        &format!("SET long {}", "x".repeat(200_000)),
        "PFADD visitors a b c",
        "HSET hash a 1 b 2",
        "RPUSH list b a b",
        "SADD set 3 1 2",
        "ZADD scores -inf a 0.1 b 1e300 c",
        &format!("HSET large-hash {}", words(LARGE, |n| format!("{} {n}", element(n)))),
        &format!("SADD large-set {}", words(LARGE, element)),
        &format!("ZADD large-scores {}", words(LARGE, |n| format!("{n}.5 {}", element(n)))),
        &format!("MSET {}", words(1_200, |n| format!("key:{n} {n}"))),
        "EXPIRE hash 900",
        "EXPIRE large 900",
        "SELECT 15",
        "SET text other",
        "SELECT 0",
        "ACL SETUSER reader on >secret ~* +@read +select +info",
    ]);
    assert!(!replies.iter().any(|reply| reply.starts_with('-')), "{replies:?}");
    let changes = servers.source.info("persistence", "rdb_changes_since_last_save");
    let arguments = format!("redis://reader:secret@{} --json", servers.source_address);

    assert_eq!(counts(&servers.run(&arguments, 0)), [1_214, 0, 1_214]);
    assert_eq!(servers.source.call("ACL LOG"), "[]", "Redis has denied a command");
    assert_eq!(servers.source.info("persistence", "rdb_changes_since_last_save"), changes);
    for line in [
        "DBSIZE",
        "MGET text empty long key:0 key:1199",
        "PFCOUNT visitors",
        "HGETALL hash",
        "LRANGE list 0 -1",
        "LRANGE large 0 -1",
        "SMEMBERS set",
        "ZRANGE scores 0 -1 WITHSCORES",
        "ZRANGE large-scores 0 -1 WITHSCORES",
        &format!("HMGET large-hash {}", words(LARGE, element)),
        &format!("SMISMEMBER large-set {}", words(LARGE, element)),
    ] {
        servers.same(line);
    }
    for key in ["text", "hash", "large", "list"] {
        servers.same(&format!("PEXPIRETIME {key}"));
    }
    servers.target.send(&[binary(&[b"HGET", b"\xff\0\r\n", b"\xfe"])]);
    assert_eq!(servers.target.reply(), b"$2\r\n\0\xff\r\n");
    servers.target.check(&[("SELECT 15", "OK"), ("GET text", "other"), ("DBSIZE", "1")]);

    // PFCOUNT has changed its key in Redis.
    servers.source.number("DEL visitors");
    assert_eq!(counts(&servers.run(&arguments, 0)), [0, 1_213, 1_213]);
    assert_eq!(counts(&servers.run(&format!("redis://{}/15 --json", servers.source_address), 0)), [0, 1, 1]);
}

/// Goal: another value, type or TTL is a conflict until `--overwrite`, which leaves nothing of the old value.
#[test]
fn only_a_flag_overwrites() {
    let Some(mut servers) = Servers::start(&[], &[]) else { return };
    push_large_list(&mut servers);
    servers.source.calls(&["MSET equal 1 value 1 ttl 1 type 1", "HSET hash a 1"]);
    servers.target.calls(&["MSET equal 1 value 2 own 1", "SET ttl 1 EX 900", "SADD type 1", "HSET hash b 1"]);
    servers.target.number(&format!("RPUSH large {} other", words(LARGE - 1, element)));

    let report = servers.import("--json", 1);
    assert_eq!(counts(&report), [0, 1, 1]);
    for key in ["value", "ttl", "type", "hash", "large"] {
        assert!(reason(&report, key).contains("--overwrite"), "{key}");
    }
    servers.target.check(&[("GET value", "2"), ("HGETALL hash", "[b 1]"), ("LINDEX large -1", "other")]);
    let table = servers.import("", 1);
    assert!(
        table.contains("0\tvalue\tthe target has another") && table.contains("only in the target  1"),
        "{table}"
    );

    assert_eq!(counts(&servers.import("--json --overwrite", 0)), [5, 1, 6]);
    for line in ["MGET value type", "TTL ttl", "HGETALL hash", "LRANGE large 0 -1"] {
        servers.same(line);
    }
    assert_eq!(servers.target.call("GET own"), "1");
}

/// Goal: a run that ends within a large key leaves no part of it under its name. The next run cleans up.
#[test]
fn an_interrupted_import_can_be_repeated() {
    let Some(mut servers) = Servers::start(&[], &[]) else { return };
    push_large_list(&mut servers);
    let lost = servers.proxy(SECOND_PART, |_| false);
    assert!(servers.run(&format!("redis://{lost}"), 4).contains("run the import again"));
    assert_eq!(servers.target.number("DBSIZE"), 0);

    let (sender, receiver) = mpsc::channel::<Child>();
    let proxy = servers.proxy(SECOND_PART, move |_| {
        let mut import = receiver.recv().unwrap();
        import.kill().unwrap();
        import.wait().unwrap();
        false
    });
    let arguments = format!("redis://{proxy}");
    let mut command =
        servers.workspace.command(&format!("import {arguments} --url redis://{}", servers.target_address));
    let mut import = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut output = import.stdout.take().unwrap();
    sender.send(import).unwrap();
    assert_eq!(output.read_to_end(&mut Vec::new()).unwrap(), 0, "the import is killed before its report");
    assert!(servers.target.call("KEYS *").starts_with("[kvorum-import:"));
    assert_eq!(servers.target.number("EXISTS large"), 0);

    servers.run(&arguments, 0);
    assert_eq!(servers.same("KEYS *"), "[large]");
    servers.same("LRANGE large 0 -1");
}

/// Goal: keys that change during the import are listed, and a list that shifts between its parts is not published.
#[test]
fn changes_during_the_import_are_listed() {
    let Some(mut servers) = Servers::start(&[], &[]) else { return };
    push_large_list(&mut servers);
    servers.source.call("MSET kept 1 changed 1 deleted 1");
    let proxy = servers.proxy(SECOND_PART, |mut source| {
        source.calls(&["LPOP large", "MSET changed 2 added 1", "DEL deleted"]);
        true
    });
    let report = servers.run(&format!("redis://{proxy} --json"), 1);
    assert_eq!(counts(&report), [3, 0, 1]);
    for key in ["large", "changed", "added"] {
        assert!(reason(&report, key).contains("changed during the import"), "{key}");
    }
    assert!(reason(&report, "deleted").contains("deleted from the source"));
    let keys = servers.target.call("KEYS *");
    assert_eq!(
        BTreeSet::from_iter(keys.trim_matches(['[', ']']).split(' ')),
        ["changed", "deleted", "kept"].into()
    );
}

/// Goal: the source may need TLS and a password, and the target a token. No message shows a password.
#[test]
fn both_sides_can_need_credentials() {
    let directory = tempfile::tempdir().unwrap();
    let [ca, cert, key] = ["ca", "cert", "key"].map(|name| directory.path().join(name).display().to_string());
    let authority = Authority::new();
    authority.give(cert.as_ref(), key.as_ref());
    std::fs::write(&ca, &authority.pem).unwrap();
    let encrypted = free_port();
    let port = encrypted.port();
    let options =
        format!("--tls-port {port} --tls-cert-file {cert} --tls-key-file {key} --tls-ca-cert-file {ca}");
    let Some(mut servers) = Servers::start(&options.split(' ').collect::<Vec<_>>(), &[]) else { return };
    servers.source.calls(&["SET key value", "CONFIG SET requirepass hunter2"]);
    let workspace = &servers.workspace;
    workspace.save("password", "correct horse");
    workspace.run("user add admin --role admin --password-file password --data-dir data", 0);
    workspace.save(
        "token",
        workspace.command("token create import --user admin --data-dir data").output().unwrap().stdout,
    );
    workspace.save("secret", "hunter2\n");

    let plain = servers.source_address;
    for (arguments, status, expected) in [
        (format!("redis://{plain}"), 5, "--source-password-file"),
        (format!("redis://:hunter3@{plain}"), 5, "rejected the login"),
        (format!("redis://:hunter2/x@{plain}"), 2, "percent-encode"),
        (format!("redis://:hunter2@{}", free_port()), 4, "cannot connect to the source"),
        (format!("redis://:hunter2@{plain}"), 5, "--token-file"),
        (format!("rediss://:hunter2@{encrypted}"), 4, "certificate"),
    ] {
        let printed = servers.run(&arguments, status);
        assert!(printed.contains(expected) && !printed.contains("hunter"), "{arguments}: {printed}");
    }
    let tls = format!("--source-ca {ca} --source-cert {cert} --source-key {key}");
    let arguments =
        format!("rediss://{encrypted} {tls} --source-password-file secret --token-file token --json");
    assert_eq!(counts(&servers.run(&arguments, 0)), [1, 0, 1]);
}
