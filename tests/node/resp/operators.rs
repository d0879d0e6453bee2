//! The commands of operators: CONFIG SET, SLOWLOG, SAVE, and those that Kvorum leaves out.

use super::statistics::field;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::reply::Reply;
use crate::harness::{Node, eventually};

const ENDLESS: &str = "while true do end";

/// The words, the address and the client name of each entry of the slow log, oldest first.
fn slow_log(link: &mut Link) -> Vec<String> {
    link.begin(&["SLOWLOG GET -1"]);
    let entries = link.tree();
    let line = |entry: &Reply| {
        let [_, _, _, words, address, name] = entry.items() else { panic!("an entry has six fields") };
        assert!(address.text().starts_with("127.0.0.1:") && !address.text().ends_with(":0"));
        let words: Vec<_> = words.items().iter().map(Reply::text).collect();
        format!("{}: {}", name.text(), words.join(" "))
    };
    entries.items().iter().rev().map(line).collect()
}

/// Goal: a wrong value gets the error of Redis, and leaves the other settings of its command unchanged.
#[test]
fn wrong_values_change_nothing() {
    let (_directory, mut node) = alone(&[("resp.idle_timeout_ms", "600000"), ("history.slow_ms", "0")]);
    let failed = |name: &str, why: &str| {
        format!("-ERR CONFIG SET failed (possibly related to argument '{name}') - {why}")
    };
    Link::to_node(&mut node).check(&[
        (
            "CONFIG SET slowlog-max-len 5 timeout -1",
            &failed("timeout", "argument must be between 0 and 2147483647 inclusive"),
        ),
        (
            "CONFIG SET lua-time-limit x",
            &failed("lua-time-limit", "argument couldn't be parsed into an integer"),
        ),
        (
            "CONFIG SET slowlog-log-slower-than -2",
            &failed("slowlog-log-slower-than", "argument must be between -1 and"),
        ),
        ("CONFIG GET slowlog-*", "[slowlog-log-slower-than -1 slowlog-max-len 1000]"),
        ("CONFIG GET timeout lua-time-limit", "[lua-time-limit 2000 timeout 600]"),
    ]);
}

/// Goal: the time limit that one node is given stops scripts at the leader of any shard.
#[test]
fn the_script_time_limit_takes_effect() {
    for mut node in layouts(&[("scripts.max_time_ms", "20000")]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[("CONFIG SET lua-time-limit 20", "OK")]);
        let reply = link.eval(ENDLESS, "1 k");
        assert!(reply.starts_with("-ERR the script timed out") && reply.ends_with(" is 20"), "{reply}");
        node.link_to_owner().check(&[("CONFIG GET busy-reply-threshold", "[busy-reply-threshold 20]")]);
        link.check(&[("CONFIG SET busy-reply-threshold 0", "OK")]);
        assert_eq!(link.eval("for i = 1, 1e6 do end return 1", "1 k"), "1");
        link.check(&[
            ("CONFIG SET lua-time-limit default", "OK"),
            ("CONFIG GET lua-*", "[lua-time-limit 20000]"),
        ]);
    }
}

/// Goal: `timeout` closes the idle connections of other nodes too, but neither blocked clients nor subscribers.
#[test]
fn the_idle_timeout_takes_effect() {
    for mut node in layouts(&[]) {
        let (mut blocked, mut subscriber) = (node.link_to_owner(), node.link_to_owner());
        blocked.begin(&["BLPOP q 0"]);
        subscriber.call("SUBSCRIBE news");
        let mut idle = node.link_to_owner();
        idle.wait_for_blocked(1);
        Link::to_node(&mut node).check(&[("CONFIG SET timeout 2", "OK")]);
        assert_eq!(idle.rest(), b"");
        Link::to_node(&mut node).check(&[("CONFIG SET timeout 0", "OK")]);
        node.link_to_owner().calls(&["RPUSH q job", "PUBLISH news late"]);
        assert_eq!([blocked.text(), subscriber.text()], ["[q job]", "[message news late]"]);
    }
}

/// Goal: parameters outlast a restart from a snapshot, and take precedence over the node's configuration.
#[test]
fn parameters_outlast_a_restart() {
    let (directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("CONFIG SET timeout 900 maxmemory-policy allkeys-lru", "OK")]);
    let run_id = field(&mut link, "run_id");
    assert!(node.client(&["compact"]).status.success());
    link.check(&[("CONFIG SET slowlog-max-len 7", "OK")]);
    node.kill();
    let settings = [("resp.listen", "127.0.0.1:0"), ("resp.idle_timeout_ms", "600000")];
    let mut node = Node::start_with(directory.path(), &settings);
    let mut link = Link::to_node(&mut node);
    link.check(&[(
        "CONFIG GET timeout slowlog-max-len maxmemory-policy",
        "[maxmemory-policy allkeys-lru slowlog-max-len 7 timeout 900]",
    )]);
    assert_ne!(field(&mut link, "run_id"), run_id, "tools detect a restart by it");
}

/// Goal: the slow log has arguments and clients as in Redis, but no password, and follows its two settings.
#[test]
fn the_slow_log_shows_commands_but_no_passwords() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[("CLIENT SETNAME app", "OK"), ("CONFIG SET slowlog-log-slower-than 0", "OK")]);
        let (long, many) = ("v".repeat(130), ["m"; 40].join(" "));
        for line in ["SLOWLOG RESET", &format!("SET k {long}"), &format!("SADD s {many}"), "KEYS x*"] {
            link.call(line);
        }
        link.calls(&["MULTI", "INCR {a}1", "HGET {a}2 f", "EXEC"]);
        link.calls(&["AUTH ada hunter2", "HELLO 2 AUTH ada hunter2", "CONFIG SET requirepass hunter2"]);
        let expected = [
            "SLOWLOG RESET",
            &format!("SET k {}... (2 more bytes)", &long[..128]),
            &format!("SADD s {} ... (11 more arguments)", ["m"; 29].join(" ")),
            "KEYS x*",
            "MULTI",
            "INCR {a}1",
            "HGET {a}2 f",
            "AUTH (redacted) (redacted)",
            "HELLO (redacted) (redacted) (redacted) (redacted)",
            "CONFIG SET (redacted) (redacted)",
        ];
        assert_eq!(slow_log(&mut link), expected.map(|words| format!("app: {words}")));
        link.check(&[("CONFIG SET slowlog-max-len 2", "OK"), ("ECHO a", "a"), ("ECHO b", "b")]);
        assert_eq!(slow_log(&mut link), ["app: ECHO a", "app: ECHO b"]);
        link.check(&[("CONFIG SET slowlog-log-slower-than -1", "OK"), ("SLOWLOG RESET", "OK")]);
        link.check(&[("SET k 1", "OK"), ("SLOWLOG LEN", "0")]);
    }
}

/// Goal: SAVE and BGSAVE write a snapshot of the asked node with all acknowledged writes, and BGREWRITEAOF drops its log.
#[test]
fn saves_are_snapshots() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let snapshot_index =
            |node: &Node| node.get("/v1/stats").json()["raft"]["snapshot_index"].as_u64().expect("an index");
        let started = link.number("LASTSAVE");
        link.check(&[("SCRIPT FLUSH", "OK"), ("SET a 1", "OK"), ("SAVE", "OK")]);
        let first = snapshot_index(&node);
        assert!(first > 0);
        eventually("LASTSAVE follows SAVE, even if nothing has changed", || {
            link.check(&[("SAVE", "OK")]);
            (link.number("LASTSAVE") > started).then_some(())
        });
        assert_eq!(link.info("persistence", "rdb_last_save_time") as i64, link.number("LASTSAVE"));

        // A script is stored in every shard.
        link.load("return 1");
        let saves = link.info("persistence", "rdb_saves");
        link.check(&[("BGSAVE now", "-ERR syntax error"), ("BGSAVE SCHEDULE", "Background saving started")]);
        eventually("BGSAVE ends", || (link.info("persistence", "rdb_bgsave_in_progress") == 0).then_some(()));
        assert!(link.info("persistence", "rdb_saves") > saves);
        eventually("the snapshot is newer", || (snapshot_index(&node) > first).then_some(()));

        link.load(&format!("return '{}'", "x".repeat(100_000)));
        link.check(&[("BGREWRITEAOF", "Background append only file rewriting started")]);
        eventually("it ends", || (link.info("persistence", "aof_rewrite_in_progress") == 0).then_some(()));
        assert_eq!(field(&mut link, "aof_last_bgrewrite_status").as_deref(), Some("ok"));
        assert!(link.info("persistence", "aof_current_size") < 100_000);
    }
}

/// Goal: a command that is left out has the error by which clients detect that, and then advice.
#[test]
fn absent_commands_name_their_replacement() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    for (line, start, advice) in [
        ("json.set k $ 1", "command 'json.set', with args beginning with: 'k' '$' '1' (", "cjson"),
        ("FT._LIST", "command 'FT._LIST', with args beginning with: (", "no modules"),
        ("ARSET k 0 v", "command 'ARSET'", "use a list"),
        ("VADD k", "command 'VADD'", "no vector sets"),
        ("PSYNC ? -1", "command 'PSYNC'", "kvorum cluster add"),
        ("SHUTDOWN", "command 'SHUTDOWN'", "SIGTERM"),
        ("DEBUG SLEEP 0", "command 'DEBUG'", "INFO"),
        ("CLUSTER SETSLOT 1 STABLE", "subcommand 'SETSLOT'. Try CLUSTER HELP. (", "kvorum shard"),
        ("MODULE load x", "subcommand 'load'. Try MODULE HELP. (", "no modules"),
    ] {
        let reply = link.call(line);
        assert!(reply.starts_with(&format!("-ERR unknown {start}")) && reply.contains(advice), "{reply}");
    }
    assert_eq!(link.call("JSONX"), "-ERR unknown command 'JSONX', with args beginning with: ");
    assert_eq!(link.call("CLUSTER DEBUG"), "-ERR unknown subcommand 'DEBUG'. Try CLUSTER HELP.");
    link.check(&[("MODULE LIST", "[]"), ("COMMAND INFO shutdown", "[nil]")]);
    assert!(link.call("MODULE HELP").contains("LIST"));
}
