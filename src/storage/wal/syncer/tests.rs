//! Goal: in interval mode, appends do not wait for a sync, and the log keeps its promises.

use std::io;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread::{self, ThreadId};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::platform::clock::Stopwatch;
use crate::platform::disk::{Disk, Fault, Faulty, File, Lock, LockError, Operation, Space};
use crate::storage::wal::{Callback, Config, Durability, Entry, Identity, LogId, Vote, Wal};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Stops the thread of the syncer before and after each sync. The stops count from 1.
#[derive(Debug, Default)]
struct Gate {
    stops: Mutex<Stops>,
    changed: Condvar,
    other_syncers: Mutex<Vec<ThreadId>>,
}

#[derive(Debug, Default)]
struct Stops {
    reached: u64,
    passed: u64,
}

impl Gate {
    fn stop(&self) {
        let mut stops = self.stops.lock();
        stops.reached += 1;
        self.changed.notify_all();
        self.changed.wait_while_for(&mut stops, |stops| stops.passed < stops.reached, 2 * TIMEOUT);
    }

    fn run_to(&self, stop: u64) {
        let mut stops = self.stops.lock();
        stops.passed = stop - 1;
        self.changed.notify_all();
        assert!(!self.changed.wait_while_for(&mut stops, |stops| stops.reached < stop, TIMEOUT).timed_out());
    }

    fn open(&self) {
        self.stops.lock().passed = u64::MAX;
        self.changed.notify_all();
    }
}

#[derive(Clone, Debug, Default)]
struct Gated<T>(T, Arc<Gate>);

macro_rules! delegate {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name(&self, $($argument: $kind),*) -> $result { self.0.$name($($argument),*) })*
    };
}

impl Disk for Gated<Faulty> {
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(Gated(self.0.create(path)?, Arc::clone(&self.1))))
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(Gated(self.0.open(path)?, Arc::clone(&self.1))))
    }

    delegate! {
        open_read(path: &Path) -> io::Result<Arc<dyn File>>;
        read_dir(path: &Path) -> io::Result<Vec<String>>;
        exists(path: &Path) -> io::Result<bool>;
        rename(from: &Path, to: &Path) -> io::Result<()>;
        remove(path: &Path) -> io::Result<()>;
        remove_dir_all(path: &Path) -> io::Result<()>;
        create_dir_all(path: &Path) -> io::Result<()>;
        sync_dir(path: &Path) -> io::Result<()>;
        space(path: &Path) -> io::Result<Space>;
        lock(path: &Path) -> Result<Lock, LockError>;
    }
}

impl File for Gated<Arc<dyn File>> {
    fn sync_data(&self) -> io::Result<()> {
        if thread::current().name() != Some("wal-syncer") {
            self.1.other_syncers.lock().push(thread::current().id());
            return self.0.sync_data();
        }
        self.1.stop();
        let result = self.0.sync_data();
        self.1.stop();
        result
    }

    delegate! {
        write_at(offset: u64, bytes: &[u8]) -> io::Result<()>;
        read_at(offset: u64, buffer: &mut [u8]) -> io::Result<usize>;
        len() -> io::Result<u64>;
        set_len(length: u64) -> io::Result<()>;
        allocate(length: u64) -> io::Result<()>;
        sync_all() -> io::Result<()>;
    }
}

fn config() -> Config {
    Config {
        segment_bytes: 16 << 10,
        durability: Durability::Interval,
        interval: Duration::from_millis(5),
        cache_bytes: 0,
    }
}

fn open(disk: impl Disk, is_inline: bool) -> Wal {
    let identity = Identity { cluster: 7, node: 1, incarnation: 1 };
    let wal = Wal::open(Arc::new(disk), Path::new("wal"), identity, config()).unwrap();
    if is_inline {
        wal.write_inline();
    }
    wal
}

/// The receiver learns whether the operation has succeeded.
fn submit(operation: impl FnOnce(Callback)) -> mpsc::Receiver<bool> {
    let (sender, receiver) = mpsc::channel();
    operation(Box::new(move |result| _ = sender.send(result.is_ok())));
    receiver
}

fn entry(index: u64) -> Entry {
    Entry { id: LogId { term: 1, leader: 0, index }, payload: vec![index as u8; 1_500].into() }
}

fn append(wal: &Wal, index: u64) -> mpsc::Receiver<bool> {
    submit(|done| wal.append(0, vec![entry(index)], done))
}

fn succeeds(result: mpsc::Receiver<bool>) -> bool {
    result.recv_timeout(TIMEOUT).unwrap()
}

fn wait_until(condition: impl Fn() -> bool) {
    let waited = Stopwatch::start();
    while !condition() {
        assert!(waited.elapsed() < TIMEOUT);
        thread::park_timeout(Duration::from_millis(1));
    }
}

/// The disk after one entry that is synced, one that was written during that sync, and one after it. `None` if an append
/// has waited, which it must after a stall of this machine.
fn written_around_a_sync(is_inline: bool) -> Option<Faulty> {
    let disk = Gated::<Faulty>::default();
    let wal = open(disk.clone(), is_inline);
    assert!(succeeds(append(&wal, 0)));
    let is_prompt = (1..=2).all(|index| {
        disk.1.run_to(index + 1);
        append(&wal, index).recv_timeout(Duration::from_secs(2)) == Ok(true)
    });
    let image = disk.0.after_kill();
    disk.1.open();
    is_prompt.then_some(image)
}

/// A record that counted them as synced would make recovery report their loss as corruption.
#[test]
fn appends_during_a_sync_are_acknowledged_but_do_not_count_as_synced() {
    for is_inline in [false, true] {
        let disk = (0..3).find_map(|_| written_around_a_sync(is_inline)).expect("appends wait for the sync");
        let lasts = (0..40).map(|seed| open(disk.after_power_cut(seed), false).entries(0).unwrap().1);
        assert_eq!(lasts.min(), Some(0));
    }
}

#[test]
fn appends_wait_for_a_sync_that_hangs() {
    for is_inline in [false, true] {
        let disk = Gated::<Faulty>::default();
        let wal = open(disk.clone(), is_inline);
        assert!(succeeds(append(&wal, 0)));
        disk.1.run_to(1);
        let hanging = Stopwatch::start();
        wait_until(|| hanging.elapsed() > config().loss_window());
        let late = append(&wal, 1);
        let early_result = late.recv_timeout(Duration::from_millis(200));
        disk.1.open();
        assert!(early_result.is_err());
        assert!(succeeds(late));
    }
}

#[test]
fn a_vote_behind_a_failed_sync_fails() {
    let disk = Gated::<Faulty>::default();
    let wal = open(disk.clone(), false);
    assert!(succeeds(append(&wal, 0)));
    let name = "0001.seg";
    disk.1.run_to(1);
    disk.0.inject(Fault { operation: Operation::Sync, name: name.into(), skip: 0, times: 1, errno: 5 });
    disk.1.run_to(2);
    let operations = || disk.0.trace().iter().filter(|(_, file)| file.contains(name)).count();
    let before = operations();
    let vote = submit(|done| wal.save_vote(0, Vote { term: 2, node: 1, committed: false }, done));
    wait_until(|| operations() > before);
    disk.1.open();
    assert!(!succeeds(vote));
    assert!(!succeeds(append(&wal, 1)));
}

#[test]
fn a_caller_writes_but_never_syncs_and_old_segments_go() {
    let disk = Gated::<Faulty>::default();
    disk.1.open();
    let wal = open(disk.clone(), true);
    disk.1.other_syncers.lock().clear();
    let (sender, writers) = mpsc::channel();
    let mut inline_count = 0;
    for index in 0..100 {
        let sender = sender.clone();
        wal.append(0, vec![entry(index)], Box::new(move |_| _ = sender.send(thread::current().id())));
        inline_count += usize::from(writers.recv_timeout(TIMEOUT).unwrap() == thread::current().id());
        // The thread of the writer holds its lock during a callback.
        thread::park_timeout(Duration::from_millis(1));
    }
    assert!(inline_count > 0);
    assert!(!disk.1.other_syncers.lock().contains(&thread::current().id()));
    assert!(wal.stats().segments > 5);
    assert!(succeeds(submit(|done| wal.purge_upto(0, entry(98).id, done))));
    wait_until(|| wal.stats().segments <= 2);
}

#[test]
fn inline_and_queued_appends_keep_their_order_through_a_power_cut() {
    for point in 0..50 {
        let disk = Faulty::new();
        let wal = open(disk.clone(), true);
        disk.cut_off_at(disk.operations() + point);
        let results = Vec::from_iter((0..60).map(|index| append(&wal, index)));
        let acknowledged = results.into_iter().map(succeeds).filter(|is_ok| *is_ok).count();
        for (image, least) in [(disk.after_kill(), acknowledged), (disk.after_power_cut(point), 0)] {
            let found = open(image, false).read(0, 0..60, usize::MAX).unwrap();
            assert!(found.len() >= least);
            assert_eq!(found, Vec::from_iter((0..found.len() as u64).map(entry)));
        }
    }
}
