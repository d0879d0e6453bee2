//! A node wakes from a pause, and finds the requests of clients that have given up on it.

use std::time::Duration;

use bytes::Bytes;
use rustix::process::Signal;
use tokio::net::TcpStream;
use tokio::time::sleep;

use crate::harness::cluster::{Cluster, leader_of, settled, term};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Longer than a stall that goes unnoticed, and shorter than the timeouts between members.
const PAUSE: Duration = Duration::from_millis(700);

fn pause(node: &Node) {
    node.signal(Signal::STOP);
    let is_stopped = |thread: std::fs::DirEntry| {
        std::fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| stat.contains(") T "))
    };
    let threads = || std::fs::read_dir(format!("/proc/{}/task", node.id())).unwrap().flatten();
    eventually("the node is paused", || threads().all(is_stopped).then_some(()));
}

/// Goal: no old request undoes a later write, on any protocol, on an open or on a new connection. A client that has stayed
/// gets its reply.
#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn old_requests_undo_no_later_write() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("resp.quorum_timeout_ms", "30000");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let mut elsewhere = Link::to_node(&mut nodes[leader]);
    let follower = &mut nodes[(leader + 1) % 3];
    let [mut stays, mut plain, mut transaction] = [(); 3].map(|()| Link::to_node(follower));
    [&mut stays, &mut plain, &mut transaction]
        .into_iter()
        .for_each(|link| link.check(&[("SET warm 1", "OK")]));
    let stream = TcpStream::connect(follower.address()).await.unwrap();
    stream.set_nodelay(true).unwrap();
    let (mut http2, connection) = h2::client::Builder::new().handshake::<_, Bytes>(stream).await.unwrap();
    tokio::spawn(connection);
    let url = follower.url();
    let mut delete = |key| {
        let request = http::Request::delete(format!("{url}/v1/kv/{key}")).body(()).unwrap();
        http2.send_request(request, true).unwrap()
    };
    assert_eq!(delete("warm").0.await.unwrap().status(), 204);

    pause(follower);
    stays.begin(&["INCR stays"]);
    plain.begin(&["SET plain old"]);
    transaction.begin(&["MULTI", "APPEND transaction old", "EXEC"]);
    Link::to_node(follower).begin(&["SET unaccepted old"]);
    let mut http1 = follower.connect();
    (0..2).for_each(|_| http1.request("DELETE", "/v1/kv/http1", &[], b"").unwrap());
    let streams: Vec<_> = (0..15).map(|_| delete("http2")).collect();
    sleep(PAUSE / 2).await;
    drop((plain, transaction, http1, streams));
    sleep(PAUSE / 2).await;
    elsewhere.check(&[("MSET plain new transaction new unaccepted new http1 new http2 new", "OK")]);
    follower.signal(Signal::CONT);

    assert_eq!(stays.text(), "1");
    assert_eq!(delete("warm").0.await.unwrap().status(), 404);
    eventually("the others have gone", || (stays.info("clients", "connected_clients") == 1).then_some(()));
    elsewhere.check(&[("MGET plain transaction unaccepted http1 http2", "[new new new new new]")]);
    // A reset stream that starts only races with its cancellation, so its key alone would not show that.
    let deletes = follower.get("/v1/stats").json()["ops"]["delete"].as_u64().unwrap();
    assert!(deletes <= 4, "{deletes} deletes have started");
}

/// Goal: a pause of all nodes, longer than a lease and an election timeout, is no silence of the leader.
#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn a_pause_of_all_nodes_costs_no_term() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let before = term(&nodes[leader]);
    // The leader pauses and resumes last.
    nodes.swap(leader, 2);
    nodes.iter().for_each(pause);
    sleep(3 * PAUSE).await;
    for node in &nodes {
        node.signal(Signal::CONT);
        sleep(Duration::from_millis(30)).await;
    }
    sleep(3 * PAUSE).await;
    assert_eq!(nodes.iter().map(term).collect::<Vec<_>>(), [before; 3]);
}
