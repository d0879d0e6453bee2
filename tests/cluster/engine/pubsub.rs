//! Subscribers and tracking clients on a cluster.

use rustix::process::Signal;

use super::trio::{by_role, leave_behind, places, roles};
use crate::harness::link::Link;
use crate::harness::network::Network;
use crate::harness::{Node, eventually};

fn subscribed(node: &mut Node) -> Link {
    let mut link = Link::to_node(node);
    link.check(&[("SUBSCRIBE c", "[subscribe c 1]")]);
    link
}

fn tracking(node: &mut Node) -> Link {
    let mut link = Link::to_node(node);
    link.call("HELLO 3");
    link.check(&[("CLIENT TRACKING ON", "OK")]);
    link
}

/// Goal: all nodes deliver the messages of all nodes in one order, and count each other's subscribers, also under a new
/// leader. A subscriber gets no message from before its subscription.
#[test]
fn messages_have_one_order_and_outlast_the_leader() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut publishers = nodes.each_mut().map(Link::to_node);
    publishers[0].check(&[("PUBLISH c early", "0")]);
    let mut subscribers = nodes.each_mut().map(subscribed);
    for (number, publisher) in publishers.iter_mut().enumerate() {
        publisher.check(&[("PUBSUB NUMSUB c", "[c 3]")]);
        publisher.begin(&(0..50).map(|n| format!("PUBLISH c {number}-{n}")).collect::<Vec<_>>());
    }
    let heard = subscribers.each_mut().map(|link| (0..150).map(|_| link.text()).collect::<Vec<_>>());
    assert!(heard[0] == heard[1] && heard[1] == heard[2], "{heard:?}");
    for (number, publisher) in publishers.iter_mut().enumerate() {
        let own = heard[0].iter().filter(|message| message.starts_with(&format!("[message c {number}-")));
        assert!(own.cloned().eq((0..50).map(|n| format!("[message c {number}-{n}]"))));
        (0..50).for_each(|_| assert_eq!(publisher.text(), "3"));
    }

    let [leader, _a, _b] = nodes;
    leader.kill();
    eventually("the new leader counts", || (publishers[1].call("PUBSUB NUMSUB c") == "[c 2]").then_some(()));
    publishers[2].check(&[("PUBLISH c later", "2")]);
    subscribers[1..].iter_mut().for_each(|link| assert_eq!(link.text(), "[message c later]"));
}

/// Goal: a client that only ever drops a value on an invalidation ends with the last value, however reads and writes
/// on different nodes interleave.
#[test]
fn no_invalidation_is_lost_or_overtakes_its_read() {
    const WRITES: usize = 300;
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut cache = tracking(&mut nodes[1]);
    let writer = nodes[2].redis_address();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut writer = Link::to_address(writer);
            (1..=WRITES).for_each(|n| writer.check(&[("INCR n", &n.to_string())]));
        });
        loop {
            let value = cache.call("GET n");
            assert!(!value.starts_with('>'), "an invalidation came before the reply");
            if value == WRITES.to_string() {
                break;
            }
            assert_eq!(cache.text(), ">[invalidate [n]]");
        }
    });
}

/// Goal: a node that cannot know of new messages closes its subscribers, so silence means that there are none.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_cut_off_node_closes_its_listeners() {
    // The quorum timeout would close them too.
    let places = places().with("auth.max_stale_ms", "3000").with("resp.quorum_timeout_ms", "600000");
    let network = Network::between(&places);
    let mut nodes = network.start_all(&places);
    let [leader, a, b] = roles(&nodes);
    let (mut subscriber, mut cache) = (subscribed(&mut nodes[a]), tracking(&mut nodes[a]));
    network.cut(&[(a, leader), (a, b), (leader, a), (b, a)]);
    assert!(subscriber.rest().is_empty() && cache.rest().is_empty());
    let mut publisher = Link::to_node(&mut nodes[b]);
    eventually("its count expires", || (publisher.call("PUBSUB NUMSUB c") == "[c 0]").then_some(()));
    network.heal();
    roles(&nodes);
    let mut subscriber = subscribed(&mut nodes[a]);
    publisher.check(&[("PUBLISH c again", "1")]);
    assert_eq!(subscriber.text(), "[message c again]");
}

/// Goal: a snapshot has no events, so a node that installs one closes the clients that have missed them.
#[test]
fn a_snapshot_install_closes_the_listeners() {
    let places = places().with("auth.max_stale_ms", "600000");
    let mut nodes = by_role(places.start_all());
    let (mut subscriber, mut cache) = (subscribed(&mut nodes[2]), tracking(&mut nodes[2]));
    cache.check(&[("GET k", "nil")]);
    nodes[2].signal(Signal::STOP);
    leave_behind(&mut nodes[..2], |link| drop(link.calls(&["SET k 1", "PUBLISH c missed"])));
    nodes[2].signal(Signal::CONT);
    nodes[2].wait_for("this node has installed a snapshot");
    assert!(subscriber.rest().is_empty() && cache.rest().is_empty());
}
