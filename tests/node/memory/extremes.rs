//! Huge counts, offsets and ranges get a reply or an error, and no memory in proportion to the number.

use std::process::Command;

use tempfile::TempDir;

use super::probe::{MIB, SETTINGS, status};
use crate::harness::link::Link;
use crate::harness::{Node, PROGRAM};

/// Each takes the place of `N`, with both signs: around the limits of 32 and 64 bits, and between them.
const NUMBERS: [i128; 9] =
    [(1 << 31) - 1, 1 << 31, (1 << 32) - 1, 1 << 32, 1 << 40, (1 << 62) - 1, 1 << 62, (1 << 63) - 1, 1 << 63];

/// The commands, separated by commas. The first letter of its type names each key.
const COMMANDS: &str = "\
    SRANDMEMBER s N,HRANDFIELD h N,HRANDFIELD h N WITHVALUES,ZRANDMEMBER z N,ZRANDMEMBER z N WITHSCORES,\
    SETBIT b N 1,GETBIT b N,SETRANGE b N x,GETRANGE b 0 N,GETRANGE b N N,BITCOUNT b 0 N,BITCOUNT b N -1 BIT,\
    BITPOS b 0 N,BITPOS b 1 0 N BIT,BITFIELD b SET i64 N 1,BITFIELD b INCRBY u8 #N 1,BITFIELD b GET iN 0,\
    BITFIELD_RO b GET i64 #N,LCS b b IDX MINMATCHLEN N,\
    LPOP l N,RPOP l N,SPOP s N,ZPOPMIN z N,ZPOPMAX z N,LMPOP 1 l LEFT COUNT N,ZMPOP 1 z MIN COUNT N,\
    BLMPOP 0 1 l RIGHT COUNT N,BZMPOP 0 1 z MAX COUNT N,BLPOP l N,\
    LRANGE l 0 N,LRANGE l N -1,LTRIM l N N,LINDEX l N,LSET l N x,LREM l N 1,\
    LPOS l 1 RANK N,LPOS l 1 COUNT N,LPOS l 1 MAXLEN N,LPOS l 1 RANK N COUNT N MAXLEN N,\
    ZRANGE z 0 N,ZRANGE z N -1 REV,ZRANGE z -inf +inf BYSCORE LIMIT N N,ZRANGE z + - BYLEX REV LIMIT 1 N,\
    ZREVRANGEBYSCORE z +inf -inf LIMIT N 1,ZRANGESTORE d z N N,ZREMRANGEBYRANK z 1 N,\
    LMPOP N l LEFT,ZMPOP N z MIN,BLMPOP 0 N l LEFT,BZMPOP 0 N z MIN,SINTERCARD N s,SINTERCARD 1 s LIMIT N,\
    ZUNION N z,ZINTER N z,ZDIFF N z,ZUNIONSTORE d N z,ZINTERSTORE d N z,ZDIFFSTORE d N z,ZINTERCARD N z,\
    ZINTERCARD 1 z LIMIT N,COMMAND GETKEYS ZUNION N z,\
    SCAN 0 COUNT N,SCAN N,HSCAN h 0 COUNT N,SSCAN s 0 COUNT N,ZSCAN z 0 COUNT N,HSCAN h N COUNT N,\
    SORT l LIMIT 0 N,SORT s LIMIT N N,SORT z BY nosort DESC LIMIT 1 N,SORT l BY nosort LIMIT N 1 STORE d,\
    SELECT N,MOVE l N,COPY l d DB N,MEMORY USAGE h SAMPLES N";

/// Starts a node that the system ends at 4 GiB, so that a fault does not take the machine's memory.
fn start() -> (TempDir, Node, Link) {
    let directory = tempfile::tempdir().expect("a directory");
    let mut capped = Command::new("sh");
    capped.args(["-c", r#"ulimit -d 4194304 && exec "$0" "$@""#, PROGRAM]);
    let mut node = Node::try_start(capped, directory.path(), SETTINGS).expect("the node starts");
    let link = Link::to_node(&mut node);
    (directory, node, link)
}

/// Sends every command with every number to keys of `size` elements.
fn numbers_cost_no_memory(size: usize) {
    let (_directory, node, mut link) = start();
    let single: String = (0..size).map(|number| format!(" {number}")).collect();
    let double: String = (0..size).map(|number| format!(" 0 {number}")).collect();
    let fields: String = (0..size).map(|number| format!(" {number} 0")).collect();
    let originals = [format!("RPUSH L{single}"), format!("SADD S{single}"), format!("ZADD Z{double}")];
    link.pipeline(&[&originals[0], &originals[1], &originals[2], &format!("HSET h{fields}"), "SET b text"]);
    let before = status(&node, "VmHWM");
    for template in COMMANDS.split(',') {
        // COUNT and other words contain the letter too.
        let with = |number: i128| {
            let replace = |word: &str| match word {
                "N" | "#N" | "iN" => word.replace('N', &number.to_string()),
                _ => word.to_owned(),
            };
            template.split(' ').map(replace).collect::<Vec<_>>().join(" ")
        };
        let commands: Vec<_> = NUMBERS.iter().flat_map(|number| [with(*number), with(-number)]).collect();
        let restored = |command| ["COPY L l REPLACE", "COPY S s REPLACE", "COPY Z z REPLACE", command];
        let lines: Vec<&str> = commands.iter().map(String::as_str).flat_map(restored).collect();
        for (command, replies) in commands.iter().zip(link.pipeline(&lines).chunks(4)) {
            assert_eq!(replies[..3], [":1"; 3], "before {command}");
            assert!(is_answer(&replies[3]), "{command}: {:.200}", replies[3]);
        }
        let growth = status(&node, "VmHWM").saturating_sub(before);
        assert!(growth < 64 * MIB, "{template} takes {growth} bytes");
    }
}

/// Whether a reply is a result, or an error about the arguments and not about the node.
fn is_answer(reply: &str) -> bool {
    let faults = ["-ERR internal error", "-ERR unknown command", "-ERR wrong number"];
    !reply.starts_with('-')
        || reply.starts_with("-ERR") && !faults.iter().any(|fault| reply.starts_with(fault))
}

/// Goal: no number makes a command on packed collections allocate for it, hang or panic.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn huge_numbers_on_small_collections() {
    numbers_cost_no_memory(3);
}

/// Goal: the same holds for collections that are trees.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn huge_numbers_on_large_collections() {
    numbers_cost_no_memory(200);
}

/// Goal: a moderate count of long elements, 10 GiB in all, stops at the limit of 128 MiB for a reply.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn repeated_elements_stop_at_the_reply_limit() {
    let (_directory, node, mut link) = start();
    let long = "x".repeat(MIB);
    let writes = [format!("SADD s {long}"), format!("HSET h f {long}"), format!("ZADD z 1 {long}")];
    assert_eq!(link.pipeline(&writes.each_ref().map(String::as_str)), [":1"; 3]);
    assert_eq!(link.pipeline(&[&format!("RPUSH l{}", " h".repeat(10_000))]), [":10000"]);
    for command in [
        "SRANDMEMBER s -10000",
        "HRANDFIELD h -10000 WITHVALUES",
        "ZRANDMEMBER z -10000",
        "SORT l BY nosort GET *->f",
    ] {
        let reply = link.pipeline(&[command]).remove(0);
        assert!(reply.starts_with("-ERR") && is_answer(&reply), "{command}: {reply:.200}");
        assert!(status(&node, "VmHWM") < 512 * MIB, "{command}: {} bytes", status(&node, "VmHWM"));
    }
    assert_eq!(link.pipeline(&["SCARD s"]), [":1"]);
}
