//! A former leader with uncommitted entries gets a snapshot, and crashes at each operation of its disk.
//!
//! The cluster counts with `INCR n`. The uncommitted entries are further increments, so the counter shows if one is applied.

use std::path::Path;
use std::sync::Arc;

use kvorum::platform::clock::SystemClock;
use kvorum::platform::disk::{Disk, Faulty};
use kvorum::raft::Node;
use kvorum::storage::wal::{self, GroupState, Kind, LogId, Vote, Wal};
use tokio::time::{Duration, sleep};

use crate::harness::series::series;
use crate::host::{Crash, DATA, Host, World};
use crate::net::{WHOLE, Way};
use crate::quiet::spawn_blocking;
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

const GROUP: u16 = 0;

const SNAPSHOTS: &str = "/data/snapshots";

/// The value of the counter in the snapshot.
const COUNT: u64 = 10;

/// The uncommitted entries of the former leader, compared with the last entry of the snapshot.
#[derive(Clone, Copy, Debug)]
struct Tail {
    /// The index of its last entry minus that of the snapshot.
    overhang: i64,
    /// It has won a later election, and has reached no member since.
    has_higher_term: bool,
}

const LONGER: Tail = Tail { overhang: 20, has_higher_term: false };

const SHORTER: Tail = Tail { overhang: -3, has_higher_term: false };

const TAILS: [Tail; 5] = [
    LONGER,
    Tail { has_higher_term: true, ..SHORTER },
    Tail { has_higher_term: true, ..LONGER },
    Tail { overhang: 0, ..LONGER },
    SHORTER,
];

/// Three stopped members. The first is the former leader, and the others have purged the entries that it lacks.
struct Stage {
    world: World,
    hosts: Vec<Arc<Host>>,
    images: Vec<Faulty>,
    snapshot: LogId,
    /// The last uncommitted entry.
    tail: LogId,
}

impl Stage {
    async fn new(world: World, random: &mut Random, tail: Tail) -> Stage {
        let host = |number| Host::new(number, &[0, 1, 2], false, &world, random.fork(number as u64));
        let mut hosts: Vec<_> = (0..3).map(host).collect();
        hosts.iter().for_each(Host::start);
        eventually("all serve", async || hosts.iter().all(|host| host.is_ready())).await;
        hosts.sort_by_key(|host| node(host).status().role != "leader");
        assert_eq!(call(&hosts[0], "INCR n").await, Reply::Number(1));
        hosts[0].crash(Crash::Kill);
        for count in 2..=COUNT {
            assert_eq!(call(&hosts[1], "INCR n").await, Reply::Number(count));
        }
        for host in &hosts[1..] {
            assert_eq!(call(host, "GET n").await, Reply::Number(COUNT));
            node(host).compact().await.expect("a compaction");
        }
        hosts.iter().for_each(|host| host.crash(Crash::Kill));

        let images: Vec<_> = hosts.iter().map(|host| host.image()).collect();
        let snapshot = state(&images[1]).await.purged.expect("the log is purged");
        let vote = state(&images[0]).await.vote.expect("it has led");
        let term = if tail.has_higher_term { snapshot.term + 1 } else { vote.term };
        let last = LogId { term, index: snapshot.index.strict_add_signed(tail.overhang), ..snapshot };
        if tail.has_higher_term {
            for image in &images {
                let vote = Vote { term, committed: false, ..vote };
                with_log(image, move |log| log.save_vote(GROUP, vote, Box::new(drop))).await;
            }
        }
        with_log(&images[0], move |log| repeat_last_entry(log, last)).await;

        // Only an entry of a still later term keeps the former leader from winning an election.
        hosts[1..].iter().for_each(Host::start);
        eventually("the others serve", async || hosts[1..].iter().all(|host| host.is_ready())).await;
        assert_eq!(call(&hosts[1], "INCR later").await, Reply::Number(1));
        hosts.iter().for_each(|host| host.crash(Crash::Kill));
        let images = hosts.iter().map(|host| host.image()).collect();
        Stage { world, hosts, images, snapshot, tail: last }
    }

    /// Ends all processes, and puts the first disks back.
    fn reset(&self) {
        self.world.net.heal();
        for (host, image) in self.hosts.iter().zip(&self.images) {
            host.crash(Crash::Kill);
            host.set_image(image);
        }
    }

    /// Starts the former leader where no other member reaches it.
    async fn start_alone(&self, what: &str) {
        let former = &self.hosts[0];
        for other in &self.hosts[1..] {
            self.world.net.set(former.number, other.number, Way { cut: true, ..WHOLE });
            self.world.net.set(other.number, former.number, Way { cut: true, ..WHOLE });
        }
        let known = self.world.history.wrongs().len();
        former.start();
        eventually(what, async || {
            let wrongs = self.world.history.wrongs();
            assert!(wrongs.len() == known, "{what}: {}", wrongs[known].seen);
            former.node().is_some()
        })
        .await;
    }

    /// Lets the former leader crash in this operation of the install. Returns false if the install ends before.
    async fn crash_in_install(&self, operation: u64, crash: Crash) -> bool {
        self.reset();
        // A leader that has purged its own first entry sends a snapshot at once. An append would truncate the log before.
        let others = &self.hosts[1..];
        others.iter().for_each(Host::start);
        eventually("the others serve", async || others.iter().all(|host| host.is_ready())).await;
        let leader = others.iter().find(|host| node(host).status().role == "leader").expect("a leader");
        assert_eq!(call(leader, "INCR later").await, Reply::Number(2));
        node(leader).compact().await.expect("a compaction");
        assert_eq!(call(leader, "INCR later").await, Reply::Number(3));
        let end = node(leader).status().applied_index;

        self.start_alone("the first start").await;
        let former = &self.hosts[0];
        let disk = former.image();
        disk.cut_off_at(disk.operations() + operation);
        self.world.net.heal();
        let has_ended = || node(former).status().applied_index >= end;
        eventually("the install ends", async || disk.is_off() || has_ended()).await;
        let is_cut = disk.is_off();
        former.crash(crash);
        is_cut
    }

    /// The disk of the former leader when the snapshot has its name, and the log still has all uncommitted entries.
    fn image_before_truncation(&self) -> Faulty {
        let image = self.images[0].after_kill();
        for name in self.images[1].read_dir(SNAPSHOTS.as_ref()).expect("the snapshots") {
            let path = Path::new(SNAPSHOTS).join(name);
            image.put(&path, &self.images[1].content(&path).expect("a snapshot"));
        }
        image
    }

    /// Whether the stopped former leader has both the snapshot and its uncommitted entries.
    async fn needs_repair(&self) -> bool {
        let image = self.hosts[0].image();
        let names = image.read_dir(SNAPSHOTS.as_ref()).expect("the snapshots");
        names.iter().any(|name| name.ends_with(".snap")) && state(&image).await.last == Some(self.tail)
    }

    /// Checks that the former leader starts, and that a snapshot leaves none of its uncommitted entries.
    async fn check_start(&self, what: &str) {
        self.start_alone(what).await;
        let former = node(&self.hosts[0]);
        eventually(&format!("{what}: the log continues the snapshot"), async || {
            let status = former.status();
            status.last_log_index > 0 && status.purged_index == status.snapshot_index
        })
        .await;
    }

    async fn check_catch_up(&self, what: &str) {
        self.world.net.heal();
        eventually(what, async || self.hosts.iter().all(|host| host.is_ready())).await;
        assert_eq!(call(&self.hosts[0], "INCR n").await, Reply::Number(COUNT + 1), "{what}");
        assert_eq!(call(&self.hosts[0], "GET n").await, Reply::Number(COUNT + 1), "{what}");
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.hosts.iter().for_each(|host| host.crash(Crash::Kill));
    }
}

fn with_stage(tail: Tail, test: impl AsyncFnOnce(&Stage, Random)) {
    in_simulated_time(1, |world, mut random| async move {
        test(&Stage::new(world, &mut random, tail).await, random).await;
    });
}

fn node(host: &Host) -> Arc<Node> {
    host.node().expect("it serves").0
}

async fn call(host: &Host, command: &str) -> Reply {
    Connection::open(host).expect("it serves").call(command).await
}

fn wal_config() -> wal::Config {
    wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() }
}

/// Opens the log of a stopped node for `work`.
async fn with_log<T: Send + 'static>(disk: &Faulty, work: impl FnOnce(&Wal) -> T + Send + 'static) -> T {
    let disk = disk.clone();
    let opened = spawn_blocking(move || {
        let mut identity = None;
        let inspected = wal::inspect(&disk, Host::wal_dir(), &mut |line| {
            if let Kind::Head { identity: found, .. } = line.kind {
                identity = Some(found);
            }
        });
        let identity = inspected.ok().and(identity).expect("the log has a head");
        let log = Wal::open(Arc::new(disk), Host::wal_dir(), identity, wal_config()).expect("the log opens");
        let result = work(&log);
        log.close().expect("the log closes");
        result
    });
    opened.await.expect("no panic")
}

async fn state(disk: &Faulty) -> GroupState {
    with_log(&disk.after_kill(), |log| log.state(GROUP)).await
}

/// Appends copies of the last entry, up to the position `end` and with its term.
fn repeat_last_entry(log: &Wal, end: LogId) {
    let last = log.state(GROUP).last.expect("an entry").index;
    let entry = log.read(GROUP, last..last + 1, usize::MAX).expect("it is readable").remove(0);
    let copy = |index| wal::Entry { id: LogId { index, ..end }, ..entry.clone() };
    log.append(GROUP, (last + 1..=end.index).map(copy).collect(), Box::new(drop));
    assert_eq!(log.state(GROUP).last, Some(end));
}

/// Goal: after a crash at any operation of the install, the member starts and catches up.
#[test]
fn a_member_starts_after_a_crash_in_an_install() {
    // A debug assertion of openraft 0.10.2 fails when it purges a shorter tail of a higher term, although the purge is right.
    // The next test starts from the disk that such an install leaves.
    let cases = [(Crash::Kill, LONGER), (Crash::Power, LONGER), (Crash::Power, SHORTER)];
    for (crash, tail) in series(cases) {
        with_stage(tail, async |stage, _| {
            let mut operation = 0;
            let mut has_needed_repair = false;
            while stage.crash_in_install(operation, crash).await {
                has_needed_repair |= stage.needs_repair().await;
                let what = format!("{tail:?}, {crash:?} in operation {operation}");
                stage.check_start(&what).await;
                stage.check_catch_up(&what).await;
                operation += 1;
            }
            assert!(
                has_needed_repair,
                "{tail:?}, {crash:?}: no crash has left the snapshot beside the old log"
            );
        });
    }
}

/// Goal: the same holds after a second crash, at any operation of the start that repairs the log.
#[test]
fn a_member_starts_after_a_crash_in_the_repair() {
    for tail in series(TAILS) {
        with_stage(tail, async |stage, _| {
            let former = &stage.hosts[0];
            let image = stage.image_before_truncation();
            former.set_image(&image);
            stage.check_start(&format!("{tail:?}")).await;
            let disk = former.image();
            former.stop().await;
            for operation in 0..disk.operations() {
                for crash in [Crash::Kill, Crash::Power] {
                    former.set_image(&image);
                    let disk = former.image();
                    disk.cut_off_at(operation);
                    former.start();
                    eventually("the start ends", async || disk.is_off() || former.node().is_some()).await;
                    // The start does not wait for the disk to store the repair.
                    sleep(Duration::from_millis(20)).await;
                    former.crash(crash);
                    stage.check_start(&format!("{tail:?}, {crash:?} in operation {operation}")).await;
                    let status = node(former).status();
                    assert_eq!(status.last_log_index, stage.snapshot.index);
                    assert!(status.term >= stage.snapshot.term, "it would follow a deposed leader");
                    former.crash(Crash::Kill);
                }
            }
            stage.hosts.iter().for_each(Host::start);
            stage.check_catch_up(&format!("{tail:?}")).await;
        });
    }
}

/// Goal: entries that follow the snapshot's own last entry stay, although the member does not know them to be committed.
#[test]
fn a_log_that_continues_its_snapshot_stays() {
    with_stage(LONGER, async |stage, _| {
        let image = stage.image_before_truncation();
        let end = LogId { index: stage.tail.index, ..stage.snapshot };
        let before = LogId { index: stage.snapshot.index - 3, ..stage.tail };
        with_log(&image, move |log| {
            log.truncate_after(GROUP, Some(before), Box::new(drop));
            log.save_vote(GROUP, Vote { term: end.term, node: 2, committed: false }, Box::new(drop));
            repeat_last_entry(log, end);
        })
        .await;
        stage.hosts[0].set_image(&image);
        stage.start_alone("the start").await;
        stage.hosts[0].stop().await;
        assert_eq!(state(&stage.hosts[0].image()).await.last, Some(end));
    });
}

/// Goal: `kvorum recover` applies no entry that the snapshot has replaced.
#[test]
#[cfg_attr(replay, ignore = "a restore waits for its log on a channel, which blocks the turns of a replay")]
fn a_recovery_ignores_the_replaced_entries() {
    with_stage(LONGER, async |stage, random| {
        let image = stage.image_before_truncation();
        let disk = Arc::new(image.clone());
        let recovered = spawn_blocking(move || {
            kvorum::raft::recover(disk, DATA.as_ref(), wal_config(), &SystemClock, &mut |_, _| {}).map(drop)
        });
        recovered.await.expect("no panic").expect("a recovery");
        let sole = Host::new(3, &[], false, &stage.world, random);
        sole.set_image(&image);
        sole.start();
        eventually("the new cluster serves", async || sole.is_ready()).await;
        let count = call(&sole, "GET n").await;
        sole.crash(Crash::Kill);
        assert_eq!(count, Reply::Number(COUNT));
    });
}
