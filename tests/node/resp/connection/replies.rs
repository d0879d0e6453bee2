//! Replies that depend on earlier commands, or on other clients.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::exec;
use crate::harness::PATIENCE;
use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;

#[test]
fn a_blocked_client_comes_before_a_later_pop() {
    for mut node in layouts(&[]) {
        let [mut waiter, mut link] = [(); 2].map(|()| Link::to_node(&mut node));
        for (wait, commands, replies, served) in [
            ("BLPOP l 0", ["RPUSH l a", "LPOP l"], ["1", "nil"], "[l a]"),
            ("BLPOP l 0", ["RPUSH l a b", "LMOVE l m LEFT LEFT"], ["2", "b"], "[l a]"),
            ("BZPOPMIN z 0", ["ZADD z 1 a 2 b", "ZPOPMIN z 9"], ["2", "[b 2]"], "[z a 1]"),
        ] {
            waiter.begin(&[wait]);
            link.wait_for_blocked(1);
            assert_eq!(link.calls(&commands), replies);
            assert_eq!(waiter.text(), served);
        }
        waiter.begin(&["BLPOP l 0"]);
        link.wait_for_blocked(1);
        assert_eq!(exec(&mut link, "RPUSH l a;LPOP l"), "[1 a]", "nothing comes between these");
        assert_eq!(link.calls(&["RPUSH l b", "MULTI", "LPOP l", "EXEC"]), ["1", "OK", "QUEUED", "[nil]"]);
        assert_eq!(waiter.text(), "[l b]");
    }
}

#[test]
fn a_short_pause_ends_no_longer_one() {
    let (_directory, mut node) = alone(&[]);
    let [mut admin, mut writer] = [(); 2].map(|()| Link::to_node(&mut node));
    admin.check(&[("CLIENT PAUSE 600000 WRITE", "OK"), ("CLIENT PAUSE 0 WRITE", "OK")]);
    writer.begin(&["SET a 1"]);
    // Each of these reads waits for a pause of its own, while the write would run.
    (0..10).for_each(|_| admin.check(&[("CLIENT PAUSE 10 ALL", "OK"), ("GET a", "nil")]));
    admin.check(&[("CLIENT UNPAUSE", "OK")]);
    assert_eq!(writer.text(), "OK");
}

#[test]
fn scripts_call_wait_and_command_and_sort_sets() {
    for mut node in layouts(&[("scripts.max_time_ms", "20000")]) {
        let (mut link, copies) =
            (Link::to_node(&mut node), if node.layout == Layout::Follower { "1" } else { "0" });
        assert_eq!(link.eval("return redis.call('wait', 9, 0)", "0"), copies);
        assert!(link.eval("return redis.call('wait', 1, -1)", "0").starts_with("-ERR timeout is negative"));
        assert_eq!(
            link.eval("return redis.call('command', 'getkeys', 'mset', 'a', 1, 'b', 2)", "0"),
            "[a b]"
        );
        assert!(link.eval("return redis.call('hello', 3)", "0").contains("not allowed from script"));
        link.check(&[("SADD s pear apple fig kiwi lime", "5")]);
        assert_eq!(
            link.eval("return redis.call('sort', 's', 'by', 'nosort')", "0"),
            "[apple fig kiwi lime pear]"
        );
    }
}

/// Goal: a length that counts characters instead of bytes stores no half value.
#[test]
fn an_argument_must_end_at_its_length() {
    let (_directory, mut node) = alone(&[]);
    let mut stream = TcpStream::connect(node.redis_address()).expect("the node listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream.write_all("*3\r\n$3\r\nSET\r\n$4\r\ncity\r\n$4\r\nKöln\r\n".as_bytes()).expect("the node reads");
    let mut reply = String::new();
    stream.read_to_string(&mut reply).expect("the node closes the connection");
    assert!(
        reply.starts_with("-ERR Protocol error: invalid bulk length: an argument does not end"),
        "{reply}"
    );
    Link::to_node(&mut node).check(&[("EXISTS city", "0")]);
}
