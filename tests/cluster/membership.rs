//! Goal: the leader carries out the requests of operators, whichever node gets them. It refuses a harmful one
//! and gives the reason.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::followed::admin;
use crate::harness::cluster::{Cluster, cluster, id, leader_of, members, removed, serves, settled};
use crate::harness::http::Connection;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually, program};

fn ids(nodes: &[Node]) -> Vec<u64> {
    nodes.iter().map(id).collect()
}

fn refused(node: &Node, arguments: &[&str], why: &str) {
    refused_with(node, arguments, why, "[conflict]");
}

fn refused_with(node: &Node, arguments: &[&str], why: &str, code: &str) {
    let done = node.client(arguments);
    assert_eq!(done.status.code(), Some(5), "{arguments:?}: {done:?}");
    let said = String::from_utf8_lossy(&done.stderr).into_owned();
    assert!(said.contains(why) && said.contains(code), "{arguments:?}: {said}");
}

#[test]
fn leadership_goes_where_it_is_sent() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let ids = ids(&nodes);
    for asked in 0..3 {
        let leader = leader_of(&nodes);
        let to = (leader + 1) % 3;
        eventually("it is handed over", || {
            let done = nodes[asked].client(&["cluster", "transfer", &ids[to].to_string()]);
            let was_slow = String::from_utf8_lossy(&done.stderr).contains("won the election instead");
            assert!(done.status.success() || was_slow, "{done:?}");
            done.status.success().then_some(())
        });
        assert_eq!(leader_of(&nodes), to);
        serves(&nodes, "k");
    }
    let done = nodes[0].client(&["cluster", "transfer"]);
    assert!(done.status.success(), "{done:?}");
}

#[test]
fn what_would_take_the_quorum_away_is_refused() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let follower = (leader + 1) % 3;
    let ids = ids(&nodes);
    refused(&nodes[0], &["cluster", "promote", &ids[1].to_string()], "already a voter");
    let unknown = nodes[0].client(&["cluster", "remove", "999"]);
    assert_eq!(unknown.status.code(), Some(1), "{unknown:?}");
    // One voter is away. Without another one the rest would have no quorum.
    let gone = nodes.remove(follower);
    gone.kill();
    let leader = leader_of(&nodes);
    let other = id(&nodes[1 - leader]);
    eventually("its silence is noted", || {
        members(&nodes[0]).iter().any(|(_, _, state)| state == "silent").then_some(())
    });
    refused(&nodes[0], &["cluster", "remove", &other.to_string()], "are reachable");
    // A node that does not answer is a temporary failure, not a conflict.
    for node in &nodes {
        let silent = ids[follower].to_string();
        refused_with(node, &["cluster", "transfer", &silent], "is unreachable", "[unavailable]");
        refused_with(node, &["cluster", "add", "127.0.0.1:1"], "not reachable", "[unavailable]");
    }
    // The silent one may go.
    removed(&nodes[1], ids[follower]);
    settled(&nodes[0], 2, 2);
}

/// Goal: a login stays good through an election, for the commands of an admin and for stale reads.
#[test]
fn an_election_rejects_no_request_of_a_user() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    assert_eq!(nodes[0].put("/v1/kv/k", b"v").status, 201);
    let password = places.directory_of("password");
    std::fs::write(&password, "correct horse").expect("a file");
    let add = ["user", "add", "ada", "--role", "admin", "--password-file", &password.display().to_string()];
    assert!(admin(&nodes[0], &add).status.success());
    let token = admin(&nodes[0], &["token", "create", "test", "--user", "ada"]).stdout;
    let bearer = format!("Bearer {}", String::from_utf8_lossy(&token).trim());
    let login = [("Authorization", bearer.as_str()), ("Content-Type", "application/json")];
    nodes.iter().for_each(|node| assert_eq!(node.send("GET", "/v1/kv/k", &login, b"").status, 200));
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let _done = SetOnDrop(&is_done);
        for address in nodes.iter().map(Node::address) {
            let (is_done, login) = (&is_done, &login);
            scope.spawn(move || {
                let mut connection = Connection::open(address);
                while !is_done.load(Ordering::Relaxed) {
                    let read = connection.send("GET", "/v1/kv/k?consistency=stale", login, b"");
                    assert_eq!(read.status, 200, "{}", read.json());
                }
            });
        }
        for _ in 0..10 {
            nodes[0].send("POST", "/v1/cluster/transfer", &login, b"{}");
            for node in &nodes {
                let raised = node.send("POST", "/v1/cluster/level", &login, br#"{"level":1}"#);
                assert_eq!(raised.status, 200, "{}", raised.json());
            }
        }
    });
}

#[test]
fn the_last_voter_cannot_go() {
    let places = Cluster::of(1, 1);
    let node = places.start(0);
    refused(&node, &["cluster", "remove", "1"], "last voter");
    refused(&node, &["cluster", "leave"], "last voter");
    refused(&node, &["cluster", "transfer"], "no other voter");
    assert_eq!(node.put("/v1/kv/k", b"v").status, 201, "it goes on");
}

/// Goal: nodes may stop one at a time. The next one may stop only when the former is back.
#[test]
fn nodes_may_stop_one_after_the_other() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let (first, second) = (leader, (leader + 1) % 3);
    // The leader hands over before it goes.
    let path = places.path(first).display().to_string();
    let done = program(&["lifecycle", "pre-stop", "--wait-s", "20", "--data-dir", &path]).output();
    let done = done.expect("it runs");
    assert!(String::from_utf8_lossy(&done.stdout).contains("may stop"), "{done:?}");
    assert_ne!(leader_of(&nodes), first);
    // So long as the configuration says, in any of its forms.
    let waits = nodes[second].client(&["lifecycle", "pre-stop", "--set", "lifecycle.wait_s=1"]);
    assert!(String::from_utf8_lossy(&waits.stdout).contains("no permission after 1 s"), "{waits:?}");
    let stopped = nodes.remove(first);
    stopped.terminate();
    nodes.insert(first, places.start(first));
    settled(&nodes[0], 3, 3);
    let done = nodes[second].client(&["lifecycle", "pre-stop", "--wait-s", "20"]);
    assert!(String::from_utf8_lossy(&done.stdout).contains("may stop"), "{done:?}");
}

/// Goal: a member that never answered this process of the leader is silent too. Otherwise nobody would remove it after
/// all others have restarted.
#[test]
fn a_member_that_never_answered_is_silent() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let gone = id(&nodes[2]);
    nodes.drain(..).for_each(Node::kill);
    let starting = [places.begin(0), places.begin(1)];
    let nodes: Vec<_> = starting.into_iter().map(|node| node.join().expect("it starts")).collect();
    eventually("its silence is noted", || {
        let told = cluster(&nodes[0]);
        let mut members = told["members"].as_array().expect("a list").iter();
        let member = members.find(|member| member["node"] == gone).expect("it is a member");
        (member["state"] == "silent" && member["silent_ms"].as_u64() >= Some(2_000)).then_some(())
    });
}

/// Goal: clients of a node that leaves have time to go elsewhere. The node turns unready and still serves, ends its
/// connections, and only then leaves. If it cannot leave, it is ready again.
#[test]
fn a_node_drains_before_it_leaves() {
    let places = Cluster::of(3, 3).with("shutdown.drain_ms", "3000");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leaving = nodes.remove((leader_of(&nodes) + 1) % 3);
    let mut command = program(&["cluster", "leave"]);
    let mut command = command.env("KVORUM_URL", leaving.url()).spawn().expect("the program runs");
    eventually("it turns unready", || (leaving.get("/readyz").status == 503).then_some(()));
    assert_eq!(leaving.put("/v1/kv/k", b"v").status, 201, "it still serves");
    assert_eq!(members(&nodes[0]).len(), 3, "it is still a member");
    assert!(command.wait().expect("it ends").success());
    assert_eq!(leaving.ended().status, Some(80));
    settled(&nodes[0], 2, 2);

    let places = Cluster::of(1, 1);
    let alone = places.start(0);
    let mut connection = alone.connect();
    assert_eq!(connection.send("GET", "/readyz", &[], b"").status, 200);
    refused(&alone, &["cluster", "leave"], "last voter");
    assert!(connection.read(false).is_none(), "it ended");
    assert_eq!(alone.get("/readyz").status, 200);
}

/// Goal: a scale-down takes several nodes away at once. The leader finishes the removal of another member before it
/// transfers leadership, so the node that stays takes over.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn the_leader_leaves_during_a_removal() {
    let places = Cluster::of(3, 3)
        .with("shutdown.drain_ms", "0")
        .with("http.request_timeout_ms", "30000")
        .with("raft.election_min_ms", "2000")
        .with("raft.election_max_ms", "3000");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let mut nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
    settled(&nodes[0], 3, 3);
    let leader_index = leader_of(&nodes);
    let leader = &nodes[leader_index];
    let survivor = &nodes[(leader_index + 1) % 3];
    assert_eq!(leader.put("/v1/kv/k", b"v").status, 201);
    let last_index = || cluster(leader)["last_log_index"].as_u64().expect("an index");
    let before = last_index();
    // `leave` would first sync a marker file, and so miss the other removal.
    let remove = |n: usize| {
        let mut command = program(&["cluster", "remove", &id(&nodes[n]).to_string()]);
        command.env("KVORUM_URL", survivor.url()).spawn().expect("the program runs")
    };

    disk.take(Duration::from_millis(500));
    let mut removal = remove((leader_index + 2) % 3);
    eventually("the removal has begun", || (last_index() > before).then_some(()));
    let mut leaving = remove(leader_index);
    assert!(removal.wait().expect("it ends").success(), "the transfer interrupted the removal");
    disk.take(Duration::ZERO);

    assert!(leaving.wait().expect("it ends").success());
    settled(survivor, 1, 1);
    assert_eq!(survivor.get("/v1/kv/k").body, b"v");
    // On these slow disks the removal could also finish during the transfer, so its success does not show the order.
    nodes[leader_index].wait_for("this leader transfers leadership");
    let said = nodes[leader_index].said();
    let (before, _) = said.split_once("this leader transfers leadership").unwrap();
    assert!(before.contains("a member was removed"), "{said}");
}

/// The table that a person reads, and the document for programs.
#[test]
fn the_state_of_the_cluster_is_told_by_every_node() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    for node in &nodes {
        let text = eventually("the leader tells that all is well", || {
            let told = node.client(&["cluster", "status"]);
            assert!(told.status.success(), "{told:?}");
            let text = String::from_utf8_lossy(&told.stdout).into_owned();
            (text.matches("\tok\t").count() == 3).then_some(text)
        });
        assert_eq!(text.matches("\tleader\t").count(), 1, "{text}");
        assert!(
            text.starts_with("healthy: 3 of 3 voters, one may fail") && text.contains("voters wanted"),
            "{text}"
        );
    }
}
