//! Empty and overlong keys.

use crate::harness::layout::layouts;
use crate::harness::link::Link;

/// `?` stands for the key.
const FINDING_NOTHING: &str = "GET ?; MGET a ? a; EXISTS ? a; TYPE ?; TTL ?; STRLEN ?; GETRANGE ? 0 1; GETDEL ?; GETEX ? EX 9; \
    DEL ?; UNLINK ? ?; TOUCH ?; EXPIRE ? 0; PERSIST ?; DUMP ?; MOVE ? 1; OBJECT ENCODING ?; OBJECT FREQ ?; MEMORY USAGE ?; SORT ?; \
    HGETALL ?; HDEL ? f; HSCAN ? 0; HTTL ? FIELDS 1 f; HEXPIRE ? 9 FIELDS 1 f; HGETDEL ? FIELDS 1 f; LRANGE ? 0 -1; LPOP ?; LREM ? 0 x; \
    LTRIM ? 1 0; LMPOP 1 ? LEFT; BLPOP ? 0.01; SMEMBERS ?; SREM ? x; SPOP ?; SUNION ? ?; ZRANGE ? 0 -1; ZREM ? x; ZPOPMIN ?; \
    ZREMRANGEBYRANK ? 0 -1; XLEN ?; XDEL ? 1; XTRIM ? MAXLEN 0; XACK ? g 1; XREAD BLOCK 1 STREAMS ? $; PFCOUNT ?; BITCOUNT ?; \
    GEOPOS ? x; MULTI; GET ?; DEL ?; EXEC; EVAL return(redis.call('DEL',KEYS[1])) 1 ?";

/// Goal: a read or a delete replies as for any absent key. A write fails, and spares the commands around it.
#[test]
fn they_are_absent_and_cannot_be_written() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[("CONFIG SET notify-keyspace-events KA", "OK"), ("SET a 1", "OK")]);
        for key in [String::new(), "k".repeat(65_536)] {
            let mut run = |key: &str| {
                Vec::from_iter(
                    FINDING_NOTHING.split("; ").map(|line| (line, link.call(&line.replace('?', key)))),
                )
            };
            for (found, expected) in run(&key).into_iter().zip(run("absent")) {
                assert_eq!(found, expected);
            }
            for write in ["SET ? v", "INCR ?", "RPUSH ? x", "HSET ? f v", "MSET ? 1 ? 2", "XADD ? * f v"] {
                let replies = link.calls(&["SET b 1", write, "DEL ? b"].map(|line| line.replace('?', &key)));
                assert!(replies[1].starts_with("-ERR") && replies[2] == "1", "{write}: {replies:?}");
            }
        }
        link.check(&[("DBSIZE", "1")]);
    }
}
