//! The request timeout is for waiting on others, and not for the work of a command.

use crate::harness::eventually;
use crate::harness::layout::{ONE_THREAD, alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;

/// Counts its runs that take effect, and lasts `ARGV[1]` seconds.
const SLOW: &str = "local start = os.clock() while os.clock() - start < tonumber(ARGV[1]) do end \
    return redis.call('incr', KEYS[1])";

#[test]
fn a_script_gets_its_whole_limit() {
    for mut node in layouts(&[("http.request_timeout_ms", "3000"), ("scripts.max_time_ms", "30000")]) {
        let mut link = Link::to_node(&mut node);
        assert_eq!(link.eval(SLOW, "1 runs 4"), "1");
        link.check(&[("CONFIG SET lua-time-limit 3500", "OK")]);
        let reply = link.eval(SLOW, "1 runs 60");
        assert!(reply.ends_with("changed nothing: lua-time-limit is 3500"), "{reply}");
        link.check(&[("GET runs", "1")]);
    }
}

/// Goal: a write that waits behind a long script has no unknown outcome.
#[test]
fn writes_around_a_long_script_succeed_or_have_no_effect() {
    let (_directory, mut node) =
        alone(&[("http.request_timeout_ms", "2000"), ("scripts.max_time_ms", "30000")]);
    let [mut first, mut short, mut long, mut late] = [(); 4].map(|()| Link::to_node(&mut node));
    first.check(&[("PING", "PONG")]);
    // The next two commands queue up behind this one, and share a round.
    first.begin_script(SLOW, "1 first 0.3");
    // The node reads the script no later than this.
    late.check(&[("PING", "PONG")]);
    short.begin(&["LPUSH short x"]);
    long.begin_script(SLOW, "1 long 4");
    assert_eq!(first.text(), "1");
    late.begin(&["LPUSH late x"]);
    assert_eq!(long.text(), "1");
    for (link, key) in [(&mut short, "short"), (&mut late, "late")] {
        let reply = link.text();
        assert!(reply == "1" || reply.starts_with("-TRYAGAIN"), "{reply}");
        assert_eq!(link.number(&format!("LLEN {key}")), i64::from(reply == "1"));
    }
    long.check(&[("GET long", "1")]);
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_large_command_outlasts_the_timeout() {
    let (_directory, mut node) = alone(&[("http.request_timeout_ms", "100")]);
    let mut link = Link::to_node(&mut node);
    let count = 500_000;
    link.check(&[
        (&format!("MSET {}", words(count, |n| format!("key:{n} v"))), "OK"),
        (&format!("DEL {}", words(count, |n| format!("key:{n}"))), &count.to_string()),
    ]);
}

/// Goal: other clients get their replies while a long read runs, although the node has one thread for them.
#[test]
fn a_long_read_stops_no_other_client() {
    let (_directory, mut node) = alone(&ONE_THREAD);
    let [mut reader, mut other] = [(); 2].map(|()| Link::to_node(&mut node));
    for part in 0..10 {
        let members = words(10_000, |n| format!("{n} {part}:{n}"));
        reader.calls(&[format!("ZADD a {members}"), format!("SADD b {members}")]);
    }
    for command in ["ZUNION 2 a b", "ZINTERCARD 2 a b", "SORT_RO b ALPHA LIMIT 0 1", "DUMP a"] {
        let mut is_overtaken = || {
            other.check(&[("CONFIG RESETSTAT", "OK")]);
            reader.begin(&[command]);
            other.check(&[("PING", "PONG")]);
            let name = command.split(' ').next().expect("a name").to_lowercase();
            let is_running = !other.call("INFO commandstats").contains(&format!("cmdstat_{name}:"));
            assert_ne!(reader.reply()[0], b'-');
            is_running
        };
        // Now and then the node serves `other` before it has seen the command, so one success proves nothing.
        eventually(command, || (0..4).all(|_| is_overtaken()).then_some(()));
    }
}
