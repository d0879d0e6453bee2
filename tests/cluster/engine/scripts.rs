//! Scripts on a cluster: where they are stored, and what happens when they do not end.

use super::trio::{by_role, last_log_index, places};
use crate::harness::cluster::{one_history, term};
use crate::harness::eventually;
use crate::harness::link::Link;

const ENDLESS: &str = "redis.call('set', 'trace', 1) while true do end";

/// Runs scripts on a follower. Each must fail with `error` and leave nothing behind, while the leader stays.
fn all_fail(setting: (&str, &str), scripts: &[&str], error: &str) {
    let places = places().with("scripts.max_memory_bytes", "8MiB").with(setting.0, setting.1);
    let mut nodes = by_role(places.start_all());
    let (before, mut link) = (term(&nodes[0]), Link::to_node(&mut nodes[1]));
    let traced = |script| format!("redis.call('set', 'trace', 1) {script}");
    for script in scripts {
        let reply = link.eval(&traced(script), "0");
        assert!(reply.starts_with(error), "{script}: {reply}");
        link.check(&[("DBSIZE", "0")]);
    }
    link.check(&[("MULTI", "OK"), ("SET other 1", "QUEUED")]);
    link.eval(&traced(&scripts[0]), "0");
    link.check(&[("EXEC", error), ("DBSIZE", "0"), ("INCR n", "1")]);
    assert_eq!(term(&nodes[0]), before);
    let metrics = String::from_utf8(nodes[0].get("/metrics").body).expect("text");
    let stopped = metrics.lines().filter(|line| line.starts_with("kvorum_scripts_stopped_total"));
    let stopped: usize = stopped.filter_map(|line| line.rsplit(' ').next()?.parse::<usize>().ok()).sum();
    assert_eq!(stopped, scripts.len() + 1);
    one_history(&nodes);
}

/// Goal: no script wedges the leader.
#[test]
fn a_script_past_its_time_changes_nothing() {
    let scripts = [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do redis.call('get', 'trace') end",
        "return string.find(string.rep('a', 200), string.rep('a*', 30) .. 'b')",
    ];
    all_fail(("scripts.max_time_ms", "1000"), &scripts, "-ERR the script timed out");
}

/// Goal: no script takes the leader's memory.
#[test]
fn a_script_past_its_memory_changes_nothing() {
    let scripts = [
        "return string.rep('x', 2^30)",
        "local s = 'x' while true do s = s .. s end",
        "local t = {} while true do pcall(function() t[#t + 1] = string.rep('x', 9999) .. #t end) end",
    ];
    all_fail(("scripts.max_time_ms", "45000"), &scripts, "-ERR the script ran out of memory");
}

/// Goal: reads go on beside a running script, and SCRIPT KILL on any node ends it. Other runaway scripts end by
/// themselves.
#[test]
fn a_running_script_is_killed_from_another_node() {
    let places = places().with("scripts.max_time_ms", "45000");
    let mut nodes = by_role(places.start_all());
    let [mut reader, mut runner, mut killer] = nodes.each_mut().map(Link::to_node);
    reader.check(&[("SET k v", "OK")]);
    let entries = last_log_index(&nodes[0]);
    killer.check(&[("SCRIPT KILL", "-NOTBUSY")]);
    runner.begin_script(ENDLESS, "0");
    eventually("the script is killed", || {
        assert_eq!([reader.call("GET k"), killer.call("GET trace")], ["v", "nil"]);
        (killer.call("SCRIPT KILL") == "OK").then_some(())
    });
    assert!(runner.text().starts_with("-ERR Script killed by user"));
    assert_eq!(runner.call("GET trace"), "nil");
    let flood = "local s = string.rep('x', 2^20) for i = 1, 130 do redis.call('set', i, s) end";
    assert!(runner.eval(flood, "0").starts_with("-ERR a command or transaction may write at most"));
    assert_eq!(last_log_index(&nodes[0]), entries);
    assert!(runner.eval("local function f() return f() + 1 end return f()", "0").contains("stack overflow"));
}

/// Goal: a loaded script runs on every node and after a failover, and one that only reads costs no log entry.
#[test]
fn a_loaded_script_outlives_its_leader() {
    let places = places();
    let [mut leader, mut a, mut b] = by_role(places.start_all());
    let mut link = Link::to_node(&mut leader);
    let count = format!("EVALSHA {} 1 n", link.load("return redis.call('incr', KEYS[1])"));
    let read = format!("EVALSHA {} 0", link.load("return redis.call('get', 'n')"));
    let [mut a, mut b] = [&mut a, &mut b].map(Link::to_node);
    a.check(&[(&count, "1")]);
    let entries = last_log_index(&leader);
    b.check(&[(&read, "1")]);
    assert_eq!(last_log_index(&leader), entries);
    leader.kill();
    eventually("another node leads", || (a.call(&read) == "1").then_some(()));
    b.check(&[(&count, "2"), ("SCRIPT FLUSH", "OK")]);
    a.check(&[(&count, "-NOSCRIPT")]);
}
