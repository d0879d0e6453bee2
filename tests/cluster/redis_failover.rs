//! Failures that a node cannot hide from Redis clients: closed connections and `+switch-master`.

use rustix::process::Signal;

use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Three nodes, the leader first.
fn start(places: &Cluster) -> Vec<Node> {
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    nodes.rotate_left(leader);
    nodes
}

fn places() -> Cluster {
    Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0")
}

/// A connection that has sent these commands, and got no error. A busy machine may cause an election first.
fn connect(node: &mut Node, commands: &[&str]) -> Link {
    eventually("the node serves", || {
        let mut link = Link::to_node(node);
        link.calls(commands).iter().all(|reply| !reply.starts_with('-')).then_some(link)
    })
}

fn address(node: &mut Node) -> String {
    format!("127.0.0.1 {}", node.redis_address().port())
}

/// Ends the node `lost` places after the leader, and checks the subscribers of both other nodes.
fn announces(lost: usize, end: impl FnOnce(&Node)) {
    let places = places();
    let mut nodes = start(&places);
    let mut lost = nodes.remove(lost);
    let old = address(&mut lost);
    let subscribe = |node: &mut Node| {
        let listed = format!("port {} ", lost.redis_address().port());
        let mut link = Link::to_node(node);
        eventually("the address", || link.call("SENTINEL SENTINELS app").contains(&listed).then_some(()));
        let jedis = connect(node, &["SENTINEL GET-MASTER-ADDR-BY-NAME app", "SUBSCRIBE +switch-master"]);
        let lettuce = connect(node, &["CLIENT SETINFO LIB-NAME Lettuce", "PSUBSCRIBE *"]);
        let application = connect(node, &["CLIENT SETINFO LIB-NAME redis-py", "PSUBSCRIBE *"]);
        (address(node), jedis, lettuce, application)
    };
    let subscribers: Vec<_> = nodes.iter_mut().map(subscribe).collect();
    end(&lost);
    let mut applications = Vec::new();
    for (new, mut jedis, mut lettuce, application) in subscribers {
        // On a busy machine, another member may have been silent before.
        let wanted = format!("[message +switch-master app {old} {new}]");
        while jedis.text() != wanted {}
        assert_eq!(jedis.text(), format!("[message +switch-master mymaster {old} {new}]"));
        while lettuce.text() != format!("[pmessage * +switch-master mymaster {old} {new}]") {}
        applications.push(application);
    }
    let mut publisher = Link::to_node(&mut nodes[0]);
    eventually("a message", || publisher.call("PUBLISH news first").parse::<u64>().ok());
    for mut application in applications {
        assert_eq!(application.text(), "[pmessage * news first]");
    }
}

#[test]
fn a_killed_leader_is_announced() {
    announces(0, |node| node.signal(Signal::KILL));
}

/// Goal: the other follower announces it too, although only the leader hears the silence.
#[test]
fn a_frozen_follower_is_announced() {
    announces(1, |node| node.signal(Signal::STOP));
}

/// Goal: a subscriber without a login learns of a stop, but not the address of the member.
#[test]
fn a_stop_is_announced_without_a_login() {
    let places = places();
    let mut nodes = start(&places);
    let user = br#"{"name": "ada", "password": "correct-horse"}"#;
    let added = nodes[1].send("POST", "/v1/auth/register", &[("Content-Type", "application/json")], user);
    assert_eq!(added.status, 200);
    let mut stranger = Link::to_node(&mut nodes[1]);
    stranger.check(&[("GET k", "-NOAUTH"), ("SUBSCRIBE +switch-master", "[subscribe +switch-master 1]")]);
    nodes.remove(2).terminate();
    let own = address(&mut nodes[1]);
    assert_eq!(stranger.text(), format!("[message +switch-master mymaster {own} {own}]"));
}

/// Pauses all nodes but the one `kept` places after the leader, twice.
fn closes_once_for_each_loss(kept: usize) {
    let places = places();
    let mut nodes = start(&places);
    let mut node = nodes.remove(kept);
    let mut reader = connect(&mut node, &["SET k v", "READONLY"]);
    // The leader replies to a write, so a follower may not have applied it yet.
    eventually("the node has the key", || (reader.call("GET k") == "v").then_some(()));
    let mut writer = connect(&mut node, &["READONLY", "READWRITE"]);
    for _ in 0..2 {
        let mut busy = connect(&mut node, &["PING"]);
        nodes.iter().for_each(|other| other.signal(Signal::STOP));
        // Signals take a moment.
        eventually("a write fails", || busy.call("INCR n").starts_with('-').then_some(()));
        assert_eq!((busy.rest(), writer.rest()), (vec![], vec![]));

        writer = Link::to_node(&mut node);
        // Each of these takes longer than half the time between two checks of the quorum.
        (0..10).for_each(|_| writer.check(&[("SET k lost", "-CLUSTERDOWN")]));
        writer.check(&[("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "nil")]);
        reader.check(&[("GET k", "v")]);
        nodes.iter().for_each(|other| other.signal(Signal::CONT));
        eventually("it serves again", || (writer.call("SET k v") == "OK").then_some(()));
    }
}

#[test]
fn a_cut_off_leader_closes_its_connections() {
    closes_once_for_each_loss(0);
}

#[test]
fn a_cut_off_follower_closes_its_connections() {
    closes_once_for_each_loss(1);
}

/// Goal: a node that has had no quorum yet names no master, and keeps its connections.
#[test]
fn a_node_that_restarts_alone_closes_nothing() {
    let places = places();
    places.start_all().into_iter().for_each(Node::kill);
    let address = crate::harness::ports::free_port();
    let _starting = places.try_begin(0, &[("resp.listen", &address.to_string())]);
    eventually("it listens", || std::net::TcpStream::connect(address).ok());
    let mut link = Link::to_address(address);
    let mut rejections = 0;
    eventually("it has been cut off for some time", || {
        link.check(&[("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "nil")]);
        rejections += usize::from(link.call("SET k v").starts_with("-CLUSTERDOWN"));
        (rejections == 10).then_some(())
    });
}

/// Goal: on one shard too, a pipeline is not repeated if its later commands may still find a leader.
#[test]
fn the_start_of_a_longer_pipeline_is_skipped() {
    let places = places();
    let address = crate::harness::ports::free_port();
    let _starting = places.try_begin(0, &[("resp.listen", &address.to_string())]);
    eventually("it listens", || std::net::TcpStream::connect(address).ok());
    let mut link = Link::to_address(address);
    let words =
        |replies: Vec<String>| -> Vec<_> { replies.iter().map(|reply| reply[..8].to_owned()).collect() };
    assert_eq!(words(link.calls(&["INCR n"; 2])), ["-LOADING"; 2]);
    // They take more than one read of the socket.
    let replies = words(link.calls(&["INCR n"; 2_000]));
    assert_eq!([&replies[0], &replies[1], &replies[1_999]], ["-SKIPPED", "-SKIPPED", "-LOADING"]);
}

/// Goal: with `resp.sentinel_master = "shared"`, all members name the leader, and announce its successor.
#[test]
fn all_sentinels_name_one_master() {
    let places = places().with("resp.sentinel_master", "shared");
    let mut nodes = start(&places);
    let agree = |nodes: &mut [Node]| {
        eventually("all name the leader", || {
            let master = address(&mut nodes[leader_of(nodes)]);
            let names_it = |node: &mut Node| {
                let replies =
                    Link::to_node(node).calls(&["SENTINEL GET-MASTER-ADDR-BY-NAME app", "SENTINEL MASTERS"]);
                replies[0] == format!("[{master}]") && replies[1].contains(&master.replace(' ', " port "))
            };
            nodes.iter_mut().all(names_it).then_some(master)
        })
    };
    let old = agree(&mut nodes);
    let leader = nodes.remove(leader_of(&nodes));
    let subscribers: Vec<_> =
        nodes.iter_mut().map(|node| connect(node, &["SUBSCRIBE +switch-master"])).collect();
    leader.kill();
    let new = agree(&mut nodes);
    for mut subscriber in subscribers {
        assert_eq!(subscriber.text(), format!("[message +switch-master mymaster {old} {new}]"));
    }
}
