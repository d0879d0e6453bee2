//! The faulty disk, with syncs that take simulated time.
//!
//! Only the log's writer waits for its syncs. The cluster must cope with its slowness, and it has a thread of
//! its own to wait on. All other operations are instant.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use kvorum::platform::disk::{Disk, Faulty, File, Lock, LockError, Space};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Duration;
use tokio_util::sync::CancellationToken;

use crate::quiet::Threads;
use crate::random::Random;

/// A sync that waits for its time.
struct Waiting {
    latency: Duration,
    done: std::sync::mpsc::Sender<()>,
}

/// The disk of one process. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct SlowDisk {
    pub(crate) faulty: Faulty,
    arm: Arc<Arm>,
}

#[derive(Debug)]
struct Arm {
    threads: Threads,
    #[cfg_attr(replay, expect(dead_code, reason = "the thread pauses instead"))]
    waiting: mpsc::UnboundedSender<Waiting>,
    random: Mutex<Random>,
    /// Shortest and longest time of a sync, in microseconds.
    latency_us: Arc<Mutex<(u64, u64)>>,
    instant: AtomicBool,
    /// Releases all waiting syncs.
    free: CancellationToken,
}

impl SlowDisk {
    /// Must be called on the runtime. `latency_us` may change at any time.
    pub(crate) fn new(
        faulty: Faulty,
        threads: Threads,
        random: Random,
        latency_us: Arc<Mutex<(u64, u64)>>,
    ) -> SlowDisk {
        let (waiting, mut waits) = mpsc::unbounded_channel::<Waiting>();
        let free = CancellationToken::new();
        let freed = free.clone();
        tokio::spawn(async move {
            while let Some(Waiting { latency, done }) = waits.recv().await {
                let freed = freed.clone();
                tokio::spawn(async move {
                    tokio::select! {
                        () = tokio::time::sleep(latency) => {}
                        () = freed.cancelled() => {}
                    }
                    // Nobody waits any more if the thread has ended.
                    let _ = done.send(());
                });
            }
        });
        let (random, instant) = (Mutex::new(random), AtomicBool::new(false));
        SlowDisk { faulty, arm: Arc::new(Arm { threads, waiting, random, latency_us, instant, free }) }
    }

    /// Makes all further syncs instant. Needed before a thread that holds simulated time waits for the log's
    /// thread.
    pub(crate) fn free(&self) {
        self.arm.instant.store(true, Ordering::SeqCst);
        self.arm.free.cancel();
    }

    /// Turns the power off. All further operations fail.
    pub(crate) fn cut(&self) {
        self.faulty.cut_off_at(0);
        // The first operation after that is the one in which it happens.
        let _ = self.faulty.create(Path::new("/off"));
        self.free();
    }

    fn wrap(&self, file: Arc<dyn File>) -> Arc<dyn File> {
        Arc::new(SlowFile { file, arm: Arc::clone(&self.arm) })
    }
}

impl Arm {
    fn sync(&self) {
        if !self.threads.here() || self.instant.load(Ordering::SeqCst) {
            return;
        }
        let (least, most) = *self.latency_us.lock();
        let latency = self.random.lock().micros(least, most);
        self.wait(latency);
    }

    #[cfg(replay)]
    fn wait(&self, latency: Duration) {
        let freed = self.free.clone().cancelled_owned();
        kvorum::replay::pause(async move { _ = tokio::time::timeout(latency, freed).await });
    }

    #[cfg(not(replay))]
    fn wait(&self, latency: Duration) {
        let (done, wait) = std::sync::mpsc::channel();
        if self.waiting.send(Waiting { latency, done }).is_ok() {
            self.threads.wait(&wait);
        }
    }
}

impl Disk for SlowDisk {
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.arm.threads.here();
        self.faulty.create(path).map(|file| self.wrap(file))
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.faulty.open(path).map(|file| self.wrap(file))
    }

    fn open_read(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.faulty.open_read(path).map(|file| self.wrap(file))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        self.faulty.read_dir(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.faulty.exists(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.faulty.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.faulty.remove(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.faulty.remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.faulty.create_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.faulty.sync_dir(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.faulty.space(path)
    }

    fn lock(&self, path: &Path) -> Result<Lock, LockError> {
        self.faulty.lock(path)
    }
}

#[derive(Debug)]
struct SlowFile {
    file: Arc<dyn File>,
    arm: Arc<Arm>,
}

impl File for SlowFile {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.arm.threads.here();
        self.file.write_at(offset, bytes)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(offset, buffer)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.file.allocate(length)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.arm.sync();
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.arm.sync();
        self.file.sync_all()
    }
}
