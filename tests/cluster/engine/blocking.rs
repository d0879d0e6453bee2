//! Clients that wait for elements.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rustix::process::Signal;

use super::trio::{by_role, leave_behind, places, transfer_to};
use crate::harness::cluster::Cluster;
use crate::harness::link::Link;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, PATIENCE, eventually};

/// A client that waits in `command`, behind those that wait on the node already.
pub(crate) fn blocked(node: &mut Node, command: &str) -> Link {
    let mut link = Link::to_node(node);
    let id = link.call("CLIENT ID");
    link.begin(&[command]);
    let mut observer = Link::to_node(node);
    eventually("it is blocked", || {
        observer.call(&format!("CLIENT LIST ID {id}")).contains("flags=b").then_some(())
    });
    link
}

/// Goal: waiters get the elements that any node accepts, in their order, and a waiter that leaves takes nothing.
#[test]
fn waiters_are_served_in_order_from_any_node() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut producer = Link::to_node(&mut nodes[2]);
    for node in &mut nodes[..2] {
        first_come_first_served(node, &mut producer);
        those_who_leave_take_nothing(node, &mut producer);
    }
    every_form_wakes(&mut nodes[1], &mut producer);

    let mut waiters = nodes.each_mut().map(|node| blocked(node, "BLPOP shared 0"));
    producer.check(&[("RPUSH shared a b c d", "4")]);
    let mut popped = waiters.each_mut().map(Link::text);
    popped.sort_unstable();
    assert_eq!(popped, ["[shared a]", "[shared b]", "[shared c]"]);
    producer.check(&[("LRANGE shared 0 -1", "[d]")]);
}

fn first_come_first_served(node: &mut Node, producer: &mut Link) {
    let mut observer = Link::to_node(node);
    let mut waiters = [(); 4].map(|()| blocked(node, "BLPOP other q 0"));
    assert_eq!(observer.info("clients", "blocked_clients"), 4);
    assert_eq!(producer.info("clients", "blocked_clients"), 0, "a waiter belongs to its node");
    producer.check(&[("RPUSH q a b c", "3")]);
    // A newcomer does not overtake those who have waited.
    let mut newcomer = Link::to_node(node);
    newcomer.begin(&["BLPOP q 0"]);
    let served: Vec<_> = waiters[..3].iter_mut().map(Link::text).collect();
    assert_eq!(served, ["[q a]", "[q b]", "[q c]"]);
    observer.wait_for_blocked(2);
    producer.check(&[("RPUSH q d e", "2")]);
    assert_eq!([waiters[3].text(), newcomer.text()], ["[q d]", "[q e]"]);
    assert_eq!(observer.info("clients", "blocked_clients"), 0);
}

fn those_who_leave_take_nothing(node: &mut Node, producer: &mut Link) {
    let mut observer = Link::to_node(node);
    let gone = blocked(node, "BLPOP q 0");
    let mut last = blocked(node, "BLPOP q 0");
    drop(gone);
    observer.wait_for_blocked(1);
    observer.check(&[("BLPOP q 0.05", "nil")]);
    for (how, reply) in [("", "nil"), (" TIMEOUT", "nil"), (" ERROR", "-UNBLOCKED")] {
        let mut waiter = Link::to_node(node);
        let unblock = format!("CLIENT UNBLOCK {}{how}", waiter.call("CLIENT ID"));
        observer.check(&[(&unblock, "0")]);
        waiter.begin(&["BLPOP q 0", "PING"]);
        observer.wait_for_blocked(2);
        observer.check(&[(&unblock, "1")]);
        assert!(waiter.text().starts_with(reply), "{unblock}");
        assert_eq!(waiter.text(), "PONG");
    }
    producer.check(&[("RPUSH q a b", "2")]);
    assert_eq!(last.text(), "[q a]");
    observer.check(&[("LPOP q 2", "[b]")]);
}

/// A waiter wakes for whatever brings elements of its type into its database, and for nothing else.
fn every_form_wakes(node: &mut Node, producer: &mut Link) {
    let cases: [(&str, &[&str], &str); 6] = [
        ("BZPOPMIN k 0", &["ZADD k 2 b 1 a"], "[k a 1]"),
        ("BLMPOP 0 1 k RIGHT COUNT 2", &["RPUSH source a b c", "RENAME source k"], "[k [c b]]"),
        ("BLPOP k 0", &["SELECT 1", "RPUSH k a", "MOVE k 0", "SELECT 0"], "[k a]"),
        ("BLPOP k 0", &["SADD source 2 1", "SORT source STORE k"], "[k 1]"),
        ("BLPOP k 0", &["SET k string", "DEL k", "RPUSH k a"], "[k a]"),
        ("BLPOP k 0", &["MULTI", "RPUSH k a", "DEL k", "EXEC", "RPUSH k b"], "[k b]"),
    ];
    for (command, writes, reply) in cases {
        let mut waiter = blocked(node, command);
        writes.iter().for_each(|write| drop(producer.call(write)));
        assert_eq!(waiter.text(), reply, "{command} after {writes:?}");
        producer.check(&[("FLUSHALL", "OK")]);
    }
    let mut chain =
        ["BLMOVE first second LEFT LEFT 0", "BLPOP second 0"].map(|command| blocked(node, command));
    producer.check(&[("RPUSH first a", "1")]);
    assert_eq!(chain.each_mut().map(Link::text), ["a", "[second a]"]);
}

/// Goal: a wait outlasts a transfer of leadership, a snapshot install and the death of the leader. A node that stops
/// closes their connections without a reply.
#[test]
fn a_waiter_outlasts_changes_of_the_cluster() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut waiters = nodes.each_mut().map(|node| blocked(node, "BLPOP transferred 0"));
    transfer_to(&nodes[1]);
    Link::to_node(&mut nodes[2]).check(&[("RPUSH transferred a a a", "3")]);
    assert_eq!(waiters.each_mut().map(Link::text), ["[transferred a]"; 3]);

    let mut waiter = blocked(&mut nodes[2], "BLPOP installed 0");
    nodes[2].signal(Signal::STOP);
    leave_behind(&mut nodes[..2], |link| link.check(&[("RPUSH installed a", "1")]));
    nodes[2].signal(Signal::CONT);
    nodes[2].wait_for("this node has installed a snapshot");
    assert_eq!(waiter.text(), "[installed a]");

    let [leader, mut a, mut b] = by_role(nodes.into());
    let mut waiters = [&mut a, &mut b].map(|node| blocked(node, "BLPOP orphaned 0"));
    leader.kill();
    let mut producer = Link::to_node(&mut a);
    eventually("another node leads", || (producer.call("SET ready 1") == "OK").then_some(()));
    producer.check(&[("RPUSH orphaned a a", "2")]);
    assert_eq!(waiters.each_mut().map(Link::text), ["[orphaned a]"; 2]);

    let mut waiter = blocked(&mut b, "BLPOP never 0");
    assert_eq!(b.terminate().status, Some(0));
    assert_eq!(waiter.rest(), b"");
}

/// Goal: a node without a quorum sends a blocked client no error and no timeout that it cannot vouch for, whether the
/// client has waited before or not. It closes the connection.
#[test]
fn a_node_without_a_quorum_closes_its_blocked_connections() {
    let places = places().with("resp.quorum_timeout_ms", "1000");
    let [leader, mut alone, other] = by_role(places.start_all());
    Link::to_node(&mut alone).check(&[("RPUSH full a", "1")]);
    let mut links = vec![blocked(&mut alone, "BLPOP q 0")];
    let commands = ["BLPOP q 0", "BLPOP full 0.01", "XREAD BLOCK 0 STREAMS s $", "XREAD BLOCK 0 STREAMS s 0"];
    links.extend(commands.map(|_| Link::to_node(&mut alone)));
    links[1..].iter_mut().for_each(|link| link.check(&[("PING", "PONG")]));
    other.kill();
    leader.kill();
    links[1..].iter_mut().zip(commands).for_each(|(link, command)| link.begin(&[command, "PING"]));
    for (n, link) in links.iter_mut().enumerate() {
        assert_eq!(String::from_utf8_lossy(&link.rest()), "", "connection {n}");
    }
}

/// Blocks a worker at each of `homes`, and adds single jobs. Returns the number of jobs that each worker gets.
pub(crate) fn shares(
    nodes: &mut [Node],
    homes: &[usize],
    (take, add): (&str, &str),
    jobs: usize,
) -> Vec<usize> {
    let (done, served) = mpsc::channel();
    let (mut producer, mut counts) = (Link::to_node(&mut nodes[0]), vec![0; homes.len()]);
    let mut observers: Vec<_> = nodes.iter_mut().map(Link::to_node).collect();
    let mut ids = Vec::new();
    thread::scope(|scope| {
        for (worker, home) in homes.iter().enumerate() {
            let (address, done) = (nodes[*home].redis_address(), done.clone());
            scope.spawn(move || {
                let mut link = Link::to_address(address);
                done.send(link.number("CLIENT ID") as usize).expect("the test listens");
                while link.call(take) != "nil" {
                    done.send(worker).expect("the test listens");
                }
            });
            ids.push(served.recv_timeout(PATIENCE).expect("the worker sends its id"));
        }
        for job in 0..=jobs {
            for (node, observer) in observers.iter_mut().enumerate() {
                observer.wait_for_blocked(homes.iter().filter(|home| **home == node).count() as u64);
            }
            if job < jobs {
                producer.call(add);
                let Ok(worker) = served.recv_timeout(Duration::from_secs(30)) else { break };
                counts[worker] += 1;
            }
        }
        for (home, id) in homes.iter().zip(&ids) {
            observers[*home].call(&format!("CLIENT UNBLOCK {id}"));
        }
    });
    counts
}

/// Goal: workers share single jobs evenly, although the leader's worker is always the first to ask.
#[test]
fn workers_of_all_nodes_share_a_queue() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    Link::to_node(&mut nodes[0]).check(&[("XGROUP CREATE s g $ MKSTREAM", "OK")]);
    for queue in [
        ("BRPOP other list 0", "LPUSH list job"),
        ("BZPOPMIN set 0", "ZADD set 1 job"),
        ("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s * f v"),
    ] {
        let counts = shares(&mut nodes, &[0, 1, 1, 1, 2], queue, 50);
        assert_eq!(counts.iter().sum::<usize>(), 50, "{queue:?}");
        assert!(counts.iter().all(|count| (5..=20).contains(count)), "{queue:?}: {counts:?}");
    }
}

/// Goal: the turn of a worker that has left, or whose node has died, strands no job and causes no timeout.
#[test]
fn an_absent_worker_keeps_no_job_from_the_others() {
    let places = places();
    let [mut leader, mut a, mut b] = by_role(places.start_all());
    let (left, _dead) = (blocked(&mut a, "BLPOP first 0"), blocked(&mut b, "BLPOP second 0"));
    let mut waiter = blocked(&mut leader, "BLPOP second 0");
    drop(left);
    Link::to_node(&mut a).wait_for_blocked(0);
    b.kill();
    Link::to_node(&mut leader).check(&[
        ("RPUSH first a", "1"),
        ("BLPOP first 0.001", "[first a]"),
        ("RPUSH second b", "1"),
    ]);
    assert_eq!(waiter.text(), "[second b]");
}

/// Goal: a client gets the element that was popped for it, although its timeout passes during the commit.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_timeout_hides_no_pop() {
    let places = Cluster::of(1, 1).with("resp.listen", "127.0.0.1:0");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = places.try_begin_with(0, &shim::variables(Some(&disk), &[]));
    let mut node = starting.join().expect("no panic").expect("it starts");
    let mut link = Link::to_node(&mut node);
    link.check(&[("RPUSH q a", "1")]);
    disk.take(Duration::from_millis(200));
    link.check(&[("BLPOP q 0.001", "[q a]")]);
}

/// Goal: a job that is too large for the round of its push, and one that a list of another type rejects, reach their clients.
#[test]
fn a_client_that_no_round_can_serve_is_called() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    super::redelivery::switch_on(&mut nodes);
    let (mut producer, large) = (Link::to_node(&mut nodes[2]), "x".repeat(200_000));
    producer.check(&[("SET string a", "OK")]);
    for node in &mut nodes[..2] {
        let commands = ["BLPOP q 0", "BLMOVE q string LEFT LEFT 0", "BLPOP q 0"];
        let [mut first, mut failing, mut last] = commands.map(|command| blocked(node, command));
        producer.check(&[(&format!("RPUSH q {large}"), "1")]);
        assert!(first.text() == format!("[q {large}]"));
        producer.check(&[("RPUSH q small", "1")]);
        assert!(failing.text().starts_with("-WRONGTYPE"));
        assert_eq!(last.text(), "[q small]");
    }
}
