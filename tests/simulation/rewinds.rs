//! Goal: no position names two histories, and after a loss that the nodes can notice, no version names two writes.
//!
//! Each seed saves all disks now and then, and returns to one of those states, between failovers and crashes of all hosts.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvorum::model::{Command, Key, Outcome, Principal, Query, Transaction};
use kvorum::platform::disk::Faulty;
use kvorum::raft::Consistency;
use tokio::time::{Duration, Instant};

use crate::host::{Crash, DATA, Host};
use crate::random::Random;
use crate::run::{eventually, in_simulated_time};

const SEEDS: u64 = 6;
const STEPS: usize = 14;

/// The faulty disk records no times of creation, so these are the times of another disk.
const RECORD_OF_A_COPY: &[u8] = br#"{"format": 1, "node_ns": 5, "own_ns": 6}"#;

struct Run {
    hosts: Vec<Arc<Host>>,
    random: Random,
    /// The numbers of the writes that the store has, in order.
    writes: Vec<usize>,
    /// The writes before each position that a node has given out.
    positions: BTreeMap<String, Vec<usize>>,
    /// The version of each write that was ever made.
    versions: Vec<u64>,
}

impl Run {
    async fn write(&mut self) {
        eventually("all serve", async || self.hosts.iter().all(|host| host.is_ready())).await;
        let (node, _) = self.hosts[self.random.index(self.hosts.len())].node().expect("it serves");
        let add = Transaction::single(Command::Add { key: Key::new("n").expect("a short key"), by: 1 });
        let outcomes = node.write(add, Instant::now() + Duration::from_secs(30)).await.expect("a quorum");
        let [Outcome::Number { value, version }] = outcomes[..] else { panic!("{outcomes:?}") };
        self.writes.push(self.versions.len());
        self.versions.push(version.0);
        assert_eq!(value as usize, self.writes.len());
        let key = Query::Get(Key::new("n").expect("a short key"));
        node.read(
            &Principal::Anonymous,
            &key,
            Consistency::Linearizable,
            Instant::now() + Duration::from_secs(30),
        )
        .await
        .expect("a quorum");
        let before = self.positions.insert(node.position(), self.writes.clone());
        assert_eq!(before, None, "the position after the writes {:?}", self.writes);
        for (position, writes) in &self.positions {
            assert_eq!(node.has_position(position), self.writes.starts_with(writes), "{position}");
        }
    }

    fn crash_all(&self) -> Vec<Faulty> {
        self.hosts.iter().for_each(|host| host.crash(Crash::Power));
        self.hosts.iter().map(|host| host.image().after_kill()).collect()
    }

    async fn step(&mut self, saved: &mut Vec<(Vec<Faulty>, Vec<usize>)>, is_noticed: bool) {
        match self.random.below(3) {
            0 => self.hosts[self.random.index(self.hosts.len())].crash(Crash::Kill),
            1 if !saved.is_empty() => {
                self.crash_all();
                let (images, writes) = &saved[self.random.index(saved.len())];
                self.writes.clone_from(writes);
                for (host, image) in self.hosts.iter().zip(images) {
                    host.set_image(image);
                    if is_noticed {
                        host.image().put(format!("{DATA}/created.json").as_ref(), RECORD_OF_A_COPY);
                    }
                }
            }
            // After a snapshot of running hosts, the same term takes writes that a return to it loses.
            _ if self.random.percent(50) => {
                let images = self.hosts.iter().map(|host| host.image().after_kill()).collect();
                saved.push((images, self.writes.clone()));
            }
            _ => saved.push((self.crash_all(), self.writes.clone())),
        }
        self.hosts.iter().filter(|host| !host.is_up()).for_each(Host::start);
        for _ in 0..=self.random.below(3) {
            self.write().await;
        }
    }
}

#[test]
fn no_version_and_no_position_names_two_writes() {
    for seed in 1..=SEEDS {
        in_simulated_time(seed, |world, mut random| async move {
            let seeds: &[usize] = if seed % 3 == 0 { &[] } else { &[0, 1, 2] };
            let host = |number| Host::new(number, seeds, false, &world, random.fork(number as u64));
            let hosts: Vec<_> = (0..seeds.len().max(1)).map(host).collect();
            hosts.iter().for_each(Host::start);
            let mut run =
                Run { hosts, random, writes: Vec::new(), positions: BTreeMap::new(), versions: Vec::new() };
            run.write().await;
            let (mut saved, is_noticed) = (Vec::new(), seed % 2 == 0);
            for _ in 0..STEPS {
                run.step(&mut saved, is_noticed).await;
            }
            run.crash_all();
            assert!(
                !is_noticed || run.versions.is_sorted_by(|a, b| a < b),
                "seed {seed}: {:?}",
                run.versions
            );
        });
    }
}

/// Goal: a power cut at any moment of the start that has noticed a loss does not make the next start forget it.
#[test]
fn an_interrupted_start_remembers_the_loss() {
    in_simulated_time(1, |world, mut random| async move {
        let host = Host::new(0, &[], false, &world, random.fork(0));
        host.start();
        let mut run = Run {
            hosts: vec![Arc::clone(&host)],
            random,
            writes: Vec::new(),
            positions: BTreeMap::new(),
            versions: Vec::new(),
        };
        run.write().await;
        let (saved, writes) = (run.crash_all(), run.writes.clone());
        for delay_ms in 0..40 {
            host.set_image(&saved[0]);
            host.image().put(format!("{DATA}/created.json").as_ref(), RECORD_OF_A_COPY);
            run.writes.clone_from(&writes);
            host.start();
            tokio::time::sleep(Duration::from_millis(delay_ms)).await;
            host.crash(Crash::Power);
            host.start();
            run.write().await;
            run.crash_all();
        }
        assert!(run.versions.is_sorted_by(|a, b| a < b), "{:?}", run.versions);
    });
}
