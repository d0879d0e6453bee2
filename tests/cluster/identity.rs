//! Goal: a data directory belongs to one member for ever. Any other use is refused, and the error names the
//! way out.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::failover::HASTENED;
use crate::harness::cluster::{
    Cluster, await_ready, cluster, id, leader_of, members, removed, serves, settled,
};
use crate::harness::http::Connection;
use crate::harness::ports::free_port;
use crate::harness::{Node, eventually};

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a directory");
    for entry in fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("an entry");
        let target = to.join(entry.file_name());
        let kind = entry.file_type().expect("a type");
        if kind.is_dir() {
            copy(&entry.path(), &target);
        } else if kind.is_file() {
            fs::copy(entry.path(), &target).expect("a file");
        }
    }
}

/// Goal: a node with an emptied directory comes back with another id, and replaces its former self.
#[test]
fn an_emptied_node_replaces_the_silent_one_of_its_name() {
    let places = Cluster::of(3, 3).with("cluster.replace_after_s", "3");
    let mut nodes = places.start_all();
    let leader = leader_of(&nodes);
    let wiped = (leader + 1) % 3;
    let old = id(&nodes[wiped]);
    serves(&nodes, "before");
    nodes.remove(wiped).kill();
    fs::remove_dir_all(places.path(wiped)).expect("it can be emptied");
    let back = places.start(wiped);
    let new = id(&back);
    assert_ne!(new, old, "an id is never given out again");
    nodes.push(back);
    eventually("it takes the place", || {
        let ids: Vec<u64> = members(&nodes[0]).into_iter().map(|(id, _, _)| id).collect();
        (ids.contains(&new) && !ids.contains(&old)).then_some(())
    });
    settled(&nodes[0], 3, 3);
    serves(&nodes, "after");
    assert_eq!(nodes[2].get("/v1/kv/before-0").status, 200);
    await_ready(&nodes[2]);
}

/// Goal: an orchestrator stops no further voter while a lost one awaits its replacement.
#[test]
fn a_replacement_is_ready_once_it_votes() {
    let places = Cluster::of(3, 1).with("cluster.replace_after_s", "3600");
    let mut nodes = vec![places.start(0)];
    // The catch-up takes a while, and has fewer entries than a ready node may lack. The namesake joins only at its end.
    for number in 0..200 {
        assert!(nodes[0].put(&format!("/v1/kv/page-{number}"), &vec![b'p'; 256 << 10]).status < 300);
    }
    nodes.extend([1, 2].map(|n| places.start(n)));
    settled(&nodes[0], 3, 3);
    let wiped = if leader_of(&nodes) == 1 { 2 } else { 1 };
    let old = id(&nodes[wiped]);
    serves(&nodes, "before");
    nodes.remove(wiped).kill();
    fs::remove_dir_all(places.path(wiped)).unwrap();
    let http = free_port();
    let starting = places.try_begin(wiped, &[("http.listen", &http.to_string())]);
    eventually("it listens", || TcpStream::connect(http).ok());
    let mut probe = Connection::open(http);
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        let response = probe.send("GET", "/readyz", &[], b"");
        assert_eq!(response.status, 503, "it is ready during its catch-up");
        if String::from_utf8_lossy(&response.body).contains("does not vote") {
            break;
        }
        assert!(Instant::now() < deadline, "{response:?}");
    }
    let back = starting.join().unwrap().unwrap();
    eventually("it has the data", || (back.get("/v1/kv/before-0").status == 200).then_some(()));
    let problem = back.get("/readyz").problem(503, "unavailable");
    assert!(problem["detail"].as_str().unwrap().contains("does not vote"), "{problem}");
    assert_eq!(back.get("/v1/stats").json()["raft"]["ready"], false);

    eventually("the lost member is removed", || {
        nodes[0].client(&["cluster", "remove", &old.to_string()]).status.success().then_some(())
    });
    settled(&nodes[0], 3, 3);
    await_ready(&back);
}

/// Goal: no lost member stays beside its namesake, whichever of the two is a learner.
#[test]
fn an_emptied_node_replaces_its_namesake_in_any_role() {
    let places = Cluster::of(2, 1).with("cluster.replace_after_s", "2");
    let leader = places.start(0);
    // Of two members that may vote, one does.
    let mut last = None;
    for role in ["learner", "learner", "voter", "learner"] {
        let node = places.try_begin(1, &[("cluster.role", role)]).join().unwrap().unwrap();
        assert_ne!(last.replace(id(&node)), Some(id(&node)));
        let expected = [id(&leader), id(&node)];
        eventually("it alone has its name", || {
            members(&leader).iter().map(|member| member.0).eq(expected).then_some(())
        });
        await_ready(&node);
        node.kill();
        fs::remove_dir_all(places.path(1)).unwrap();
    }
}

/// Goal: a read replica that takes the name of a lost voter removes it.
#[test]
fn a_learner_replaces_the_voter_of_its_name() {
    let places = Cluster::of(3, 3).with("cluster.replace_after_s", "2");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let wiped = (leader_of(&nodes) + 1) % 3;
    let old = id(&nodes[wiped]);
    nodes.remove(wiped).kill();
    fs::remove_dir_all(places.path(wiped)).unwrap();
    let seeds = places.peers[(wiped + 1) % 3].to_string();
    let back = places
        .try_begin(wiped, &[("cluster.role", "learner"), ("cluster.seeds", &seeds)])
        .join()
        .unwrap()
        .unwrap();
    await_ready(&back);
    eventually("the voter is gone", || members(&nodes[0]).iter().all(|member| member.0 != old).then_some(()));
}

/// Goal: a member takes a snapshot of its leader beyond its log, as after a kill right behind the transfer. It exits if an
/// archive has taken its log back below later files, and leaves those alone.
#[test]
fn a_member_never_cuts_its_log_back() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    serves(&nodes, "before");
    let leader = leader_of(&nodes);
    let away = (leader + 1) % 3;
    nodes.remove(away).kill();
    serves(&nodes, "after");
    let take_snapshot = |node: &Node| assert!(node.client(&["snapshot", "take"]).status.success());
    nodes.iter().for_each(take_snapshot);
    copy(&places.path(leader).join("snapshots"), &places.path(away).join("snapshots"));
    let back = places.start(away);
    eventually("it has the data", || (back.get("/v1/kv/after-0").status == 200).then_some(()));

    back.terminate();
    let archive = places.directory_of("archive");
    copy(&places.path(away), &archive);
    nodes.push(places.start(away));
    serves(&nodes, "later");
    take_snapshot(&nodes[2]);
    nodes.remove(2).terminate();
    copy(&archive, &places.path(away));
    let snapshots = || fs::read_dir(places.path(away).join("snapshots")).unwrap().count();
    let count = snapshots();
    let ended = places.try_begin(away, &[]).join().unwrap().err().expect("it does not start");
    assert!(ended.said.contains("joins as a new member"), "{}", ended.said);
    assert_eq!(snapshots(), count);
}

/// Goal: of two processes with the same identity, the members ignore the second.
#[test]
fn a_copied_directory_is_refused() {
    let places = Cluster::of(4, 3);
    let mut nodes = vec![places.begin(0), places.begin(1), places.begin(2)];
    let mut nodes: Vec<_> = nodes.drain(..).map(|node| node.join().expect("it starts")).collect();
    let follower = (leader_of(&nodes) + 1) % 3;
    // The copy is taken from a stopped node, as a careless backup would be.
    nodes.remove(follower).terminate();
    let twin = places.directory_of("twin");
    copy(&places.path(follower), &twin);
    let original = places.start(follower);
    serves(&nodes, "before");
    let twin = places.try_begin_in(twin, places.peers[3], &[("log.level", "info,kvorum::raft=debug")]);
    let twin = twin.join().expect("no panic");
    match twin {
        // It starts, but the members refuse its messages. It never becomes ready, and the cluster does not
        // notice.
        Ok(twin) => {
            serves(&nodes, "meanwhile");
            let read = twin.get("/v1/kv/before-0");
            assert_ne!(read.status, 200, "a copy must not serve linearizable reads: {read:?}");
        }
        Err(ended) => assert!(ended.said.contains("same data directory"), "{}", ended.said),
    }
    settled(&original, 3, 3);
}

/// Goal: a removed node reports that, ends with its own exit code, and does not come back.
#[test]
fn a_removed_node_ends_and_stays_out() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let removed = (leader_of(&nodes) + 1) % 3;
    let node = nodes.remove(removed);
    let done = nodes[0].client(&["cluster", "remove", &id(&node).to_string()]);
    assert!(done.status.success(), "{done:?}");
    let ended = node.ended();
    assert_eq!(ended.status, Some(80), "{}", ended.said);
    assert!(ended.said.contains("it was removed"), "{}", ended.said);
    let again = places.try_begin(removed, &[]).join().expect("no panic").err().expect("it stays out");
    assert_eq!(again.status, Some(80), "{}", again.said);
    assert!(again.said.contains("empty it"), "the way out is named: {}", again.said);
    settled(&nodes[0], 2, 2);
    serves(&nodes, "k");
}

/// Starts node `n`, which was removed while it was down, and checks that it ends for that reason.
fn learns_of_its_removal(places: &Cluster, n: usize) {
    let ended = match places.try_begin(n, &[]).join().expect("no panic") {
        Ok(node) => node.ended(),
        Err(ended) => ended,
    };
    assert_eq!(ended.status, Some(80), "{}", ended.said);
}

/// Goal: with `cluster.rejoin` a removed node that gets its old directory back joins as a new member, as a pod does after
/// its set was scaled down and up. Its old files are set aside.
#[test]
fn a_removed_node_joins_again_where_it_may() {
    let places = Cluster::of(3, 3).with("cluster.rejoin", "true");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let away = (leader_of(&nodes) + 1) % 3;
    let node = nodes.remove(away);
    let old = id(&node);
    node.kill();
    removed(&nodes[0], old);
    learns_of_its_removal(&places, away);
    let back = places.start(away);
    assert_ne!(id(&back), old);
    settled(&back, 3, 3);
    let aside = format!("retired-{}-{old}", cluster(&back)["cluster"].as_str().expect("an id"));
    assert!(places.path(away).join(aside).join("node.json").exists(), "nothing is deleted");
}

/// Goal: a node that was removed while it was down finds out at its next start.
#[test]
fn a_node_that_was_removed_while_it_was_down_hears_of_it() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let removed = (leader_of(&nodes) + 1) % 3;
    let node = nodes.remove(removed);
    let old = id(&node).to_string();
    node.kill();
    let done = nodes[0].client(&["cluster", "remove", &old]);
    assert!(done.status.success(), "{done:?}");
    learns_of_its_removal(&places, removed);
}

/// Goal: a founder that stops before its first entry arrives, and is removed, finds out at its next start. It
/// knows no member, so it asks its seeds.
#[test]
fn a_founder_that_is_removed_right_away_hears_of_it() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    let away = (leader_of(&nodes) + 1) % 3;
    let node = nodes.remove(away);
    let old = id(&node);
    node.kill();
    removed(&nodes[0], old);
    learns_of_its_removal(&places, away);
}

/// Goal: a node may have lost acknowledged writes if the machine restarted in interval mode. The members then
/// refuse its old id. By itself it joins as a new member, with the consent of a quorum, and replaces the old
/// one. Its old files are set aside unchanged.
#[test]
fn a_node_that_may_have_lost_what_it_acknowledged_is_admitted_anew() {
    let places = Cluster::of(3, 3).with("cluster.replace_after_s", "3").with("wal.durability", "interval");
    let mut nodes = places.start_all();
    let lost = (leader_of(&nodes) + 1) % 3;
    let old = id(&nodes[lost]);
    serves(&nodes, "before");
    nodes.remove(lost).kill();
    let path = places.path(lost);
    restarted_machine(&path);
    let log = fs::read(path.join("wal/0000000000000001.seg")).expect("its log");
    let back = places.start(lost);
    let new = id(&back);
    assert_ne!(new, old, "it has another id");
    nodes.push(back);
    eventually("it takes the place", || {
        let ids: Vec<u64> = members(&nodes[0]).into_iter().map(|(id, _, _)| id).collect();
        (ids.contains(&new) && !ids.contains(&old)).then_some(())
    });
    settled(&nodes[0], 3, 3);
    serves(&nodes, "after");
    assert_eq!(nodes[2].get("/v1/kv/before-0").status, 200);
    let aside = fs::read_dir(&path).expect("a directory").flatten().map(|entry| entry.path());
    let mut aside = aside
        .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("unclean-")));
    let aside = aside.next().expect("what it had");
    assert!(fs::read(aside.join("wal/0000000000000001.seg")).expect("its log") == log, "it is untouched");
}

/// Goal: if no quorum of others can admit it, such a node leaves its directory unchanged and names the way
/// out. It waits while it knows other members, and ends if it is alone.
#[test]
fn a_node_that_nobody_can_admit_anew_says_so() {
    let places = Cluster::of(3, 3).with("wal.durability", "interval");
    let mut nodes = places.start_all();
    serves(&nodes, "before");
    nodes.drain(..).for_each(Node::kill);
    for n in 0..2 {
        restarted_machine(&places.path(n));
    }
    for n in 0..2 {
        let log = places.directory_of(&format!("log-{n}"));
        let mut command = places.command(n);
        command.stderr(fs::File::create(&log).expect("a file"));
        let mut child = command.spawn().expect("the program runs");
        eventually("it names the way out", || {
            fs::read_to_string(&log).expect("a file").contains("kvorum recover").then_some(())
        });
        child.kill().expect("it waits");
        child.wait().expect("it ends");
        assert!(places.path(n).join("node.json").exists(), "its directory is as it was");
    }
    let lone = places.directory_of("lone");
    let settings = [("wal.durability", "interval")];
    Node::start_with(&lone, &settings).kill();
    restarted_machine(&lone);
    let command = std::process::Command::new(crate::harness::PROGRAM);
    let ended = Node::try_start(command, &lone, &settings).err().expect("it does not start");
    assert_eq!(ended.status, Some(79), "{}", ended.said);
    assert!(ended.said.contains("kvorum recover"), "{}", ended.said);
}

/// Makes it look as if the machine had restarted since the node last ran in this directory.
pub(super) fn restarted_machine(path: &Path) {
    let mark = path.join("running.json");
    let text = fs::read_to_string(&mark).expect("the mark of a node that was killed");
    let mut mark_of: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    mark_of["boot_id"] = "another".into();
    fs::write(&mark, mark_of.to_string()).expect("it can be written");
}

/// Goal: a node that has left sets its old files aside and joins as a new member.
#[test]
fn a_node_that_has_left_joins_as_a_new_member() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    serves(&nodes, "before");
    // The leader, which hands over first.
    let leaving = leader_of(&nodes);
    let node = nodes.remove(leaving);
    let old = id(&node);
    let left = node.client(&["cluster", "leave"]);
    assert!(left.status.success(), "{left:?}");
    assert_eq!(node.ended().status, Some(80));
    settled(&nodes[0], 2, 2);
    let back = places.start(leaving);
    assert_ne!(id(&back), old);
    nodes.push(back);
    settled(&nodes[0], 3, 3);
    serves(&nodes, "after");
    assert_eq!(nodes[2].get("/v1/kv/before-0").status, 200);
    let aside = fs::read_dir(places.path(leaving))
        .expect("a directory")
        .any(|entry| entry.expect("an entry").file_name().to_string_lossy().starts_with("retired-"));
    assert!(aside, "nothing is deleted");
}

/// Goal: messages without the secret are refused unread.
#[test]
fn a_node_with_a_wrong_secret_is_not_admitted() {
    let secret = tempfile::NamedTempFile::new().expect("a file");
    fs::write(secret.path(), "the right secret of this cluster\n").expect("it can be written");
    let wrong = tempfile::NamedTempFile::new().expect("a file");
    fs::write(wrong.path(), "another secret, a wrong one\n").expect("it can be written");
    let places = Cluster::of(2, 1).with("cluster.secret_file", &secret.path().display().to_string());
    let first = places.start(0);
    let stranger = places.try_begin(1, &[("cluster.secret_file", &wrong.path().display().to_string())]);
    std::thread::park_timeout(std::time::Duration::from_secs(2));
    assert!(!stranger.is_finished(), "it waits to be admitted");
    assert_eq!(members(&first).len(), 1, "it is not");
    // Both secrets are accepted during an exchange, without a restart.
    for (file, first, second) in [
        (secret.path(), "the right secret of this cluster", "another secret, a wrong one"),
        (wrong.path(), "another secret, a wrong one", "the right secret of this cluster"),
    ] {
        fs::write(file, format!("{first}\n{second}\n")).expect("it can be written");
    }
    let second = stranger.join().expect("no panic").expect("it starts");
    settled(&second, 1, 2);
}

/// Goal: a node of another cluster is not accepted as a member.
#[test]
fn a_node_of_another_cluster_is_refused() {
    let (ours, theirs) = (Cluster::of(1, 1), Cluster::of(1, 1));
    let (first, other) = (ours.start(0), theirs.start(0));
    let added = first.client(&["cluster", "add", &theirs.peers[0].to_string()]);
    assert_eq!(added.status.code(), Some(5), "{added:?}");
    assert!(String::from_utf8_lossy(&added.stderr).contains("another cluster"), "{added:?}");
    assert_ne!(cluster(&first)["cluster"], cluster(&other)["cluster"]);
}

/// Goal: a member may come back with another address.
#[test]
fn a_member_may_get_another_address() {
    let places = Cluster::of(4, 3);
    let starting = [places.begin(0), places.begin(1), places.begin(2)];
    let mut nodes: Vec<_> = starting.into_iter().map(|node| node.join().expect("it starts")).collect();
    settled(&nodes[0], 3, 3);
    let moved = (leader_of(&nodes) + 1) % 3;
    let node = nodes.remove(moved);
    let old = id(&node);
    node.terminate();
    let elsewhere = places.try_begin_in(places.path(moved), places.peers[3], &[]);
    let back = elsewhere.join().expect("no panic").expect("it starts");
    assert_eq!(id(&back), old);
    let address = places.peers[3].to_string();
    eventually("its address is noted", || {
        let cluster = cluster(&nodes[0]);
        let members = cluster["members"].as_array().expect("a list");
        members.iter().any(|member| member["node"] == old && member["name"] == address.as_str()).then_some(())
    });
    settled(&nodes[0], 3, 3);
}

/// Goal: a leader notices a directory that was rolled back behind the entries it had acknowledged to that
/// leader.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_rolled_back_directory_is_out_of_service() {
    // A leader of another term cannot know.
    let places = Cluster::of(3, 3).with("raft.election_min_ms", "1500").with("raft.election_max_ms", "3000");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let follower = (leader_of(&nodes) + 1) % 3;
    serves(&nodes, "before");
    nodes.remove(follower).terminate();
    let backup = places.directory_of("backup");
    copy(&places.path(follower), &backup);
    let node = places.start(follower);
    serves(&nodes, "meanwhile");
    eventually("it has all of it", || {
        (node.get("/v1/kv/meanwhile-1?consistency=stale").status == 200).then_some(())
    });
    node.terminate();
    fs::remove_dir_all(places.path(follower)).expect("it can be removed");
    copy(&backup, &places.path(follower));
    let mut back = places.start(follower);
    let line = back.wait_for(
        "this node is out of service. Stop it and empty its data directory; it then joins as a new member",
    );
    assert!(line["reason"].as_str().is_some_and(|reason| reason.contains("rolled back")), "{line}");
    back.get("/v1/kv/before-0").problem(503, "unavailable");
    let id = id(&back);
    eventually("its state is shown", || {
        members(&nodes[0]).contains(&(id, "voter".into(), "diverged".into())).then_some(())
    });
    serves(&nodes, "after");
    // It does not stand for election, even if the leader is certainly gone.
    nodes.remove(leader_of(&nodes)).kill();
    nodes[0].wait_for(HASTENED);
    std::thread::park_timeout(Duration::from_secs(1));
    assert!(!back.said().contains(HASTENED));
}

/// Goal: invalid bytes and silent connections on the port for peers do not disturb the cluster.
#[test]
fn nonsense_on_the_port_of_peers_does_no_harm() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    let mut open = Vec::new();
    for peer in &places.peers {
        let mut stream = TcpStream::connect(peer).expect("it accepts");
        stream.write_all(b"GET / HTTP/1.1\r\n\r\n\0\xff\xfe").expect("it takes them");
        stream.set_read_timeout(Some(Duration::from_secs(5))).expect("a timeout");
        let mut answer = [0; 64];
        // The node may close the connection or answer. Both are fine.
        let _ = stream.read(&mut answer);
        open.push(TcpStream::connect(peer).expect("it accepts"));
    }
    serves(&nodes, "k");
}
