//! Three members start from the logs of an old level, and crash around the raise.

use std::sync::Arc;

use kvorum::model::Level;
use tokio::time::{Duration, sleep};
use tokio_util::sync::CancellationToken;

use crate::harness::fixture::{Fixture, disk_with_copy};
use crate::host::{Crash, Host};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

const SEEDS: u64 = 16;

/// The fixtures from this level on have users, and the clients here do not log in.
const FIRST_WITH_USERS: u64 = 3;

/// Long enough that a crash can fall between the syncs of two members.
const SYNC_US: u64 = 20_000;

/// Crashes a new leader, and some of the others, within a few syncs after its election.
async fn crash_next_leader(hosts: &[Arc<Host>], random: &mut Random) {
    let leads = |host: &Arc<Host>| host.node().is_some_and(|(node, _)| node.status().role == "leader");
    eventually("a leader", async || hosts.iter().any(leads)).await;
    sleep(random.micros(0, 3 * SYNC_US)).await;
    for host in hosts {
        if leads(host) || random.percent(40) {
            host.crash(if random.percent(70) { Crash::Power } else { Crash::Kill });
            sleep(random.millis(0, 10)).await;
            host.start();
        }
    }
}

async fn watch_readiness(hosts: [Arc<Host>; 3], stop: CancellationToken) {
    while !stop.is_cancelled() {
        for status in hosts.iter().filter_map(|host| host.node()).map(|(node, _)| node.status()) {
            assert!(!status.ready || status.level == Level::FLOOR, "ready at level {}", status.level);
        }
        sleep(Duration::from_millis(5)).await;
    }
}

/// Increments a field of a hash, which no old level here has. Returns the acknowledged and the unknown writes.
async fn count(host: Arc<Host>, stop: CancellationToken) -> (u64, u64) {
    let (mut acknowledged, mut unknown) = (0, 0);
    while !stop.is_cancelled() || acknowledged == 0 {
        if let Some(mut connection) = Connection::open(&host) {
            match connection.call(&format!("HINCRBY counts {} 1", host.number)).await {
                Reply::Number(_) => acknowledged += 1,
                Reply::Unknown => unknown += 1,
                Reply::NotApplied | Reply::Null => {}
            }
        }
        sleep(Duration::from_millis(20)).await;
    }
    (acknowledged, unknown)
}

/// Goal: all members reach the floor with the recorded keys and one state. A write that arrives before the raise waits
/// or is not applied, and an acknowledged one stays.
#[test]
fn crashes_around_the_raise_lose_nothing() {
    for seed in 0..crate::seed_count(SEEDS) {
        let level = 1 + seed % u64::from(Level::FLOOR.0 - 1);
        let (fixture, folder) = Fixture::cluster("members-fad60e6c", &format!("level-{level}"));
        in_simulated_time(seed, |world, mut random| async move {
            let image = |n: usize| disk_with_copy(&folder.join(n.to_string()));
            let hosts = [0, 1, 2].map(|n| Host::recorded(n, image(n), &world, random.fork(n as u64)));
            for host in &hosts {
                host.set_latency(SYNC_US);
                host.start();
            }
            let stop = CancellationToken::new();
            let watching = tokio::spawn(watch_readiness(hosts.clone(), stop.clone()));
            let writers = hosts.iter().filter(|_| level < FIRST_WITH_USERS);
            let writers =
                Vec::from_iter(writers.map(|host| tokio::spawn(count(Arc::clone(host), stop.clone()))));
            for _ in 0..4 {
                crash_next_leader(&hosts, &mut random).await;
            }
            eventually("all serve", async || hosts.iter().all(|host| host.is_ready())).await;
            stop.cancel();
            watching.await.expect("no member is ready below the floor");
            for (writer, host) in writers.into_iter().zip(&hosts) {
                let (acknowledged, unknown) = writer.await.expect("no panic");
                let mut connection = Connection::open(host).expect("it serves");
                let reply = connection.call(&format!("HGET counts {}", host.number)).await;
                let mut possible = (acknowledged..=acknowledged + unknown).map(Reply::Number);
                assert!(possible.any(|count| count == reply), "seed {seed}: {reply:?} after {acknowledged}");
            }
            let nodes = hosts.each_ref().map(|host| host.node().expect("it serves").0);
            for node in &nodes {
                fixture.check_strings(node, &format!("seed {seed}")).await;
                assert_eq!(node.status().level, Level::FLOOR, "seed {seed}");
            }
            eventually("all have one state", async || {
                let mut states = Vec::new();
                for node in &nodes {
                    states.push(node.snapshot().await.ok().map(|taken| (taken.index, taken.state_hash)));
                }
                states[0].is_some() && states.iter().all(|state| *state == states[0])
            })
            .await;
            hosts.iter().for_each(|host| host.crash(Crash::Kill));
            let wrongs = Vec::from_iter(world.history.wrongs().into_iter().map(|wrong| wrong.seen));
            assert!(wrongs.is_empty(), "seed {seed}: {wrongs:?}");
        });
    }
}
