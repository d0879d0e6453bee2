//! Removals, results and replies of large collections.

use crate::harness::eventually;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;

/// Adds `count` elements with a command that takes many.
fn fill(link: &mut Link, command: &str, count: usize, element: impl Fn(usize) -> String) {
    for start in (0..count).step_by(2_000) {
        let reply =
            link.call(&format!("{command} {}", words(2_000.min(count - start), |n| element(start + n))));
        assert!(!reply.starts_with('-'), "{command}: {reply}");
    }
}

/// Goal: a removal succeeds although both the removed and the kept part exceed the limit on work.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_long_queue_can_be_halved() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let push = "local job = string.rep('j', 2^20) for i = 1, 10 do redis.call('RPUSH', 'q', job) end";
    (0..27).for_each(|_| assert_eq!(link.eval(push, "0"), "nil"));
    link.check(&[("COPY q copy", "-ERR a request may read or compute at most 134217728 bytes")]);
    link.check(&[(
        "SORT q BY nosort STORE copy",
        "-ERR a command or transaction may write at most 134217728",
    )]);
    link.check(&[("LTRIM q -135 -1", "OK"), ("LLEN q", "135"), ("EXISTS copy", "0")]);
}

#[test]
fn any_number_of_equal_elements_is_removed_from_either_end() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "RPUSH q", 20_000, |n| format!("retry {n}"));
        link.check(&[("LREM q 3000 retry", "3000"), ("LRANGE q 2998 3001", "[2998 2999 retry 3000]")]);
        link.check(&[("LREM q -3000 retry", "3000"), ("LRANGE q -3003 -3000", "[16998 retry 16999 17000]")]);
        link.check(&[("LREM q 0 retry", "14000")]);
        assert_eq!(link.call("LRANGE q 0 -1"), format!("[{}]", words(20_000, |n| n.to_string())));
    }
}

/// Goal: long replies are those of a transaction, which are not streamed, and keep their place in a pipeline.
#[test]
fn streamed_replies_equal_whole_ones() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let member = |n: usize| format!("{n:0100}");
        fill(&mut link, "RPUSH list", 4_000, member);
        fill(&mut link, "SADD set", 4_000, member);
        fill(&mut link, "HSET hash", 4_000, |n| format!("{n} {}", member(n)));
        fill(&mut link, "ZADD sorted", 4_000, |n| format!("{n}.5 {}", member(n)));
        link.calls(&Vec::from_iter((0..2_000).map(|n| format!("XADD stream * field {}", member(n)))));
        let reads = [
            "LRANGE list 1 -2",
            "LLEN list",
            "SMEMBERS set",
            "HGETALL hash",
            "HVALS hash",
            "HKEYS list",
            "ZRANGE sorted 0 -1 WITHSCORES",
            "PING",
            "ZRANGE sorted +inf 7 BYSCORE REV LIMIT 3 3000",
            "XRANGE stream - +",
            "XREVRANGE stream + - COUNT 1900",
        ];
        for protocol in ["2", "3"] {
            link.call(&format!("HELLO {protocol}"));
            let whole = reads.map(|read| {
                link.begin(&["MULTI", read, "EXEC"]);
                [(); 3].map(|()| link.reply())[2]["*1\r\n".len()..].to_vec()
            });
            link.begin(&reads);
            reads.iter().zip(whole).for_each(|(read, whole)| assert!(link.reply() == whole, "{read}"));
        }
    }
}

/// Goal: a reply that waits for its client takes little of the budget, and shows the collection as it was.
#[test]
fn a_streamed_reply_is_not_changed_by_later_writes() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let job = "j".repeat(10_000);
    (0..4).for_each(|_| fill(&mut link, "RPUSH q", 1_000, |_| job.clone()));
    let mut reader = Link::to_node(&mut node);
    let sent = link.info("stats", "total_net_output_bytes");
    reader.begin(&["LRANGE q 0 -1"]);
    eventually("the reply has begun", || {
        (link.info("stats", "total_net_output_bytes") > sent + (200 << 10)).then_some(())
    });
    link.check(&[("LSET q -1 changed", "OK"), ("DEL q", "1")]);
    assert!(node.metric("kvorum_client_memory_bytes") < f64::from(4 << 20));
    assert!(reader.text() == format!("[{}]", words(4_000, |_| job.clone())));
}

/// Goal: reading from the id 0, or claiming, gives a first part of a long backlog, and the rest follows from its last id.
#[test]
fn pending_entries_come_in_parts() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let value = "v".repeat(1 << 20);
        (1..=12).for_each(|n| link.check(&[(&format!("XADD s {n}-1 f {value}"), &format!("{n}-1"))]));
        link.check(&[("XGROUP CREATE s g 0", "OK")]);
        let mut read =
            |id: &str| link.call(&format!("XREADGROUP GROUP g c STREAMS s {id}")).matches("-1 ").count();
        assert_eq!([">", ">", "0", "7-1"].map(&mut read), [7, 5, 7, 5]);
        let claimed = link.call("XAUTOCLAIM s g other 0 0 COUNT 100");
        assert!(claimed.starts_with("[9-1 [[1-1 ") && claimed.matches("-1 ").count() == 9, "{claimed:.40}");
    }
}
