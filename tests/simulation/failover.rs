//! A failover is a pause: while a client's node is up and regains a quorum in time, each write runs once and gets its reply.

use std::sync::Arc;

use kvorum::model::{Command, Key, Outcome, Transaction};
use kvorum::raft::{AdminError, Node, WriteError};
use tokio::task::JoinHandle;
use tokio::time::{Duration, Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::host::Crash;
use crate::net::FILTERED;
use crate::redis::Reply;
use crate::trio::{FAULTS, MOMENT, Trio, inflict, with_trio};

const SEEDS: u64 = 4;

const FAULTS_A_SEED: usize = FAULTS.len();

/// A plain write and two writes of a round. Each replies with the number of its runs.
const COUNTERS: [&str; 3] = ["INCR {}", "RPUSH {} job", "HINCRBY {} field 1"];

impl Trio {
    /// Counts at a host until `stop`. Returns the first wrong reply.
    fn count(&self, at: usize, command: String, stop: CancellationToken) -> JoinHandle<Result<(), String>> {
        let mut connection = self.connect(at);
        tokio::spawn(async move {
            for expected in (1..).take_while(|_| !stop.is_cancelled()) {
                let reply = connection.call(&command).await;
                if reply != Reply::Number(expected) {
                    return Err(format!("{command} at host {at}: {reply:?} in place of {expected}"));
                }
            }
            Ok(())
        })
    }
}

/// Adds to `n` as HTTP and gRPC do, which stay at a leader that is cut off.
async fn add(node: Arc<Node>, wait: Duration) -> Result<i64, WriteError> {
    let add = Command::Add { key: Key::new("n").expect("a short key"), by: 1 };
    match node.write(Transaction::single(add), Instant::now() + wait).await?[..] {
        [Outcome::Number { value, .. }] => Ok(value),
        ref other => panic!("{other:?}"),
    }
}

/// Goal: under kills, pauses, one-way partitions and broken links, busy clients at the followers get no error, and each of
/// their writes runs once.
#[test]
fn every_failure_of_the_leader_is_a_pause() {
    for seed in 1..=crate::seed_count(SEEDS) {
        with_trio(seed, async |trio, mut random| {
            for round in 0..FAULTS_A_SEED {
                let (roles, stop) = (trio.roles().await, CancellationToken::new());
                let mut clients = Vec::new();
                for (at, command) in roles[1..].iter().flat_map(|at| COUNTERS.map(|command| (*at, command))) {
                    let key = format!("{round}:{}", clients.len());
                    clients.push(trio.count(at, command.replace("{}", &key), stop.clone()));
                }
                sleep(random.millis(20, 60)).await;
                let fault = FAULTS[(seed as usize + round) % FAULTS.len()];
                let inflicted = inflict(trio, fault, roles, &mut random);
                let stopped = async {
                    // The writes that the fault has met go on.
                    sleep(Duration::from_millis(150)).await;
                    stop.cancel();
                };
                tokio::join!(inflicted, stopped);
                for client in clients {
                    assert_eq!(
                        client.await.expect("no panic"),
                        Ok(()),
                        "seed {seed}, {fault:?}, roles {roles:?}"
                    );
                }
            }
        });
    }
}

/// Goal: a write whose response is lost gets the reply that the leader has sent, and is not sent again.
#[test]
fn the_log_replaces_a_lost_response() {
    with_trio(1, async |trio, _| {
        let [leader, a, _] = trio.roles().await;
        assert_eq!(trio.call(a, "RPUSH q 7 8").await, Reply::Number(2));
        trio.cut(&[(leader, a)]);
        let replies = [trio.begin(a, "LPOP q").await, trio.begin(a, "INCR n").await];
        assert_eq!(trio.call(leader, "LLEN q").await, Reply::Number(1), "the leader has applied the pop");
        trio.break_links();
        for (reply, expected) in replies.into_iter().zip([7, 1]) {
            assert_eq!(reply.await.expect("no panic"), Reply::Number(expected));
        }
        assert_eq!([trio.call(a, "LLEN q").await, trio.call(a, "GET n").await], [Reply::Number(1); 2]);
    });
}

/// Goal: a write that is lost on its way to a leader that stays is sent again, although no later term rules it out.
#[test]
fn a_fence_settles_a_lost_request() {
    with_trio(2, async |trio, _| {
        let [leader, a, _] = trio.roles().await;
        let term = trio.node(leader).status().term;
        trio.cut(&[(a, leader)]);
        let replies = [trio.begin(a, "RPUSH q 7").await, trio.begin(a, "INCR n").await];
        trio.break_links();
        for reply in replies {
            assert_eq!(reply.await.expect("no panic"), Reply::Number(1));
        }
        assert_eq!(trio.node(a).status().term, term);
    });
}

/// Goal: the clients of a leader that is deposed get their replies from its successor.
#[test]
fn a_deposed_leader_settles_its_own_writes() {
    with_trio(3, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.cut(&[(leader, a), (leader, b), (a, leader), (b, leader)]);
        let pushed = trio.begin(leader, "RPUSH q 7").await;
        let added = tokio::spawn(add(trio.node(leader), Duration::from_secs(5)));
        assert_eq!(trio.call(a, "INCR n").await, Reply::Number(1));
        trio.break_links();
        assert_eq!(pushed.await.expect("no panic"), Reply::Number(1));
        assert_eq!(added.await.expect("no panic"), Ok(2));
    });
}

/// Goal: a node that catches up by a snapshot does not send a write again: the snapshot holds it.
#[test]
fn a_snapshot_leaves_the_outcome_unknown() {
    with_trio(4, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.cut(&[(leader, a), (b, a)]);
        let added = tokio::spawn(add(trio.node(a), Duration::from_secs(30)));
        sleep(MOMENT).await;
        trio.net.break_some(100);
        assert_eq!(trio.call(b, "INCR other").await, Reply::Number(1));
        for at in [leader, b] {
            assert_eq!(trio.call(at, "GET n").await, Reply::Number(1));
            trio.node(at).compact().await.expect("a compaction");
        }
        trio.break_links();
        assert_eq!(added.await.expect("no panic"), Err(WriteError::UnknownOutcome));
        assert_eq!(trio.call(a, "GET n").await, Reply::Number(1));
    });
}

/// Goal: a blocked client whose pop has an unknown outcome loses its connection, and pops no second element.
#[test]
fn a_blocked_pop_with_an_unknown_outcome_ends_the_wait() {
    with_trio(4, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        assert_eq!(trio.call(a, "RPUSH q 7 8").await, Reply::Number(2));
        trio.cut(&[(leader, a), (b, a)]);
        let popped = trio.begin(a, "BLPOP q 0").await;
        trio.net.break_some(100);
        assert_eq!(trio.call(b, "INCR other").await, Reply::Number(1));
        for at in [leader, b] {
            assert_eq!(trio.call(at, "LLEN q").await, Reply::Number(1));
            trio.node(at).compact().await.expect("a compaction");
        }
        trio.break_links();
        assert_eq!(popped.await.expect("no panic"), Reply::Unknown);
        assert_eq!(trio.call(a, "LLEN q").await, Reply::Number(1));
    });
}

/// Goal: a write is not sent again for a client that has gone, and no pop starts for one that leaves during the election.
#[test]
fn nothing_is_sent_for_a_client_that_has_gone() {
    with_trio(5, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        assert_eq!(trio.call(a, "RPUSH q 7").await, Reply::Number(1));
        trio.cut(&[(a, leader)]);
        let mut gone = vec![trio.begin(a, "INCR n").await, trio.begin(a, "LPOP q").await];
        trio.hosts[leader].crash(Crash::Kill);
        gone.push(trio.begin(b, "BLPOP q 0").await);
        let stays = trio.begin(a, "INCR other").await;
        gone.iter().for_each(JoinHandle::abort);
        assert_eq!(stays.await.expect("no panic"), Reply::Number(1));
        sleep(Duration::from_secs(1)).await;
        assert_eq!(
            [trio.call(a, "GET n").await, trio.call(a, "LLEN q").await],
            [Reply::Null, Reply::Number(1)]
        );
    });
}

/// Goal: a write that the log has ruled out says so if no leader takes it in time, and is never applied.
#[test]
fn a_write_that_is_ruled_out_says_so() {
    with_trio(6, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.cut(&[(a, leader)]);
        let added = tokio::spawn(add(trio.node(a), Duration::from_secs(3)));
        sleep(MOMENT).await;
        let applied = |at| trio.node(at).status().applied_index;
        // Breaks all connections, lets `at` open none to `other`, and waits until it has applied `index`.
        let apply = async |at, other, index| {
            trio.break_links();
            trio.net.set(at, other, FILTERED);
            let has_fence = async {
                while applied(at) < index {
                    sleep(Duration::from_millis(1)).await;
                }
            };
            timeout(Duration::from_secs(1), has_fence).await.expect("the fence is applied");
            sleep(MOMENT).await;
        };
        // The follower repeats the write as soon as it sees the fence. If that left it, the outcome would be unknown again.
        apply(leader, a, applied(leader) + 1).await;
        apply(a, leader, applied(leader)).await;
        [leader, b].into_iter().for_each(|at| trio.hosts[at].crash(Crash::Kill));
        trio.net.heal();
        assert_eq!(added.await.expect("no panic"), Err(WriteError::NoLeader));
        [leader, b].into_iter().for_each(|at| trio.hosts[at].start());
        trio.roles().await;
        assert_eq!(trio.call(a, "GET n").await, Reply::Null);
    });
}

/// Goal: a leader names no Sentinel master a second after it has lost its majority. The followers name one throughout.
#[test]
fn a_leader_notices_a_lost_majority_within_a_second() {
    const MASTER: &str = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";
    with_trio(7, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.cut(&[(leader, a), (leader, b), (a, leader), (b, leader)]);
        for tenth in 1..=30 {
            sleep(Duration::from_millis(100)).await;
            assert!(matches!(trio.call(a, MASTER).await, Reply::Number(_)), "after {tenth} tenths");
            match tenth {
                ..=7 => assert!(matches!(trio.call(leader, MASTER).await, Reply::Number(_))),
                10.. => assert_eq!(trio.call(leader, MASTER).await, Reply::Null, "after {tenth} tenths"),
                _ => {}
            }
        }
        assert_eq!(trio.call(leader, "INCR n").await, Reply::NotApplied);
    });
}

/// Goal: a follower that hears its leader but cannot connect to it is not ready and names no leader, until it can again.
#[test]
fn a_follower_that_cannot_connect_is_not_ready() {
    with_trio(8, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.net.set(a, leader, FILTERED);
        sleep(Duration::from_secs(5)).await;
        assert_eq!([leader, a, b].map(|at| trio.hosts[at].is_ready()), [true, false, true]);
        assert!(matches!(trio.node(a).backup().await, Err(AdminError::Unavailable)));
        assert_eq!(trio.node(a).status().leader, None);
        trio.net.heal();
        sleep(Duration::from_secs(1)).await;
        assert!(trio.hosts[a].is_ready());
        assert_eq!(trio.call(a, "INCR n").await, Reply::Number(1));
    });
}

/// Goal: writes leave the queues of a follower and of the leader with their clients. So do the commands behind them.
#[test]
fn a_queued_write_leaves_with_its_client() {
    with_trio(9, async |trio, _| {
        let [leader, a, _] = trio.roles().await;
        trio.hosts[leader].processor.hold(Duration::from_millis(1_200));
        let mut stay = vec![trio.begin(leader, "INCR first").await];
        for _ in 0..8 {
            stay.push(trio.begin(a, "HINCRBY stays field 1").await);
        }
        for at in [leader, a] {
            trio.begin(at, "RPUSH q 7\r\nMULTI\r\nINCR n\r\nEXEC").await.abort();
        }
        for reply in stay {
            assert!(matches!(reply.await.expect("no panic"), Reply::Number(_)));
        }
        sleep(Duration::from_secs(1)).await;
        assert_eq!(trio.call(a, "EXISTS q n").await, Reply::Number(0));
    });
}

/// Goal: a client that closes at once keeps its write, unless that waits for a pause or behind a slow command.
#[test]
fn only_a_delayed_write_needs_its_client() {
    with_trio(10, async |trio, _| {
        let [_, a, _] = trio.roles().await;
        let mut idle = trio.connect(a);
        idle.call("PING").await;
        sleep(Duration::from_secs(5)).await;
        idle.send_and_close("INCR n\r\nMULTI\r\nINCR n\r\nEXEC").await;
        for delay in ["WAIT 9 600", "CLIENT PAUSE 100 WRITE"] {
            sleep(MOMENT).await;
            trio.connect(a).send_and_close(&format!("{delay}\r\nINCR n")).await;
            sleep(Duration::from_secs(1)).await;
            assert_eq!(trio.call(a, "GET n").await, Reply::Number(2), "{delay}");
        }
    });
}

/// Goal: a result whose parts are not stored in time is dropped, and its client learns that nothing has changed.
#[test]
fn a_staged_write_ends_at_its_timeout() {
    with_trio(11, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        for part in 0..10 {
            let members: String = (0..4_000).map(|n| format!(" {part}:{n}")).collect();
            assert_eq!(trio.call(leader, &format!("SADD set{members}")).await, Reply::Number(4_000));
        }
        // The command waits for its round until shortly before its timeout. Its part takes longer than the rest.
        trio.hosts[leader].processor.hold(Duration::from_millis(4_890));
        let _first = trio.begin(leader, "DEL union").await;
        let staged = trio.begin(leader, "SPOP set 35000").await;
        sleep(Duration::from_millis(4_800)).await;
        trio.cut(&[(leader, a), (leader, b)]);
        assert_eq!(staged.await.expect("no panic"), Reply::NotApplied);
        trio.net.heal();
        trio.roles().await;
        assert_eq!(trio.call(a, "SUNIONSTORE union set").await, Reply::Number(40_000));
    });
}

/// Goal: a long value applies exactly once or is rejected, wherever the leader is cut off on its way.
#[test]
fn a_long_write_applies_whole_or_not_at_all() {
    const BYTES: u64 = 17 << 20;
    with_trio(13, async |trio, _| {
        let [leader, ..] = trio.roles().await;
        assert_eq!(trio.call(leader, "CONFIG SET proto-max-bulk-len 100mb").await, Reply::Null);
        let mut applied = 0;
        for delay_ms in [0, 20, 60, 150, 1_000] {
            let [leader, a, b] = trio.roles().await;
            let mut connection = trio.connect(a);
            let request =
                format!("*3\r\n$6\r\nAPPEND\r\n$4\r\nlong\r\n${BYTES}\r\n{}", "x".repeat(BYTES as usize));
            let reply = tokio::spawn(async move { connection.call(&request).await });
            sleep(Duration::from_millis(delay_ms)).await;
            trio.cut(&[(leader, a), (a, leader), (leader, b), (b, leader)]);
            let length = match reply.await.expect("no panic") {
                Reply::Number(BYTES) => BYTES,
                Reply::NotApplied => 0,
                other => panic!("{other:?} after {delay_ms} ms"),
            };
            trio.net.heal();
            trio.roles().await;
            assert_eq!(trio.call(leader, "STRLEN long").await, Reply::Number(length));
            trio.call(leader, "DEL long").await;
            applied += length;
        }
        assert!(applied > 0);
    });
}

/// Goal: a write on a connection that has gone silent gets its reply within the default quorum timeout.
#[test]
fn a_silent_connection_is_replaced_in_time() {
    with_trio(12, async |trio, _| {
        let [leader, a, _] = trio.roles().await;
        trio.net.forget_connections(a, leader);
        assert_eq!(add(trio.node(a), Duration::from_millis(2_500)).await, Ok(1));
    });
}
