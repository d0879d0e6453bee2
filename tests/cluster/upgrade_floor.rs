//! The upgrade of a cluster whose last release still serves below [`Level::FLOOR`].

use std::process::Command;

use kvorum::model::Level;
use serde_json::json;

use super::{
    BELOW_FLOOR, edit_collections, hashing_places, raise_to_floor, released, start_as, start_held,
    start_released, start_three, transfer,
};
use crate::followed::admin;
use crate::harness::cluster::{Cluster, await_ready, cluster, id, leader_of, one_history, serves, settled};
use crate::harness::fixture::Fixture;
use crate::harness::http::Response;
use crate::harness::link::Link;
use crate::harness::shards::{self, HIGH, LOW};
use crate::harness::{Node, PROGRAM, eventually};
use crate::load::{Load, nothing_is_lost};
use crate::secrets::rig::with_secret;

/// The setting that keeps a node of the last release below the floor.
const HELD: &[(&str, &str)] = &[("cluster.max_level", "9")];

/// The error for work that shard 1 cannot store.
const SHARD_BELOW: &str = "shard 1 is at feature level 9, and this needs 10: upgrade its members, or run `kvorum cluster level raise`";

/// Waits until the probe of an unready node names this cause.
fn await_obstacle(node: &Node, cause: &str) {
    eventually(cause, || {
        node.get("/readyz").problem(503, "unavailable")["detail"].to_string().contains(cause).then_some(())
    });
}

/// Checks the value of a key with this hash tag.
fn check_value(node: &Node, tag: &str) -> Response {
    let steps = json!([{ "op": "check", "key": format!("{tag}count"), "value": "1" }]);
    shards::post(node, "/v1/batch", &json!({ "steps": steps }))
}

#[track_caller]
fn names_the_shard(response: &Response) {
    let problem = response.problem(409, "conflict");
    assert!(problem["detail"].to_string().contains(SHARD_BELOW), "{problem}");
}

/// Goal: a node of this version that wins an election below the floor raises the level, and the last release follows it.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_new_leader_raises_the_level() {
    const PATIENT: &[(&str, &str)] = &[("raft.election_min_ms", "4000"), ("raft.election_max_ms", "5000")];
    let (places, release) = (hashing_places(), &*released());
    let nodes = start_held(&places, release, BELOW_FLOOR.0);
    // No other node has a longer log then.
    transfer(&nodes, 0);
    serves(&nodes, "old");
    nodes.into_iter().rev().for_each(Node::kill);
    let nodes = start_three(&places, [(PROGRAM, &[]), (release, PATIENT), (release, PATIENT)]);
    nodes.iter().for_each(await_ready);
    assert_eq!(leader_of(&nodes), 0);
    assert_eq!(cluster(&nodes[0])["level"], Level::FLOOR.0);
    assert_eq!(nodes[0].get("/v1/kv/old-2").status, 200);
    serves(&nodes, "new");
    one_history(&nodes);
}

/// Goal: two members that do not support the floor keep their level and their clients. The new node is unready, names
/// their leader and the remedy, and can be rolled back.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn an_older_member_stops_the_upgrade_and_loses_nothing() {
    let places = hashing_places();
    let mut nodes = start_held(&places, &released(), BELOW_FLOOR.0);
    let load = Load::paced(&[&nodes[1], &nodes[2]]);
    assert_eq!(nodes.remove(0).terminate().status, Some(0));
    let new = places.start(0);
    // The second leader is elected while the new node runs.
    for leader in [0, 1] {
        transfer(&nodes, leader);
        let remedy = "does not support it: run version 0.7 there, without cluster.max_level";
        await_obstacle(&new, &format!("member {}, the leader, {remedy}", id(&nodes[leader])));
        load.goes_on(20);
        serves(&nodes, "held");
    }
    assert_eq!(new.terminate().status, Some(0));
    nodes.insert(0, start_as(&places, 0, &released(), &[]));
    settled(&nodes[0], 3, 3);
    let results = load.stop();
    for node in &nodes {
        nothing_is_lost(node, &results);
        assert_eq!(cluster(node)["level"], BELOW_FLOOR.0);
    }
    one_history(&nodes);
}

/// Goal: while a member is down, the new node names it, serves reads and applies no write. It needs no help afterwards.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn the_raise_waits_for_a_member_that_is_down() {
    let places = hashing_places();
    let mut nodes = start_released(&places, &released(), BELOW_FLOOR.0);
    transfer(&nodes, 0);
    serves(&nodes, "old");
    let down = format!("member {} ", id(&nodes[2]));
    nodes.drain(1..).for_each(Node::kill);
    nodes.push(places.start(1));
    await_obstacle(&nodes[1], &down);
    assert_eq!(nodes[1].get("/v1/kv/old-2").status, 200);
    assert_eq!(nodes[1].put("/v1/kv/early", b"v").status, 503);
    nodes.push(start_as(&places, 2, &released(), &[]));
    nodes.iter().for_each(await_ready);
    assert_eq!(cluster(&nodes[1])["level"], Level::FLOOR.0);
    assert_eq!(nodes[0].get("/v1/kv/early").status, 404);
    serves(&nodes, "new");
    one_history(&nodes);
}

/// Goal: a quorum of this version raises the level without an older member. That member rejects the leader, keeps its
/// data, and follows once it is upgraded.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_quorum_raises_the_level_without_an_older_member() {
    let places = hashing_places();
    serves(&start_held(&places, &released(), BELOW_FLOOR.0), "old");
    let mut nodes = Vec::from([0, 1].map(|n| places.begin(n)).map(|node| node.join().expect("it starts")));
    nodes.iter().for_each(await_ready);
    let mut older = start_as(&places, 2, &released(), HELD);
    older.wait_for("this node has no contact with a leader: writes and linearizable reads wait");
    assert_eq!(older.get("/readyz").status, 503);
    assert_eq!(cluster(&older)["level"], BELOW_FLOOR.0);
    assert_eq!(older.get("/v1/kv/old-0?consistency=stale").status, 200);
    older.kill();
    nodes.push(places.start(2));
    await_ready(&nodes[2]);
    assert_eq!(nodes[2].get("/v1/kv/old-2").status, 200);
    serves(&nodes, "new");
    one_history(&nodes);
}

/// Goal: a new follower names the node of another shard that is held or down. It gives the other shard no work that needs the
/// floor, and is ready once all nodes support that.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn the_raise_waits_for_the_nodes_of_other_shards() {
    let (places, release) = ([1, 3].map(|nodes| with_secret(shards::places(nodes))), &*released());
    let first = start_as(&places[0], 0, release, HELD);
    await_ready(&first);
    let mut second = start_released(&places[1], release, BELOW_FLOOR.0);
    shards::add(&first, &places[1]);
    shards::rebalance(&first);
    transfer(&second, 0);
    assert_eq!(second.remove(1).terminate().status, Some(0));
    let new = places[1].start(1);
    await_obstacle(
        &new,
        "of shard 0 supports feature levels up to 9 (by its version or its cluster.max_level)",
    );
    first.kill();
    await_obstacle(&new, "shard 0 does not respond");

    second.remove(1).kill();
    let first = places[0].start(0);
    await_ready(&first);
    names_the_shard(&eventually("shard 0 responds", || {
        Some(check_value(&new, LOW)).filter(|response| response.status != 503)
    }));
    let _back = start_as(&places[1], 2, release, &[]);
    await_ready(&new);
    assert_eq!([LOW, HIGH].map(|tag| check_value(&new, tag).status), [412; 2]);
}

/// Two even shards. This version has raised shard 0, although shard 1 is held below the floor.
fn one_shard_below_the_floor() -> ([Cluster; 2], [Node; 2]) {
    let places = [(); 2].map(|()| with_secret(shards::places(1)));
    let [first, second] = places.each_ref().map(|places| start_as(places, 0, &released(), HELD));
    [&first, &second].into_iter().for_each(await_ready);
    shards::add(&first, &places[1]);
    shards::rebalance(&first);
    assert_eq!(first.terminate().status, Some(0));
    let nodes = [places[0].start(0), second];
    await_ready(&nodes[0]);
    assert_eq!(nodes.each_ref().map(|node| cluster(node)["level"].take()), [Level::FLOOR.0, BELOW_FLOOR.0]);
    (places, nodes)
}

/// Goal: both shards serve each other. Only work that the lower one cannot store is rejected, and works after its raise.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_shard_below_the_floor_gets_only_what_it_can_store() {
    let (places, [mut first, mut second]) = one_shard_below_the_floor();
    let place = |node: &Node, mode: &str| {
        shards::post(node, "/v1/shards/place", &json!({ "mode": mode, "prefix": format!("{HIGH}lock") }))
    };
    let mut link = Link::to_node(&mut first);
    edit_collections(&mut link, HIGH, 1);
    edit_collections(&mut Link::to_node(&mut second), LOW, 1);
    let library = "#!lua name=library\nredis.register_function('one', function() return 1 end)";
    assert_eq!(link.ask(&["FUNCTION", "LOAD", library]), b"$7\r\nlibrary\r\n");
    link.check(&[(&format!("FCALL one 1 {HIGH}key"), "1"), (&format!("SET old:{HIGH} v"), "OK")]);
    assert_eq!(first.get("/v1/eviction").status, 200);
    let deleted = shards::accepted(&shards::post(&first, "/v1/prefix/delete", &json!({ "prefix": "old:" })));
    assert_eq!(deleted["keys"], 1, "{deleted}");
    // Shard 1 would need the revision of shard 0 to take the prefix back.
    shards::accepted(&place(&first, "together"));
    link.calls(&vec![format!("INCR {LOW}ahead"); 100]);
    let needs_the_floor =
        |node: &Node| [check_value(node, HIGH), node.get("/v1/kv?order=key"), place(node, "none")];
    needs_the_floor(&first).iter().for_each(names_the_shard);

    assert_eq!(second.terminate().status, Some(0));
    let second = start_as(&places[1], 0, &released(), &[]);
    raise_to_floor(&second);
    assert_eq!(needs_the_floor(&first).map(|response| response.status), [200; 3]);
    assert_eq!(cluster(&second)["state_hash_mismatches"], 0);
}

/// Goal: a user gets patterns only when all shards can store them. Other changes of users need no raise.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn patterns_wait_for_all_shards() {
    const PATTERNS: &str = "ACL SETUSER cache on >a-long-password ~cache:*:hot +get";
    let (places, [mut first, second]) = one_shard_below_the_floor();
    let mut link = Link::to_node(&mut first);
    link.check(&[
        ("ACL SETUSER default on >a-long-password ~* &* +@all", "OK"),
        ("ACL SETUSER plain off >a-long-password ~* &* +get", "OK"),
        (PATTERNS, &format!("-ERR {SHARD_BELOW}")),
        ("ACL USERS", "[default plain]"),
    ]);
    assert_eq!(second.terminate().status, Some(0));
    let mut second = start_as(&places[1], 0, &released(), &[]);
    eventually("the level is raised", || {
        admin(&second, &["cluster", "level", "raise", "10"]).status.success().then_some(())
    });
    link.check(&[(PATTERNS, "OK")]);
    Link::to_node(&mut second).check(&[
        ("AUTH cache a-long-password", "OK"),
        (&format!("GET cache:{HIGH}:hot"), "nil"),
        (&format!("GET cache:{HIGH}"), "-NOPERM"),
    ]);
}

/// Goal: the data of 0.6 gives the same replies in the last release, in this version, and after a rollback. A start that is
/// held below the floor names the remedy, and raises nothing.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn data_of_an_earlier_release_upgrades_and_rolls_back() {
    const RESP: &[(&str, &str)] = &[("resp.listen", "127.0.0.1:0")];
    let (fixture, release) = (Fixture::unpack("level-9-0.6.0"), &*released());
    let data = fixture.directory.path().join("killed");
    let text = |value: &serde_json::Value| value.as_str().expect("a text").to_owned();
    let user = &fixture.expected["users"][0];
    let mut commands =
        vec![format!("AUTH {} {}", text(&user["name"]), text(&user["token"])), "ACL LIST".into()];
    commands.extend(fixture.expected["commands"].as_array().expect("a list").iter().map(text));
    let replies_at = |program: &str, level: Level| {
        let mut node = Node::try_start(Command::new(program), &data, RESP).expect("it starts");
        await_ready(&node);
        let mut link = Link::to_node(&mut node);
        let replies = link.calls(&commands);
        assert!(
            replies.iter().all(|reply| !reply.starts_with("-ERR") && !reply.starts_with("-NO")),
            "{program}"
        );
        assert!(link.call("INFO everything").contains(&format!("raft_level:{level}\r\n")), "{program}");
        replies
    };
    let before = replies_at(release, BELOW_FLOOR);
    let held = Node::try_start(Command::new(PROGRAM), &data, HELD).err().expect("it does not start");
    assert!(held.status == Some(78) && held.said.contains("remove the setting on all nodes"), "{held:?}");
    for (program, level) in [(release, BELOW_FLOOR), (PROGRAM, Level::FLOOR), (release, Level::FLOOR)] {
        assert!(replies_at(program, level) == before, "the replies of {program} differ at level {level}");
    }
}
