//! `--database`, types of keys, and `kvorum command`.

use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::workspace::Workspace;
use crate::harness::layout::alone;
use crate::harness::require::require_script;
use crate::harness::{PROGRAM, clean};
use crate::watch::support::{Running, put, run};

/// Goal: the option and the variable select the database of every command on keys.
#[test]
fn every_key_command_takes_a_database() {
    let ((_directory, node), workspace) = (alone(&[]), Workspace::new());
    put(&node, "k", b"zero");
    let url = node.url();
    let cli =
        |line, status| workspace.run_with(&[("KVORUM_URL", &url), ("KVORUM_DATABASE", " 3\n")], line, status);
    let watch = Running::start(workspace.command(&format!("watch --database 3 --url {url}")));
    watch.wait_for("watching after");
    put(&node, "other", b"zero");
    assert_eq!(cli("set k 1", 0), "created, version 3\n");
    assert!(watch.line().ends_with("\tput\tk\t3\t"));
    assert_eq!(cli("incr k", 0), "2\n");
    assert_eq!(cli("get k", 0), "2");
    assert_eq!(cli("ttl k --set 1h", 0), "3600000\n");
    assert_eq!(cli("del k", 0), "deleted\n");
    workspace.save("steps", r#"{"op": "set", "key": "b", "value": "v"}"#);
    cli("batch steps", 0);
    assert_eq!(cli("command GET b", 0), "v\n");
    assert_eq!(cli("keys", 0), "b\n");
    assert_eq!(cli("clear --yes", 0), "1 keys removed\n");
    assert_eq!(cli("get k --database 0", 0), "zero");
    assert_eq!(cli("ttl k --database 0", 0), "none\n");
    assert!(cli("get k --database 16", 2).contains("from 0 to 15"));
    assert!(!cli("stats", 0).contains("databases"));
}

/// Goal: `command` writes and prints collections, and `get` leads to it.
#[test]
fn commands_print_a_line_for_each_element() {
    let ((_directory, node), workspace) = (alone(&[]), Workspace::new());
    let cli = |line, status| workspace.run_with(&[("KVORUM_URL", &node.url())], line, status);
    assert_eq!(cli("command HSET h name Ada text base64:YQo= raw base64:/w==", 0), "3\n");
    assert_eq!(run(&node, 0, json!(["HGET", "h", "text"])), "a\n");
    assert_eq!(cli("command HGETALL h", 0), "name\tAda\nraw\tbase64:/w==\ntext\tbase64:YQo=\n");
    assert_eq!(cli("command HMGET h raw absent name", 0), "base64:/w==\n\nAda\n");
    assert_eq!(cli("command HGET h raw", 0), "base64:/w==\n");
    assert_eq!(cli("command HGET h absent", 1), "");
    assert_eq!(cli("command --database 1 -- ZADD z -inf a 1.5 b", 0), "2\n");
    assert_eq!(cli("command ZRANGE z 0 -1 WITHSCORES --database 1", 0), "a\t-inf\nb\t1.5\n");
    assert_eq!(cli("command HLEN h --json", 0), "{\"result\":3}\n");
    assert!(cli("command LLEN h", 5).contains("[wrong-type]"));
    assert!(cli("get h", 5).contains("holds a hash: read it with `kvorum command HGETALL KEY`"));
    assert!(
        cli("get z --database 1", 5).contains("sorted set: read it with `kvorum command --database 1 ZRANGE")
    );
}

/// Goal: people and JSON readers see types, and the lines of a pipe have none.
#[test]
fn keys_shows_and_filters_types() {
    let ((_directory, node), workspace) = (alone(&[]), Workspace::new());
    let cli = |line| workspace.run_with(&[("KVORUM_URL", &node.url())], line, 0);
    put(&node, "text", b"v");
    run(&node, 0, json!(["SADD", "s1", "a"]));
    run(&node, 0, json!(["SADD", "s2", "a"]));
    assert_eq!(cli("keys --type set --limit 1"), "s1\n");
    assert_eq!(cli("keys --long --type string"), "KEY\tSIZE\tVERSION\tTTL MS\ntext\t1\t1\t-\n");
    assert_eq!(serde_json::from_str::<Value>(&cli("keys --prefix s1 --json")).expect("JSON")["type"], "set");
    if require_script() {
        let mut terminal = clean(Command::new("script"));
        terminal.args(["-qec", &format!("{PROGRAM} keys --url {}", node.url()), "/dev/null"]);
        let shown = terminal.stdin(Stdio::null()).output().expect("it runs").stdout;
        assert_eq!(String::from_utf8_lossy(&shown), "text\r\ns1 (set)\r\ns2 (set)\r\n");
    }
}
