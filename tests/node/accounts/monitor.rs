//! MONITOR: its lines, what it hides, and when it ends.

use super::acl::{root, user};
use crate::harness::layout::{Layout, MANY_THREADS, alone, layouts};
use crate::harness::link::Link;

/// The lines up to `ECHO end`, without their times, and with `client` for an address.
fn lines(monitor: &mut Link, client: &mut Link) -> Vec<String> {
    client.check(&[("ECHO end", "end")]);
    let line = || {
        let line = monitor.text();
        let (time, rest) = line.split_once(" [").expect("a time");
        assert!(time.parse::<f64>().is_ok() && time.split('.').nth(1).map(str::len) == Some(6), "{line}");
        let (source, words) = rest.split_once("] ").expect("a source");
        let (database, address) = source.split_once(' ').expect("a database");
        format!("{database} {} {words}", if address.starts_with("127.0.0.1:") { "client" } else { address })
    };
    std::iter::repeat_with(line).take_while(|line| !line.ends_with(r#""ECHO" "end""#)).collect()
}

/// Goal: a monitor sees the commands that run, in their order and in the format of Redis.
#[test]
fn commands_are_shown() {
    for mut node in layouts(&[]) {
        let (mut monitor, mut client) = (Link::to_node(&mut node), Link::to_node(&mut node));
        monitor.check(&[("MULTI", "OK"), ("MONITOR", "-ERR"), ("DISCARD", "OK"), ("MONITOR", "OK")]);
        client.ask(&["SET", "k", "a \"b\"\r\n\u{7}\\'é"]);
        client.calls(&["NOSUCH", "MULTI", "DEL k", "DISCARD", "MULTI", "SELECT 2", "INCR n", "EXEC"]);
        client.eval("return redis.call('get', KEYS[1])", "1 n");
        let mut expected = vec![
            r#"0 client "SET" "k" "a \"b\"\r\n\a\\'\xc3\xa9""#,
            r#"0 client "MULTI""#,
            r#"0 client "DISCARD""#,
            r#"0 client "MULTI""#,
            r#"2 client "SELECT" "2""#,
            r#"2 client "INCR" "n""#,
            r#"0 client "EXEC""#,
            r#"2 client "EVAL" "return redis.call('get', KEYS[1])" "1" "n""#,
        ];
        // The leader runs the script.
        expected.extend((node.layout == Layout::Single).then_some(r#"2 lua "get" "n""#));
        assert_eq!(lines(&mut monitor, &mut client), expected);

        client.ask(&["SET", "k", &"x".repeat(2 << 20)]);
        assert!(lines(&mut monitor, &mut client)[0].ends_with("xx... (1048580 more bytes)\""));
        assert_eq!(client.call("CLIENT LIST FLAGS O").lines().count(), 1);
        monitor.begin(&["RESET"]);
        while monitor.text() != "RESET" {}
        client.check(&[("DEL k", "1")]);
        monitor.check(&[("PING", "PONG")]);
    }
}

/// Goal: the script of a lone client runs once, however soon it follows the reply to a write of its key.
#[test]
fn a_script_after_a_write_is_shown_once() {
    let (_directory, mut node) = alone(&[&MANY_THREADS[..], &[("wal.durability", "interval")]].concat());
    let (mut monitor, mut client) = (Link::to_node(&mut node), Link::to_node(&mut node));
    monitor.check(&[("MONITOR", "OK")]);
    for n in 0..1_500 {
        client.calls(&["MULTI", &format!("INCR {n}"), "EXEC"]);
        assert_eq!(client.eval("return redis.call('get', KEYS[1])", &format!("1 {n}")), "1");
        let shown = lines(&mut monitor, &mut client);
        assert_eq!(shown.iter().filter(|line| line.starts_with("0 lua")).count(), 1, "{shown:?}");
    }
}

/// Goal: only admins monitor, they see no credential, and they are closed when they lose the right.
#[test]
fn it_hides_credentials_and_ends_with_its_right() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        admin.check(&[("ACL SETUSER app on >app-password ~* &* +@all -@admin", "OK")]);
        user(address, "app").check(&[("MONITOR", "-NOPERM")]);
        let mut stranger = Link::to_address(address);
        stranger.check(&[("MONITOR", "-NOAUTH")]);
        let mut monitor = user(address, "root");
        monitor.check(&[("MONITOR", "OK")]);
        stranger.calls(&[
            "GET secret",
            "AUTH secret",
            "HELLO 2 AUTH app secret SETNAME n",
            "HELLO secret secret",
        ]);
        admin.calls(&["ACL SETUSER new >secret-password", "CONFIG SET requirepass secret"]);
        admin.calls(&["MULTI", "ACL SETUSER new >secret-password", "AUTH app secret", "EXEC"]);
        let shown = lines(&mut monitor, &mut admin).join("\n");
        assert!(shown.contains(r#""HELLO" "2" "AUTH" "(redacted)" "(redacted)" "SETNAME" "n""#), "{shown}");
        assert!(!shown.contains("secret"), "{shown}");

        for loss in
            ["SETUSER ops -@admin", "SETUSER ops -monitor", "SETUSER ops >other-password", "DELUSER ops"]
        {
            admin.check(&[("ACL SETUSER ops reset on >ops-password ~* &* +@all", "OK")]);
            let mut monitor = user(address, "ops");
            monitor.check(&[("MONITOR", "OK")]);
            admin.call(&format!("ACL {loss}"));
            admin.check(&[("GET later", "nil")]);
            assert_eq!(monitor.rest(), b"", "{loss}");
        }
        monitor.begin(&["AUTH app app-password"]);
        monitor.rest();
    }
}

/// Goal: a monitor that does not read is closed, and holds up nobody.
#[test]
fn a_slow_reader_is_closed() {
    let (_directory, mut node) = alone(&[("resp.send_timeout_ms", "600000")]);
    let (mut monitor, mut client) = (Link::to_node(&mut node), Link::to_node(&mut node));
    monitor.check(&[("MONITOR", "OK")]);
    // Each byte takes four in a line.
    let message = "\u{1}".repeat(1 << 20);
    let is_closed = (0..40).any(|_| {
        client.ask(&["ECHO", &message]);
        client.call("CLIENT LIST FLAGS O").is_empty()
    });
    assert!(is_closed);
}
