//! `kvorum evict`, and classes in the output of other commands.

use std::process::Command;

use serde_json::{Value, json};

use super::workspace::Workspace;
use crate::harness::layout::alone;
use crate::harness::{PROGRAM, clean};
use crate::watch::support::put;

/// Goal: rules are set, listed and removed, and mistakes are reported.
#[test]
fn rules_are_set_listed_and_removed() {
    let (_directory, node) = alone(&[]);
    let workspace = Workspace::new();
    let cli = |line, status| workspace.run_with(&[("KVORUM_URL", &node.url())], line, status);
    put(&node, "q:1", b"v");
    cli("evict rule --database 0 --prefix q: never", 0);
    assert_eq!(cli("evict rule --collections last", 0), "the rule for collections is last\n");
    for line in
        ["evict rule soon", "evict rule --prefix= never", "evict rule --collections --database 1 last"]
    {
        cli(line, 2);
    }
    let rows = [
        "RULE\tDATABASE\tPREFIX",
        "never\t0\tq:",
        "last\tall\t(collections)",
        "",
        "CLASS\tKEYS\tBYTES\tEVICTIONS",
        "normal\t0\t0\t0",
        "last\t0\t0\t0",
        "never\t1\t68\t0",
    ];
    assert_eq!(cli("evict list", 0).lines().collect::<Vec<_>>(), rows);
    assert!(cli("analyze", 0).ends_with("key\tq:1\t1\t68\nclass\tnever\t1\t68\n"));
    cli("evict rule --database 0 --prefix q: none", 0);
    let view: Value = serde_json::from_str(&cli("evict list --json", 0)).expect("JSON");
    assert_eq!(view["rules"], json!([{ "class": "last", "collections": true }]));
    assert!(cli("evict rule --prefix q:* never", 0).contains("not a pattern"));
    assert_eq!(cli("evict rule last", 0), "the rule for all keys is last\n");
}

/// Goal: the command in the message about an evicted key runs in a shell and protects that key, whatever its name.
#[test]
fn the_offered_command_protects_the_key() {
    let (_directory, node) = alone(&[("store.max_keys", "5"), ("store.eviction", "lru")]);
    let workspace = Workspace::new();
    let cli = |line: &str, status| workspace.run_with(&[("KVORUM_URL", &node.url())], line, status);
    for key in ["-it's$x", "base64:/wA=", &"k".repeat(300)] {
        let write_and_flood = || {
            cli(&format!("set -- {key} v"), 0);
            for n in 0..10 {
                put(&node, &format!("page:{n}"), b"v");
            }
        };
        write_and_flood();
        let message = cli(&format!("get -- {key}"), 1);
        assert!(message.contains("[not-found]\nIts class was normal."), "{message}");
        let command = message.lines().last().expect("a command").replacen("kvorum", "\"$0\"", 1);
        let mut shell = clean(Command::new("sh"));
        let done = shell
            .args(["-c", &command, PROGRAM])
            .env("XDG_CONFIG_HOME", workspace.path(""))
            .output()
            .expect("it runs");
        assert!(done.status.success(), "{command}: {done:?}");
        write_and_flood();
        assert_eq!(cli(&format!("get -- {key}"), 0), "v");
    }
}
