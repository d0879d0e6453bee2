//! Pub/sub, keyspace notifications and client tracking.

use super::pair::Pair;
use super::suites::{Peer, REDIS_7_2, REDIS_8};
use crate::harness::layout::Layout;
use crate::harness::link::Link;

/// A line begins with the connection that sends it: 0 listens, and 1 writes.
const PUBSUB: &str = "\
0 UNSUBSCRIBE
0 SUBSCRIBE a b a
0 PSUBSCRIBE a* [b]
0 SSUBSCRIBE a
1 PUBLISH a 1
1 PUBLISH b 2
1 PUBLISH ax 3
1 PUBLISH c 4
1 SPUBLISH a 5
1 SPUBLISH b 6
1 PUBSUB NUMSUB a c
1 PUBSUB SHARDNUMSUB a b
1 PUBSUB NUMPAT
1 PUBSUB CHANNELS b*
1 PUBSUB SHARDCHANNELS
1 PUBSUB CHANNELS a b
1 PUBSUB NOTHING
1 MULTI
1 PUBLISH b 7
1 SET k 1
1 PUBLISH a 8
1 EXEC
0 GET k
0 MULTI x
0 PING
0 UNSUBSCRIBE a c
0 PUNSUBSCRIBE a*
1 PUBLISH a 9
1 PUBSUB NUMSUB a b
0 SUNSUBSCRIBE
0 PUNSUBSCRIBE
0 UNSUBSCRIBE
0 GET k
0 SUBSCRIBE a
0 RESET
1 PUBSUB NUMPAT";

/// Each command changes something, unless it stands for one that must send no event.
const NOTIFICATIONS: &str = "\
1 CONFIG SET notify-keyspace-events Ex$
1 CONFIG GET notify-keyspace-events
1 CONFIG SET notify-keyspace-events AKE
1 CONFIG GET notify-keyspace-events
0 PSUBSCRIBE __key*__:*
1 SET s 1;SET s 2 NX;SET s 2 EX 100;PERSIST s;EXPIRE s 100;EXPIRE none 1;GETEX s PERSIST;GETSET s 3;INCR s;DECRBY s 2
1 INCRBYFLOAT s 0.5;APPEND s x;SETRANGE s 1 y;SETBIT s 1 1;BITFIELD s SET u8 0 1 SET u8 8 1;BITOP NOT t s;GETDEL t
1 MSET a 1 b 2;MSETNX c 1 d 2;DEL a b none;UNLINK c;EXPIRE d -1;RENAME s r;COPY r s;MOVE r 1;PFADD h a;PFMERGE g h
1 RPUSH l a b c d e f g;LPUSH l z;LPUSHX l y;LINSERT l BEFORE a x;LSET l 0 w;LREM l 1 w;LTRIM l 1 -1;LPOP l;RPOP l
1 LMOVE l m LEFT RIGHT;RPOPLPUSH l m;LMPOP 1 l RIGHT;BLPOP m 0;BRPOP m 0;SORT l ALPHA STORE m;LPOP l 9
1 SADD e a b c;SADD e a;SREM e a;SMOVE e f b;SUNIONSTORE u e f;SINTERSTORE u e f;SPOP e
1 HSET x a 1;HMSET x b 1;HSETNX x c 1;HINCRBY x a 1;HINCRBYFLOAT x a 0.5;HDEL x a;HDEL x b c
1 ZADD z 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h;ZADD z INCR 1 a;ZINCRBY z 1 a;ZREM z a;ZPOPMIN z;BZPOPMAX z 0;ZMPOP 1 z MAX
1 ZUNIONSTORE y 1 z;ZRANGESTORE y z 0 0;ZREMRANGEBYRANK z 0 0;ZREMRANGEBYSCORE z -inf +inf
1 GEOADD p 1 2 a 1 2.1 b;GEOADD p 1 2 a;GEOSEARCHSTORE y p FROMMEMBER a BYRADIUS 1 M;GEORADIUS p 1 2 99 KM STORE y
1 GEORADIUS p 1 2 99 KM;GEORADIUSBYMEMBER p a 99 KM STOREDIST y;GEORADIUS p 9 9 1 M STORE y;GEORADIUS p 9 9 1 M STORE y
1 XADD q 1-1 a 1;XADD q MAXLEN 1 1-2 a 1;XADD q 1-3 a 1;XDEL q 1-3;XGROUP CREATE q g 0;XGROUP CREATECONSUMER q g c
1 XREADGROUP GROUP g c STREAMS q >;XACK q g 1-2;XGROUP SETID q g 0;XGROUP DELCONSUMER q g c;XGROUP DESTROY q g
1 XSETID q 9-9;XTRIM q MAXLEN 0
1 MULTI;SET a 1;DEL a;EXEC;MULTI;SET a 1;RPUSH l a;EXEC;SELECT 2;SET a 1;SELECT 0;EVAL redis.call('incr','a') 0
1 CONFIG SET notify-keyspace-events Enl;RPUSH new a;RPUSH new b;SET a 1;CONFIG SET notify-keyspace-events l;LPOP new
0 PUNSUBSCRIBE";

const NEWER_NOTIFICATIONS: &str = "\
1 CONFIG SET notify-keyspace-events AKE
0 PSUBSCRIBE __key*__:*
1 MSETEX 2 a 1 b 2;MSETEX 1 a 2 NX;SET a 2 IFNE 1;SET a 2 IFNE 2 EX 100;DELEX a IFEQ 1;DELEX a IFEQ 2;DELEX b;BITOP ONE a b
1 INCREX n;INCREX n UBOUND 1;INCREX n EX 100;INCREX n EX 9 ENX;INCREX n BYFLOAT 1 PERSIST;INCREX n PERSIST;INCREX n PXAT 1
1 XADD q 1 a 1;XADD q 2 a 1;XADD q 3 a 1;XADD q 4 a 1;XADD q 5 a 1;XGROUP CREATE q g 0;XGROUP CREATECONSUMER q g c
1 XREADGROUP GROUP g c STREAMS q >;XDELEX q ACKED IDS 1 1;XDELEX q IDS 1 2;XDELEX q DELREF IDS 1 2;XACKDEL q g IDS 1 1
1 XGROUP CREATE q h 0;XACKDEL q g ACKED IDS 1 3;XTRIM q MAXLEN 0 ACKED;XADD q DELREF MAXLEN 2 6 a 1;XTRIM q MAXLEN 0 DELREF
0 PUNSUBSCRIBE";

const TRACKING: &str = "\
0 CLIENT GETREDIR;CLIENT CACHING YES;CLIENT TRACKING MAYBE;CLIENT TRACKING ON PREFIX a;CLIENT TRACKING ON REDIRECT 999999
0 CLIENT TRACKING ON BCAST OPTIN;CLIENT TRACKING ON OPTIN OPTOUT;CLIENT TRACKING ON BCAST PREFIX a PREFIX ab
0 CLIENT TRACKING ON;CLIENT TRACKING ON BCAST;CLIENT CACHING NO;CLIENT GETREDIR;CLIENT TRACKINGINFO
0 GET a;HGET h f;MGET b c
1 SET a 1;SET a 2;HSET h f 1;SET other 1;SET c 1
0 GET a;SET a 3;MULTI;GET a;LLEN l;EXEC
1 RPUSH l a;DEL a;FLUSHALL
0 CLIENT TRACKING OFF;GET a;CLIENT TRACKING ON OPTIN;CLIENT TRACKING ON OPTOUT;CLIENT CACHING YES;GET b;GET c
0 CLIENT CACHING YES;CLIENT TRACKINGINFO;MULTI;GET d;GET e;EXEC;GET f
1 SET a 1;SET b 1;SET c 1;SET d 1;SET e 1;SET f 1
0 CLIENT TRACKING OFF;CLIENT TRACKING ON OPTOUT;CLIENT CACHING NO;GET a;GET b
1 SET a 2;SET b 2
0 CLIENT TRACKING OFF;CLIENT TRACKING ON NOLOOP;GET a;SET a 3;GET b;MULTI;SET b 3;EXEC;GET c
1 SET c 3
0 CLIENT TRACKING OFF;CLIENT TRACKING ON BCAST PREFIX p PREFIX q NOLOOP;CLIENT TRACKING ON BCAST PREFIX pq NOLOOP
0 CLIENT TRACKINGINFO;SET p1 1;RPUSH q1 a
1 SET p1 2;SET p1 3;SET r 1;LPOP q1
0 CLIENT TRACKING OFF";

/// Everything that arrives before the reply to a mark. The mark itself passes a barrier: every earlier push is before it.
fn until_mark(link: &mut Link) -> String {
    link.begin(&["SSUBSCRIBE mark", "SUNSUBSCRIBE mark"]);
    let replies = std::iter::repeat_with(|| link.reply().escape_ascii().to_string());
    let is_mark = |reply: &String| reply.contains("subscribe\\r\\n$4\\r\\nmark");
    let is_end = |reply: &String| is_mark(reply) && reply.contains("sunsubscribe");
    replies.take_while(|reply| !is_end(reply)).filter(|reply| !is_mark(reply)).collect::<Vec<_>>().join("\n")
}

/// Plays a story, and returns the replies to each line with all that the listener has received after it.
fn play(story: &str, protocol: u64, [mut listener, mut writer]: [Link; 2]) -> Vec<String> {
    writer.check(&[("FLUSHALL", "OK")]);
    listener.call(&format!("HELLO {protocol}"));
    let mut heard = Vec::new();
    for line in story.lines() {
        let (who, commands) = line.split_once(' ').expect("a connection");
        let commands: Vec<_> = commands.split(';').collect();
        let replies: Vec<_> = match who {
            "1" => commands.iter().map(|command| writer.call(command)).collect(),
            _ => {
                listener.begin(&commands);
                Vec::new()
            }
        };
        let mut received: Vec<_> = until_mark(&mut listener).lines().map(str::to_owned).collect();
        if who == "0" {
            // An invalidation for the listener's own write may follow later replies of the pipeline.
            received.sort_by_key(|reply| reply.contains("invalidate"));
        }
        heard.push(format!("{line}\n{replies:?}\n{}", received.join("\n")));
    }
    heard
}

fn compare(story: &str, protocols: &[u64]) {
    compare_with(REDIS_7_2, story, protocols);
}

fn compare_with(peer: Peer, story: &str, protocols: &[u64]) {
    for mut pair in Pair::with(peer) {
        // Through a second node, the invalidation for a client's own write may arrive after its next read, and then ends
        // the tracking of that read too. The cache stays correct. The client awaits the invalidation there, so that the
        // later ones equal those of Redis.
        let story = &match pair.layout() {
            Layout::Single => story.to_owned(),
            _ => story.replace("SET a 3;MULTI;GET a", "SET a 3\n0 MULTI;GET a"),
        };
        for protocol in protocols {
            let ([our_listener, their_listener], [our_writer, their_writer]) =
                (pair.connect(), pair.connect());
            let ours = play(story, *protocol, [our_listener, our_writer]);
            let mut theirs = play(story, *protocol, [their_listener, their_writer]);
            if pair.layout() == Layout::Shards {
                // Unlike Redis, a flush invalidates all keys once for each shard.
                let all = r">2\r\n$10\r\ninvalidate\r\n_\r\n";
                theirs.iter_mut().for_each(|line| *line = line.replace(all, &format!("{all}\n{all}")));
            }
            let differing = ours.iter().zip(&theirs).filter(|(ours, theirs)| ours != theirs);
            let report: String =
                differing.map(|(ours, theirs)| format!("Kvorum: {ours}\nRedis: {theirs}\n\n")).collect();
            assert!(report.is_empty(), "the servers differ in RESP{protocol}:\n{report}");
        }
    }
}

#[test]
fn pubsub_behaves_as_in_redis() {
    compare(PUBSUB, &[2, 3]);
}

#[test]
fn notifications_have_the_names_and_the_order_of_redis() {
    compare(NOTIFICATIONS, &[2]);
}

#[test]
fn newer_commands_send_the_notifications_of_redis_8() {
    compare_with(REDIS_8.peer, NEWER_NOTIFICATIONS, &[2]);
}

#[test]
fn tracking_behaves_as_in_redis() {
    compare(TRACKING, &[3]);
}
