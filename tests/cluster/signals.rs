//! Goal: readiness and the status of the cluster tell the truth about full disks.

use std::process::Output;

use serde_json::Value;

use crate::harness::cluster::{Cluster, await_ready, cluster, id, leader_of, serves, settled};
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{Node, eventually};

const DISK_BYTES: u64 = 64 << 20;

fn places(count: usize) -> Cluster {
    Cluster::of(count, 3).with("wal.segment_bytes", "1MiB")
}

/// Writes a value that does not compress, under a key of its own. Returns the status of the response.
fn grow(node: &Node, count: &mut u64) -> u16 {
    *count += 1;
    let mut state = count.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let next = move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state as u8
    };
    let value: Vec<u8> = std::iter::repeat_with(next).take(200_000).collect();
    node.put(&format!("/v1/kv/k{count}"), &value).status
}

fn member(status: &Value, id: u64) -> &Value {
    let members = status["members"].as_array().expect("a list");
    members.iter().find(|member| member["node"] == id).expect("a member")
}

fn is_ready(node: &Node) -> bool {
    node.get("/readyz").status == 200
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// Three voters and a read replica, of which one follower is full and lacks a few entries.
struct Lagging {
    leader: Node,
    healthy: Node,
    full: Node,
    replica: Node,
    disk: Tmpfs,
    _places: Cluster,
}

impl Lagging {
    fn start() -> Option<Lagging> {
        let places = places(4);
        let disk = Tmpfs::mount(&places.path(2), DISK_BYTES)?;
        let starting = [0, 1, 2].map(|n| places.begin(n));
        let mut nodes = Vec::from(starting.map(|node| node.join().expect("it starts")));
        let replica = places.try_begin(3, &[("cluster.role", "learner")]).join().expect("no panic");
        let replica = replica.expect("it starts");
        settled(&nodes[0], 3, 4);
        eventually("a node with a large disk leads", || {
            (leader_of(&nodes) != 2).then_some(()).or_else(|| {
                nodes[2].client(&["cluster", "transfer"]);
                None
            })
        });
        let full = nodes.remove(2);
        let leader = nodes.remove(leader_of(&nodes));
        let (full_id, mut count) = (id(&full), 0);
        await_ready(&full);
        eventually("the follower can free no more space", || {
            disk.fill();
            let status = cluster(&leader);
            let lag = member(&status, full_id)["lag_entries"].as_u64()?;
            if lag < 10 {
                assert_eq!(grow(&leader, &mut count), 201);
            }
            (lag >= 10 && member(&status, full_id)["state"] == "full" && !is_ready(&full)).then_some(())
        });
        Some(Lagging { leader, healthy: nodes.remove(0), full, replica, disk, _places: places })
    }
}

/// Goal: a full follower that lacks a few entries serves no read. So it is not ready, and justifies nobody's stop.
#[test]
fn a_full_follower_that_lags_does_not_count() {
    let Some(nodes) = Lagging::start() else { return };
    let Lagging { leader, healthy, full, replica, disk, .. } = &nodes;
    let problem = full.get("/readyz").problem(503, "unavailable");
    assert!(problem.to_string().contains("its disk is full"), "{problem}");
    assert!([leader, healthy, replica].into_iter().all(is_ready));
    assert_eq!(cluster(leader)["outage"], Value::Null);
    let url = healthy.url();
    let stop = ["lifecycle", "pre-stop", "--wait-s", "1", "--quorum-wait-s", "0", "--url", &url];
    let stop = printed(&healthy.client(&stop));
    assert!(stop.contains("a quorum needs 2"), "{stop}");

    disk.clear();
    await_ready(full);
    assert_eq!(full.get("/v1/kv/k1").status, 200);
}

/// Goal: the next leader cannot commit its first entry. Then no node is ready, and each names the disk.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn an_outage_by_a_full_disk_names_that_disk() {
    let Some(nodes) = Lagging::start() else { return };
    let Lagging { leader, healthy, full, replica, disk, _places } = nodes;
    let cause = format!("member {} has a full disk", id(&full));
    leader.kill();
    let left = [healthy, full, replica];
    eventually("no node is ready", || (!left.iter().any(is_ready)).then_some(()));
    for node in &left {
        eventually("the cause is known", || (cluster(node)["outage"] == cause.as_str()).then_some(()));
        let status = printed(&node.client(&["cluster", "status"]));
        assert!(status.starts_with(&format!("unavailable: {cause}")), "{status}");
        assert!(!status.contains("unknown") && !status.contains("No leader"), "{status}");
        eventually("the dashboard names the disk", || {
            let page = node.send("GET", "/cluster", &[("Accept", "text/html")], b"");
            let page = String::from_utf8_lossy(&page.body).into_owned();
            let (header, main) = page.split_once("</header>")?;
            assert!(!main.contains("quorum is lost"), "{main}");
            (header.contains("has a full disk") && main.contains("has a full disk")).then_some(())
        });
    }

    disk.clear();
    left.iter().for_each(await_ready);
    // Readiness promises only reads. The leader learns of the free space with a later heartbeat.
    eventually("writes resume", || (left[0].put("/v1/kv/resumed", b"v").status == 201).then_some(()));
    serves(&left, "after");
}

/// Goal: a proxy keeps the nodes of a cluster that rejects writes but serves reads.
#[test]
fn a_full_cluster_stays_ready() {
    let places = places(3);
    let disks: Option<Vec<_>> = (0..3).map(|n| Tmpfs::mount(&places.path(n), DISK_BYTES)).collect();
    let Some(disks) = disks else { return };
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let mut count = 0;
    assert_eq!(grow(&nodes[0], &mut count), 201);
    eventually("writes are rejected", || {
        disks.iter().for_each(Tmpfs::fill);
        let is_rejected = grow(&nodes[0], &mut count) == 507;
        let outage = cluster(&nodes[0])["outage"].to_string();
        (is_rejected && outage.contains("full disk")).then_some(())
    });
    // This outlasts the time after which a follower that lags is no longer ready.
    let begun = std::time::Instant::now();
    while begun.elapsed().as_secs() < 5 {
        // The last entry may have fitted only on the disks of a majority.
        let serving: Vec<_> = nodes.iter().filter(|node| node.get("/v1/kv/k1").status == 200).collect();
        assert!(serving.len() >= 2 && serving.into_iter().all(is_ready));
    }
}
