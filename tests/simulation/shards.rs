//! Three shards of three hosts. Hash slots move between shards 1 and 2, and at each step of a move the leader of its
//! source, of its target or of the catalog is killed, loses its power or is cut off. The placement rules of the
//! clients' keys change all the time.

use std::sync::Arc;

use kvorum::model::{Expiry, Key, Principal, Version};
use kvorum::service::{
    Applied, Config, Consistency, Delete, Error, Gate, Get, Incr, Kv, MoveStep, Precondition, Put, Reshard,
};
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::host::{Crash, Host, World, address};
use crate::net::{WHOLE, Way, distant};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

const HOSTS: usize = 9;
const CLIENTS: usize = 4;
const KEYS: usize = 12;

const STEPS: [MoveStep; 6] = [
    MoveStep::Planned,
    MoveStep::Begun,
    MoveStep::Copying,
    MoveStep::Frozen,
    MoveStep::Committed,
    MoveStep::Released,
];

const NODE: &Principal = &Principal::Node;

#[derive(Clone, Copy, Debug)]
enum Victim {
    Source,
    Target,
    Catalog,
}

/// The service of a process, and the end of that process.
type Service = (Arc<Gate>, CancellationToken);

struct Shards {
    world: World,
    /// Host `n` belongs to shard `n / 3`.
    hosts: Vec<Arc<Host>>,
    services: Mutex<Vec<Option<Service>>>,
}

/// The knowledge of the only writer of a counter and of a flag.
#[derive(Clone, Default)]
struct Owned {
    acknowledged: i64,
    unknown: i64,
    version: Version,
    /// A flag whose last write has an unknown outcome is not used again.
    flag: u64,
    is_set: bool,
}

fn add(shard: usize) -> Reshard {
    Reshard::Add(address(3 * shard).to_string())
}

impl Shards {
    /// Three clusters that do not know each other yet.
    async fn start(world: World, random: &mut Random) -> Arc<Shards> {
        let seeds = |host: usize| [0, 1, 2].map(|n| host / 3 * 3 + n);
        let hosts: Vec<_> =
            (0..HOSTS).map(|n| Host::new(n, &seeds(n), false, &world, random.fork(n as u64))).collect();
        hosts.iter().for_each(Host::start);
        let shards = Arc::new(Shards { world, hosts, services: Mutex::new(vec![None; HOSTS]) });
        shards.settle().await;
        shards
    }

    fn connect(&self, host: usize) -> Connection {
        let (gate, over) = self.service(host).expect("it serves");
        Connection::through(gate, over)
    }

    /// Begins a rebalance, and keeps its move from shard 0 to shard 2 in its pause until the network heals.
    async fn pause_move(&self) {
        let pause = async {
            while !(0..3).any(|host| self.step(host) == Some((0, 2, MoveStep::Frozen))) {
                sleep(Duration::from_millis(1)).await;
            }
            (0..9).for_each(|n| self.world.net.set(n / 3, 6 + n % 3, Way { cut: true, ..WHOLE }));
        };
        let ((), paused) =
            tokio::join!(self.reshard(Reshard::Rebalance), timeout(Duration::from_secs(20), pause));
        paused.expect("the hash slots freeze");
    }

    /// The service of a host whose process serves.
    fn service(&self, host: usize) -> Option<Service> {
        let (node, over) = self.hosts[host].node()?;
        let place = &mut self.services.lock()[host];
        place.take_if(|(_, over)| over.is_cancelled());
        let service = place.get_or_insert_with(|| {
            let gate = Arc::new(Gate::new());
            gate.open(Kv::new(node, Config { quorum_timeout: Duration::MAX, ..Config::default() }, None));
            tokio::spawn(Arc::clone(&gate).maintain_shard(over.clone().cancelled_owned()));
            (gate, over)
        });
        Some(service.clone())
    }

    fn leader(&self, shard: u8) -> Option<usize> {
        let leads =
            |host: &usize| self.hosts[*host].node().is_some_and(|(node, _)| node.status().role == "leader");
        (0..3).map(|n| 3 * usize::from(shard) + n).find(leads)
    }

    fn step(&self, host: usize) -> Option<(u8, u8, MoveStep)> {
        self.service(host)?.0.kv().ok()?.move_step()
    }

    async fn reshard(&self, change: Reshard) {
        let is_done = async || match self.leader(0).and_then(|host| self.service(host)) {
            Some((gate, _)) => gate.kv().expect("it is open").reshard(&change).await.is_ok(),
            None => false,
        };
        eventually(&format!("{change:?}"), is_done).await;
    }

    async fn settle(&self) {
        let is_idle = |host: usize| self.hosts[host].is_ready() && self.step(host).is_none();
        eventually("the moves end", async || (0..HOSTS).filter(|host| !is_idle(*host)).count() == 0).await;
    }

    /// Waits for a step of the move between shards 1 and 2, and breaks a leader for a while.
    async fn interrupt(&self, step: MoveStep, victim: Victim, random: &mut Random) {
        let end = Instant::now() + Duration::from_secs(20);
        let (from, to) = loop {
            let mut seen = (3..HOSTS).filter_map(|host| self.step(host));
            if let Some((from, to, _)) = seen.find(|(from, to, at)| from + to == 3 && *at == step) {
                break (from, to);
            }
            assert!(Instant::now() < end, "the move never was {step:?}");
            sleep(Duration::from_millis(1)).await;
        };
        let shard = match victim {
            Victim::Source => from,
            Victim::Target => to,
            Victim::Catalog => 0,
        };
        self.fail_leader(shard, random).await;
    }

    /// Changes the rules of flags through any host until `stop`. Returns the number of changes.
    async fn change_rules(&self, mut random: Random, stop: CancellationToken) -> usize {
        let (mut is_together, mut changes) = ([false; CLIENTS], 0);
        while !stop.is_cancelled() {
            let client = random.index(CLIENTS);
            if let Some((gate, over)) = self.service(random.index(HOSTS)) {
                let place = gate
                    .kv()
                    .expect("it is open")
                    .place_prefix(format!("flag:{client}:0:"), !is_together[client]);
                if let Some(Ok(())) = over.run_until_cancelled(place).await {
                    (is_together[client], changes) = (!is_together[client], changes + 1);
                }
            }
            sleep(random.millis(1, 200)).await;
        }
        changes
    }

    async fn fail_leader(&self, shard: u8, random: &mut Random) {
        let host = self.leader(shard).unwrap_or(3 * usize::from(shard));
        match [Some(Crash::Kill), Some(Crash::Power), None][random.index(3)] {
            Some(crash) => self.hosts[host].crash(crash),
            None => (0..HOSTS).filter(|other| *other != host).for_each(|other| {
                self.world.net.set(host, other, Way { cut: true, ..WHOLE });
                self.world.net.set(other, host, Way { cut: true, ..WHOLE });
            }),
        }
        sleep(random.millis(100, 2_500)).await;
        self.world.net.heal();
        if !self.hosts[host].is_up() {
            self.hosts[host].start();
        }
    }

    /// Uses its keys through any host until `stop`, and then once more without an error.
    async fn work(&self, client: usize, mut random: Random, stop: CancellationToken) {
        let mut all = vec![Owned::default(); KEYS];
        let mut confirmed = 0;
        while confirmed < KEYS {
            let at = if stop.is_cancelled() { confirmed } else { random.index(KEYS) };
            let is_last = stop.is_cancelled();
            if let Some((gate, _)) = self.service(random.index(HOSTS)) {
                let visit = all[at].visit(gate.kv().expect("it is open"), &format!("{client}:{at}")).await;
                confirmed += usize::from(is_last && visit.is_ok());
            }
            sleep(random.millis(1, 40)).await;
        }
    }
}

impl Owned {
    async fn visit(&mut self, kv: &Kv, name: &str) -> Result<(), Error> {
        let key = |text: String| Key::new(text).expect("a key");
        let incr =
            Incr { key: key(format!("counter:{name}")), by: 1, ttl: None, condition: Precondition::NONE };
        let sum = kv.incr(NODE, incr).await;
        let sum = sum.inspect_err(|error| self.unknown += i64::from(error.applied() == Applied::Unknown))?;
        let possible = self.acknowledged + 1..=self.acknowledged + 1 + self.unknown;
        assert!(possible.contains(&sum.value), "{name} is {}, not in {possible:?}", sum.value);
        assert!(sum.version > self.version, "the version of {name} has fallen");
        (self.unknown, self.acknowledged, self.version) =
            (possible.end() - sum.value, sum.value, sum.version);

        let (key, condition) = (key(format!("flag:{name}:{}", self.flag)), Precondition::NONE);
        match kv.get(NODE, Get { key: key.clone(), consistency: Consistency::Linearizable }).await {
            Ok(_) => assert!(self.is_set, "{name} is back from deletion"),
            Err(Error::NotFound(_)) => assert!(!self.is_set, "{name} is lost"),
            Err(error) => return Err(error),
        }
        let toggled = match self.is_set {
            true => kv.delete(NODE, Delete { key, condition }).await,
            false => {
                kv.put(NODE, Put { key, value: "1".into(), expiry: Expiry::Never, condition }).await.map(drop)
            }
        };
        match &toggled {
            Ok(()) => self.is_set = !self.is_set,
            Err(error) if error.applied() == Applied::Unknown => {
                (self.flag, self.is_set) = (self.flag + 1, false)
            }
            Err(_) => {}
        }
        toggled
    }
}

async fn move_under_faults(world: World, mut random: Random, victim: Victim) {
    let shards = Shards::start(world, &mut random).await;
    for change in [add(1), add(2), Reshard::Rebalance, Reshard::Remove(2)] {
        shards.reshard(change).await;
        shards.settle().await;
    }
    let stop = CancellationToken::new();
    let clients = (0..CLIENTS).map(|client| {
        let (shards, random, stop) = (Arc::clone(&shards), random.fork(client as u64), stop.clone());
        tokio::spawn(async move { shards.work(client, random, stop).await })
    });
    let clients: Vec<_> = clients.collect();
    let rules = {
        let (shards, random, stop) = (Arc::clone(&shards), random.fork(CLIENTS as u64), stop.clone());
        tokio::spawn(async move { shards.change_rules(random, stop).await })
    };
    sleep(Duration::from_secs(1)).await;
    for (round, step) in STEPS.into_iter().enumerate() {
        if round % 2 == 0 {
            shards.reshard(add(2)).await;
        }
        let change = if round % 2 == 0 { Reshard::Rebalance } else { Reshard::Remove(2) };
        tokio::join!(shards.reshard(change), shards.interrupt(step, victim, &mut random));
        shards.settle().await;
    }
    for shard in [0, 1] {
        sleep(random.millis(500, 1_500)).await;
        shards.fail_leader(shard, &mut random).await;
        shards.settle().await;
    }
    stop.cancel();
    let changes = rules.await.expect("it does not panic");
    assert!(changes >= 3, "{changes} changes of the rules are too few to mean anything");
    eventually("all keys are served", async || clients.iter().all(|client| client.is_finished())).await;
    for client in clients {
        client.await.expect("no invariant is violated");
    }
    for host in &shards.hosts {
        host.stop().await;
    }
}

/// Goal: every move ends, no acknowledged write is lost or applied twice, no deleted key comes back, and no version falls.
#[test]
fn moves_survive_a_fault_at_every_step() {
    let first = crate::variable("KVORUM_SIM_FIRST").unwrap_or(1);
    for seed in first..first + crate::seed_count(3) {
        let victim = [Victim::Source, Victim::Target, Victim::Catalog][seed as usize % 3];
        println!("seed {seed}: {victim:?}");
        in_simulated_time(seed, |world, random| move_under_faults(world, random, victim));
    }
}

/// Shards 0 and 1 have half of the hash slots each. A rebalance moves the key `c` from shard 0 to shard 2, and leaves `d`
/// on shard 1.
fn with_an_empty_shard(test: impl AsyncFnOnce(&Shards)) {
    in_simulated_time(1, |world, mut random| async move {
        let shards = Shards::start(world, &mut random).await;
        for change in [add(1), Reshard::Rebalance, add(2)] {
            shards.reshard(change).await;
            shards.settle().await;
        }
        sleep(Duration::from_secs(2)).await;
        test(&shards).await;
        shards.hosts.iter().for_each(|host| host.crash(Crash::Kill));
    });
}

/// Goal: a write that waits out the pause of a move ends with its client.
#[test]
fn a_paused_write_ends_with_its_client() {
    with_an_empty_shard(async |shards| {
        shards.pause_move().await;
        for (host, command) in [(0, "INCR c"), (3, "RPUSH c 7"), (1, "BLPOP c 0")] {
            timeout(Duration::from_millis(100), shards.connect(host).call(command))
                .await
                .expect_err("it waits");
        }
        sleep(Duration::from_millis(100)).await;
        shards.world.net.heal();
        assert_eq!(shards.connect(0).call("RPUSH c 8").await, Reply::Number(1));
        shards.settle().await;
        assert_eq!(shards.connect(0).call("LLEN c").await, Reply::Number(1));
    });
}

/// Goal: a flush that meets the pause of a move on one shard does not run again on the others.
#[test]
fn a_flush_runs_once_on_each_shard() {
    with_an_empty_shard(async |shards| {
        let mut flusher = shards.connect(3);
        let mut writer = shards.connect(4);
        (0..3).for_each(|host| shards.world.net.set(3, host, Way { cut: true, ..WHOLE }));
        let flushed = tokio::spawn(async move { flusher.call("FLUSHALL").await });
        sleep(Duration::from_millis(50)).await;
        shards.pause_move().await;
        assert_eq!(writer.call("INCR d").await, Reply::Number(1));
        (0..3).for_each(|host| shards.world.net.set(3, host, WHOLE));
        sleep(Duration::from_millis(400)).await;
        assert!(!flushed.is_finished());
        shards.world.net.heal();
        // The next move may mix flushed hash slots with the others.
        assert!([Reply::Null, Reply::Unknown].contains(&flushed.await.expect("no panic")));
        assert_eq!(writer.call("GET d").await, Reply::Number(1));
    });
}

/// Goal: reads and writes get their replies within the quorum timeout if the connections to another shard go silent.
#[test]
fn a_silent_connection_between_shards_is_a_pause() {
    with_an_empty_shard(async |shards| {
        let mut client = shards.connect(0);
        assert_eq!(client.call("INCR d").await, Reply::Number(1));
        for command in ["INCR d", "GET d"] {
            (3..6).for_each(|host| shards.world.net.forget_connections(0, host));
            assert_eq!(
                timeout(Duration::from_millis(2_500), client.call(command)).await,
                Ok(Reply::Number(2))
            );
        }
    });
}

/// Goal: members that are stopping still report the outcome of a write whose response was lost.
#[test]
fn a_stopping_shard_settles_a_lost_response() {
    with_an_empty_shard(async |shards| {
        let mut client = shards.connect(0);
        assert_eq!(client.call("INCR d").await, Reply::Number(1));
        (3..6).for_each(|host| shards.world.net.set(host, 0, Way { cut: true, ..WHOLE }));
        let reply = tokio::spawn(async move { client.call("INCR d").await });
        sleep(Duration::from_millis(50)).await;
        (3..6).for_each(|host| shards.service(host).expect("it serves").0.drain());
        shards.world.net.break_some(100);
        shards.world.net.heal();
        assert_eq!(reply.await.expect("no panic"), Reply::Number(2));
    });
}

/// Goal: on slow disks and links, every node serves the keys of both shards without an error.
#[test]
fn slow_shards_serve_without_an_error() {
    with_an_empty_shard(async |shards| {
        for (sync_ms, round_trip_ms) in [(500, 1), (1, 200)] {
            shards.hosts.iter().for_each(|host| host.set_sync_ms(sync_ms));
            shards.world.net.set_all(HOSTS, distant(round_trip_ms));
            let client = async |n: usize| {
                let mut connection = shards.connect(n / 2);
                let key = format!("{{{}}}{n}-{sync_ms}", ["c", "d"][n % 2]);
                for count in 1..8 {
                    for command in [format!("RPUSH {key} 1"), format!("LLEN {key}")] {
                        assert_eq!(connection.call(&command).await, Reply::Number(count), "{command}");
                    }
                }
            };
            futures_util::future::join_all((0..12).map(client)).await;
        }
    });
}
