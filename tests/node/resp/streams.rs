//! The behaviour of streams that the comparison with Redis cannot check.

use crate::harness::layout::layouts;
use crate::harness::link::Link;

const SETTINGS: [(&str, &str); 1] = [("store.max_value_bytes", "1MiB")];

fn fill(link: &mut Link, key: &str, count: usize, value: &str) {
    for ids in (1..=count).collect::<Vec<_>>().chunks(500) {
        link.calls(&ids.iter().map(|id| format!("XADD {key} {id} f {value}")).collect::<Vec<_>>());
    }
}

/// Goal: generated ids ascend, also after the last entry is gone and if the clock is behind the last id.
#[test]
fn generated_ids_never_repeat() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        let parse =
            |id: &String| id.split('-').map(|half| half.parse().expect("an id")).collect::<Vec<u64>>();
        let ids: Vec<_> = link.calls(&["XADD s MAXLEN 0 * f v"; 50]).iter().map(parse).collect();
        assert!(ids.is_sorted_by(|a, b| a < b) && ids[0][0] > 1_700_000_000_000, "{ids:?}");
        link.check(&[
            ("XSETID s 99999999999999-18446744073709551615", "OK"),
            ("XADD s * f v", "100000000000000-0"),
            ("XADD s * f v", "100000000000000-1"),
        ]);
    }
}

/// Goal: `+` reads the newest entry that exists, as in Redis 7.4, and waits only if there is none.
#[test]
fn plus_reads_the_newest_entry() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "s", 3, "v");
        link.check(&[
            ("XGROUP CREATE empty g 0 MKSTREAM", "OK"),
            ("XREAD COUNT 5 STREAMS absent empty s + + +", "[[s [[3-0 [f v]]]]]"),
            ("XDEL s 3", "1"),
            ("XREAD BLOCK 0 STREAMS s +", "[[s [[2-0 [f v]]]]]"),
            ("XREAD STREAMS empty +", "nil"),
            ("XREADGROUP GROUP g c STREAMS empty +", "-ERR Invalid stream ID"),
        ]);
        let mut waiter = Link::to_node(&mut node);
        waiter.begin(&["XREAD BLOCK 0 STREAMS empty +"]);
        link.wait_for_blocked(1);
        link.check(&[("XADD empty 7 f v", "7-0")]);
        assert_eq!(waiter.text(), "[[empty [[7-0 [f v]]]]]");
    }
}

/// Goal: `~` removes whole steps, which are shorter for large entries. An exact trim may be large.
#[test]
fn trims_take_steps() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "s", 3_000, "v");
        fill(&mut link, "large", 5, &"v".repeat(5_000));
        link.check(&[
            ("XTRIM s MAXLEN ~ 2901", "0"),
            ("XTRIM s MAXLEN ~ 2750", "200"),
            ("XTRIM s MINID ~ 1000 LIMIT 350", "300"),
            ("XADD s MINID 1701 3001 f v", "3001-0"),
            ("XLEN s", "1301"),
            ("XRANGE s - + COUNT 1", "[[1701-0 [f v]]]"),
            ("XTRIM large MAXLEN ~ 2", "3"),
        ]);
    }
}

/// Goal: a consumer without COUNT gets a backlog in parts, although all of it would pass the limit on changes. An entry
/// that is too large changes nothing.
#[test]
fn limits_stop_no_consumer() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "s", 1_100, "v");
        let name = "c".repeat(8 << 10);
        let (read, too_large) = (
            format!("XREADGROUP GROUP g {name} STREAMS s >"),
            format!("XADD s MAXLEN 0 * f {}", "v".repeat(1 << 20)),
        );
        link.check(&[("XGROUP CREATE s g 0", "OK"), (&too_large, "-ERR string exceeds")]);
        let counts = [(); 4].map(|()| link.call(&read).matches("[f v]").count());
        assert_eq!((counts.iter().sum::<usize>(), counts[3]), (1_100, 0), "{counts:?}");
        assert!(counts[0] < 1_100, "a delivery has a limit");
        link.check(&[
            (&format!("XGROUP DELCONSUMER s g {name}"), "1100"),
            ("XPENDING s g", "[0 nil nil nil]"),
        ]);
    }
}

/// Goal: removing a group or a consumer frees all its elements, and none of a neighbour with a similar name.
#[test]
fn removed_groups_leave_nothing() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "s", 200, "v");
        link.calls(&["XGROUP CREATE s gg 0", "XREADGROUP GROUP gg cc COUNT 50 STREAMS s >"]);
        let reads = ["MEMORY USAGE s", "XPENDING s gg"];
        let before = link.calls(&reads);
        link.calls(&[
            "XGROUP CREATE s g 0",
            "XREADGROUP GROUP g c STREAMS s >",
            "XREADGROUP GROUP gg c STREAMS s >",
            "XCLAIM s g d 0 7 9",
        ]);
        link.check(&[("XGROUP DESTROY s g", "1"), ("XGROUP DELCONSUMER s gg c", "150")]);
        assert_eq!(link.calls(&reads), before);
    }
}

/// Goal: clients find the keys of reads, and HTTP runs the reads that do not block.
#[test]
fn reads_declare_their_keys() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        link.check(&[
            ("COMMAND GETKEYS XREAD COUNT 1 STREAMS a b 0 0", "[a b]"),
            ("COMMAND GETKEYS XREADGROUP GROUP streams streams STREAMS streams >", "[streams]"),
            ("COMMAND GETKEYS XREAD COUNT 1 BLOCK 1", "-ERR Invalid arguments"),
            ("XADD s 1 f v", "1-0"),
        ]);
        let search = "begin_search [type keyword spec [keyword STREAMS startfrom 1]] \
                      find_keys [type range spec [lastkey -1 keystep 1 limit 2]]";
        assert!(link.call("COMMAND INFO xread").contains(search));
        let post = |words: &str| {
            let body = serde_json::json!({ "command": words.split(' ').collect::<Vec<_>>() }).to_string();
            node.send("POST", "/v1/command", &[("Content-Type", "application/json")], body.as_bytes())
        };
        let read: serde_json::Value = serde_json::from_slice(&post("XREAD STREAMS s 0").body).expect("JSON");
        assert_eq!(read["result"], serde_json::json!({ "s": [["1-0", ["f", "v"]]] }));
        assert_eq!(post("XREAD BLOCK 1 STREAMS s 0").status, 400);
    }
}

/// The id, the idle time and the earlier deliveries of each entry in the reply to a read with CLAIM.
fn claimed(link: &mut Link) -> Vec<(String, u64, u64)> {
    let reply = link.tree();
    let entries = reply.items()[0].items()[1].items().iter().map(|entry| entry.items());
    entries
        .map(|entry| (entry[0].text(), entry[2].text().parse().unwrap(), entry[3].text().parse().unwrap()))
        .collect()
}

/// Goal: CLAIM returns released entries, then idle ones by age, then new ones, also behind a long list of busy entries.
#[test]
fn a_read_claims_the_longest_idle_entries_first() {
    for mut node in layouts(&SETTINGS) {
        let mut link = Link::to_node(&mut node);
        fill(&mut link, "s", 10_102, "v");
        link.calls(&[
            "XGROUP CREATE s g 0",
            "XREADGROUP GROUP g old COUNT 10100 STREAMS s >",
            "XCLAIM s g old 0 1 2 IDLE 700000",
            "XCLAIM s g old 0 3 IDLE 900000 JUSTID",
            "XDEL s 2",
        ]);
        link.check(&[("XNACK s g SILENT IDS 1 10100", "1")]);
        link.begin(&["XREADGROUP GROUP g new CLAIM 600000 COUNT 4 STREAMS s >"]);
        let found: Vec<_> = claimed(&mut link)
            .iter()
            .map(|(id, idle, count)| format!("{id} {} {count}", (idle / 100_000).min(99)))
            .collect();
        assert_eq!(found, ["10100-0 99 0", "3-0 9 1", "1-0 7 2", "10101-0 0 0"]);
        link.check(&[("XPENDING s g", "[10101 1-0 10101-0 [[new 4] [old 10097]]]")]);
    }
}

/// Goal: a blocked CLAIM ends when an entry becomes idle or is released, even behind a consumer that claims nothing.
#[test]
fn a_blocked_read_claims() {
    for mut node in layouts(&SETTINGS) {
        let [mut link, mut plain, mut claiming] = [(); 3].map(|()| Link::to_node(&mut node));
        link.calls(&["XADD s 1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g old STREAMS s >"]);
        plain.begin(&["XREADGROUP GROUP g plain BLOCK 0 STREAMS s >"]);
        link.wait_for_blocked(1);
        claiming.begin(&["XREADGROUP GROUP g new BLOCK 0 CLAIM 400 STREAMS s >"]);
        assert!(matches!(claimed(&mut claiming)[..], [(_, 400.., 1)]));
        claiming.begin(&["XREADGROUP GROUP g new BLOCK 0 CLAIM 9000000 STREAMS s >"]);
        link.wait_for_blocked(2);
        link.check(&[("XNACK s g FAIL IDS 1 1", "1")]);
        assert!(matches!(claimed(&mut claiming)[..], [(_, _, 2)]));
    }
}
