//! INFO, CLIENT LIST and the like tell the truth.

use crate::harness::eventually;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;

fn text(link: &mut Link, words: &[&str]) -> String {
    String::from_utf8(link.ask(words)).expect("text")
}

/// The field of INFO with this name.
fn info(link: &mut Link, name: &str) -> String {
    let text = text(link, &["INFO", "everything"]);
    let field = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    field.unwrap_or_else(|| panic!("no {name} in {text}")).to_owned()
}

/// Goal: errors count under their own codes, and as failed or rejected calls of their commands. Clients that found no
/// place are counted.
#[test]
fn info_counts_errors_and_refusals() {
    let (_directory, mut node) = alone(&[("resp.max_connections", "1")]);
    let mut link = Link::to_node(&mut node);
    for words in [&["SET", "a", "text"][..], &["INCR", "a"], &["INCR"], &["EXEC"], &["HELLO", "9"]] {
        link.ask(words);
    }
    assert!(Link::to_node(&mut node).reply().starts_with(b"-ERR max number of clients"));
    assert_eq!(info(&mut link, "rejected_connections"), "1");
    let incr = info(&mut link, "cmdstat_incr");
    assert!(incr.starts_with("calls=1,") && incr.ends_with("rejected_calls=1,failed_calls=1"), "{incr}");
    assert_eq!(info(&mut link, "errorstat_ERR"), "count=3");
    assert_eq!(info(&mut link, "errorstat_NOPROTO"), "count=1");
    eventually("commands are counted by the second", || {
        link.ask(&["PING"]);
        (info(&mut link, "instantaneous_ops_per_sec") != "0").then_some(())
    });
    link.ask(&["CONFIG", "RESETSTAT"]);
    assert_eq!(info(&mut link, "total_error_replies"), "0");
}

/// Goal: tools that end idle connections leave those alone that read and write keys.
#[test]
fn a_connection_is_idle_only_while_it_sends_nothing() {
    let (_directory, mut node) = alone(&[]);
    let (mut worker, mut other) = (Link::to_node(&mut node), Link::to_node(&mut node));
    worker.ask(&["CLIENT", "SETNAME", "worker"]);
    let mut worker_is = |text: &str| {
        let list = String::from_utf8(other.ask(&["CLIENT", "LIST"])).expect("text");
        list.lines().any(|line| line.contains("name=worker") && line.contains(text))
    };
    eventually("it is idle", || (!worker_is(" idle=0 ")).then_some(()));
    eventually("it is busy", || {
        worker.ask(&["GET", "a"]);
        (worker_is(" idle=0 ") && worker_is(" cmd=get ")).then_some(())
    });
}

/// Goal: hot keys are found while they are read, and a client that wants no trace leaves none.
#[test]
fn reads_show_as_the_frequency_of_a_key() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.ask(&["SET", "hot", "x"]);
        link.ask(&["SET", "cold", "x"]);
        link.check(&[("OBJECT FREQ nosuch", "nil")]);
        let mut frequency = |is_wanted: fn(&[u8]) -> bool| {
            eventually("the frequency follows the reads", || {
                (0..20).for_each(|_| drop(link.ask(&["GET", "hot"])));
                is_wanted(&link.ask(&["OBJECT", "FREQ", "hot"])).then_some(())
            });
            assert_eq!(link.ask(&["OBJECT", "FREQ", "cold"]), b":0\r\n");
            link.ask(&["CLIENT", "NO-TOUCH", "ON"]);
        };
        frequency(|reply| reply != b":0\r\n");
        frequency(|reply| reply == b":0\r\n");
    }
}

/// Goal: a script that looks for stale keys gets an error, and not a time that nobody has measured.
#[test]
fn the_idle_time_of_a_key_is_an_error() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[("OBJECT IDLETIME k", "nil"), ("SET k v", "OK")]);
        let in_script = link.eval("return redis.call('object', 'idletime', KEYS[1])", "1 k");
        let in_transaction = link.calls(&["MULTI", "OBJECT IDLETIME k", "EXEC"]).remove(2);
        for reply in [link.call("OBJECT IDLETIME k"), in_script, in_transaction] {
            assert!(reply.contains("ERR idle time not tracked"), "{reply}");
        }
    }
}

/// Goal: SLOWLOG RESET does what dashboards expect, and LATENCY HISTOGRAM holds every call.
#[test]
fn slow_requests_are_shown_and_left_out() {
    let (_directory, mut node) = alone(&[("history.slow_ms", "1")]);
    let mut link = Link::to_node(&mut node);
    // A small write may take less than a millisecond. No machine receives, hashes and logs this one so fast.
    assert_eq!(link.ask(&["SET", "a", &"1".repeat(8_000_000)]), b"+OK\r\n");
    eventually("the write is in the slow log", || (link.ask(&["SLOWLOG", "LEN"]) != b":0\r\n").then_some(()));
    let histogram = text(&mut link, &["LATENCY", "HISTOGRAM", "set"]);
    assert!(histogram.contains("histogram_usec") && !histogram.contains("calls\r\n:0"), "{histogram}");
    // On a busy machine the reset itself may be slow.
    eventually("the slow log is empty", || {
        link.ask(&["SLOWLOG", "RESET"]);
        (link.ask(&["SLOWLOG", "GET"]) == b"*0\r\n").then_some(())
    });
}

/// Goal: a pause holds back writes, those of transactions too, and not reads, until it is ended.
#[test]
fn a_pause_of_writes_ends_when_it_is_told_to() {
    for mut node in layouts(&[]) {
        let (mut writer, mut other) = (Link::to_node(&mut node), Link::to_node(&mut node));
        assert_eq!(other.ask(&["CLIENT", "PAUSE", "3600000", "WRITE"]), b"+OK\r\n");
        writer.send(&[vec![b"SET".to_vec(), b"a".to_vec(), b"1".to_vec()]]);
        assert_eq!(other.ask(&["GET", "a"]), b"$-1\r\n");
        assert_eq!(other.ask(&["CLIENT", "UNPAUSE"]), b"+OK\r\n");
        assert_eq!(writer.reply(), b"+OK\r\n");
        assert_eq!(other.ask(&["GET", "a"]), b"$1\r\n1\r\n");
    }
}
