//! Transactions and large values within a pipeline share their commits.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;

/// The replies to a pipeline, and the number of log entries that it takes.
fn entries(link: &mut Link, owner: &mut Link, lines: &[impl AsRef<str>]) -> (Vec<String>, u64) {
    let before = owner.info("raft", "raft_commit_index");
    let replies = link.calls(lines);
    owner.call("EXISTS barrier");
    (replies, owner.info("raft", "raft_commit_index") - before)
}

#[test]
fn transactions_share_an_entry() {
    for mut node in layouts(&[]).except(Layout::Shards, "a transaction goes to another shard by itself") {
        let (mut link, mut owner) = (Link::to_node(&mut node), node.link_to_owner());
        let lines = ["MULTI", "INCR n", "EXPIRE n 100", "EXEC", "GET n"].repeat(50);
        let (replies, entries) = entries(&mut link, &mut owner, &lines);
        let expected = (1..=50)
            .flat_map(|n| ["OK".into(), "QUEUED".into(), "QUEUED".into(), format!("[{n} 1]"), n.to_string()]);
        assert_eq!(replies, Vec::from_iter(expected));
        assert!(entries <= 10, "{entries} entries");
        let stats = link.call("INFO commandstats");
        assert!(
            ["multi", "incr", "exec"].iter().all(|name| stats.contains(&format!("cmdstat_{name}:calls=50,"))),
            "{stats}"
        );
    }
}

#[test]
fn large_values_share_an_entry() {
    let (_directory, mut node) = alone(&[]);
    let [mut link, mut owner] = [(); 2].map(|()| Link::to_node(&mut node));
    let lines = Vec::from_iter((0..100).map(|n| format!("SET page:{n} {}", "x".repeat(50_000))));
    // A client that the machine delays leaves the node little to read at a time.
    let fewest = (0..5).map(|_| entries(&mut link, &mut owner, &lines).1).min();
    assert!(fewest <= Some(25), "{fewest:?} entries");
}

/// Goal: a transaction that the store cannot take has no effect, and its neighbours run.
#[test]
fn a_transaction_fails_alone_and_as_a_whole() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        node.link_to_owner().check(&[("CONFIG SET maxmemory-policy noeviction maxmemory 4mb", "OK")]);
        let pipeline = "INCR n;MULTI;INCR n;EXEC;MULTI;INCR n;SETRANGE big 6000000 x;EXEC;MULTI;LPOP n;INCR n;EXEC;GET n";
        let replies = link.calls(&Vec::from_iter(pipeline.split(';')));
        assert_eq!(replies[..7], ["1", "OK", "QUEUED", "[2]", "OK", "QUEUED", "QUEUED"]);
        assert!(replies[7].starts_with("-EXECABORT") && replies[7].contains("OOM"), "{replies:?}");
        assert!(replies[11].starts_with("[-WRONGTYPE") && replies[11].ends_with(" 3]"), "{replies:?}");
        assert_eq!(replies[12], "3");
    }
}

/// Goal: so does one with a denied key, which is in the log of denials once.
#[test]
fn a_denied_transaction_fails_alone() {
    let (_directory, mut node) = alone(&[]);
    let [mut admin, mut link] = [(); 2].map(|()| Link::to_node(&mut node));
    admin.check(&[
        ("ACL SETUSER ada on >a-long-password ~* &* +@all", "OK"),
        ("AUTH ada a-long-password", "OK"),
    ]);
    admin.check(&[("ACL SETUSER shop on >a-long-password ~shop:* +@all", "OK")]);
    link.check(&[("AUTH shop a-long-password", "OK")]);
    let pipeline = "MULTI;INCR shop:n;EXEC;MULTI;INCR shop:n;GET secret;EXEC;MULTI;INCR shop:n;EXEC";
    let replies = link.calls(&Vec::from_iter(pipeline.split(';')));
    assert_eq!([&replies[2], &replies[9]], ["[1]", "[2]"], "{replies:?}");
    let log = admin.call("ACL LOG");
    assert!(log.contains("count 1 reason key context multi object secret"), "{log}");
}

/// Goal: the replies do not depend on where the reads of the socket cut the pipeline.
#[test]
fn a_pipeline_may_be_cut_at_any_byte() {
    const PIPELINE: &str = "DEL a l\r\nMULTI\r\nINCR a\r\nRPUSH l x\r\nEXEC\r\nGET a\r\nMULTI\r\nEXEC\r\nMULTI\r\nNOSUCH\r\nINCR a\r\n\
        EXEC\r\nMULTI\r\nLPOP a\r\nLPOP l\r\nEXEC\r\nMULTI\r\nINCR a\r\nDISCARD\r\nMULTI\r\nPING\r\nINCR a\r\nEXEC\r\nEXEC\r\n";
    let (_directory, mut node) = alone(&[]);
    let mut other = Link::to_node(&mut node);
    let address = node.redis_address();
    let mut replies = |cut: usize| {
        other.call("SET a 0");
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.write_all(&PIPELINE.as_bytes()[..cut]).unwrap();
        // The node reads the first part no later than this.
        other.call("PING");
        stream.write_all(&PIPELINE.as_bytes()[cut..]).unwrap();
        stream.write_all(b"QUIT\r\n").unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        text
    };
    let whole = replies(0);
    assert!(
        whole.starts_with(":1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n$1\r\n1\r\n+OK\r\n*0\r\n"),
        "{whole}"
    );
    (1..PIPELINE.len()).for_each(|cut| assert_eq!(replies(cut), whole, "cut at {cut}"));
}
