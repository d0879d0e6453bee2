//! Reads a log that another process may be writing. It changes no file and takes no lock.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use super::error::Error;
use super::head::path_of;
use super::read::Reading;
use super::segment::Segment;
use super::survey::{Appends, Survey, list, survey};
use super::values::{Entry, GroupState, Identity};
use crate::platform::disk::Disk;

/// The maximum number of attempts. A purge deletes its segments one by one, and each deletion can fail one attempt.
const MAX_ATTEMPTS: usize = 1_000;

/// The entries that a log had when it was opened. Each read verifies them, so a reused segment gives an error.
pub(crate) struct Frozen {
    survey: Survey,
    segments: BTreeMap<u32, Arc<Segment>>,
}

impl Frozen {
    pub(crate) fn open(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Frozen, Error> {
        for _ in 1..MAX_ATTEMPTS {
            let (listed, _) = list(disk, dir)?;
            let opened = Frozen::try_open(disk, dir, identity);
            if opened.is_ok() || list(disk, dir)?.0.first() == listed.first() {
                return opened;
            }
        }
        Frozen::try_open(disk, dir, identity)
    }

    fn try_open(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Frozen, Error> {
        Frozen::of_survey(disk, dir, survey(disk, dir, Some(identity), Appends::Concurrent)?)
    }

    pub(crate) fn of_survey(disk: &dyn Disk, dir: &Path, survey: Survey) -> Result<Frozen, Error> {
        let mut segments = BTreeMap::new();
        for (head, _) in &survey.segments {
            let path = path_of(dir, head.sequence);
            let file = disk.open_read(&path).map_err(|error| Error::io("open", &path, error))?;
            segments.insert(head.sequence, Arc::new(Segment { head: *head, path, file }));
        }
        Ok(Frozen { survey, segments })
    }

    pub(crate) fn state(&self, group: u16) -> GroupState {
        self.survey.state(group)
    }

    /// As [`Wal::read`](super::Wal::read).
    pub(crate) fn read(
        &self,
        group: u16,
        range: Range<u64>,
        budget_bytes: usize,
    ) -> Result<Vec<Entry>, Error> {
        let sources = self.survey.groups.get(&group).map(|group| group.sources(range, budget_bytes));
        Reading::new(sources.unwrap_or_default(), |sequence| self.segments.get(&sequence).cloned())?.run()
    }
}

#[cfg(test)]
mod tests {
    use std::{fmt, io};

    use parking_lot::Mutex;

    use super::*;
    use crate::platform::disk::{Faulty, File, Lock, LockError, Space};
    use crate::storage::wal::{Config, LogId, Wal};

    const IDENTITY: Identity = Identity { cluster: 1, node: 1, incarnation: 1 };

    /// A disk that is only read. Another process acts before each file is opened.
    struct Shared(Faulty, Mutex<Box<dyn FnMut() + Send>>);

    impl fmt::Debug for Shared {
        fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            fmt::Debug::fmt(&self.0, formatter)
        }
    }

    #[rustfmt::skip]
    impl Disk for Shared {
        fn open_read(&self, path: &Path) -> io::Result<Arc<dyn File>> {
            self.1.lock()();
            self.0.open_read(path)
        }
        fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> { self.0.read_dir(path) }
        fn exists(&self, path: &Path) -> io::Result<bool> { self.0.exists(path) }
        fn create(&self, _: &Path) -> io::Result<Arc<dyn File>> { unreachable!() }
        fn open(&self, _: &Path) -> io::Result<Arc<dyn File>> { unreachable!() }
        fn rename(&self, _: &Path, _: &Path) -> io::Result<()> { unreachable!() }
        fn remove(&self, _: &Path) -> io::Result<()> { unreachable!() }
        fn remove_dir_all(&self, _: &Path) -> io::Result<()> { unreachable!() }
        fn create_dir_all(&self, _: &Path) -> io::Result<()> { unreachable!() }
        fn sync_dir(&self, _: &Path) -> io::Result<()> { unreachable!() }
        fn space(&self, _: &Path) -> io::Result<Space> { unreachable!() }
        fn lock(&self, _: &Path) -> Result<Lock, LockError> { unreachable!() }
    }

    fn id(index: u64) -> LogId {
        LogId { term: 1, leader: 1, index }
    }

    /// An open log in `dir` whose segment `n + 1` has the entry `n`.
    fn log(disk: &Faulty, dir: &Path, entries: u64) -> Wal {
        let config = Config { segment_bytes: 1 << 20, ..Config::default() };
        let wal = Wal::open(Arc::new(disk.clone()), dir, IDENTITY, config).unwrap();
        (0..entries).for_each(|index| append_and_roll(&wal, index));
        wal
    }

    fn append_and_roll(wal: &Wal, index: u64) {
        wal.append(
            0,
            vec![Entry { id: id(index), payload: vec![1; 10_000].into() }],
            Box::new(Result::unwrap),
        );
        let (sender, rolled) = std::sync::mpsc::sync_channel(1);
        wal.roll(Box::new(move |result| sender.send(result).unwrap()));
        rolled.recv().unwrap().unwrap();
    }

    /// Goal: the log opens with its earlier entries, at whichever step of the survey it grows.
    #[test]
    fn appends_in_progress_are_no_error() {
        for step in 0..12 {
            let (disk, dir) = (Faulty::new(), Path::new("/wal"));
            let wal = Arc::new(log(&disk, dir, 1));
            let (writer, mut steps) = (Arc::clone(&wal), 0..);
            let grow = move || {
                if steps.next() == Some(step) {
                    (1..4).for_each(|index| append_and_roll(&writer, index));
                }
            };
            let frozen = Frozen::open(&Shared(disk, Mutex::new(Box::new(grow))), dir, &IDENTITY).unwrap();
            assert_eq!(frozen.read(0, 0..1, 1 << 20).unwrap().len(), 1);
            wal.close().unwrap();
        }
    }

    /// Goal: the log opens while a purge deletes many segments.
    #[test]
    fn a_purge_in_progress_is_no_error() {
        let (disk, dir) = (Faulty::new(), Path::new("/wal"));
        let wal = log(&disk, dir, 30);
        let before = disk.after_kill();
        wal.purge_upto(0, id(28), Box::new(Result::unwrap));
        wal.close().unwrap();
        for path in (1..30).map(|sequence| path_of(dir, sequence)) {
            disk.put(&path, &before.content(&path).unwrap());
        }
        let (purger, mut purged) = (disk.clone(), 1..30);
        let delete = move || {
            if let Some(sequence) = purged.next() {
                purger.remove(&path_of(dir, sequence)).unwrap();
            }
        };
        let frozen = Frozen::open(&Shared(disk, Mutex::new(Box::new(delete))), dir, &IDENTITY).unwrap();
        assert_eq!(frozen.read(0, 29..30, 1 << 20).unwrap().first().unwrap().id, id(29));
    }

    /// Goal: a corrupt record does not pass for the end of a growing log.
    #[test]
    fn corruption_is_still_an_error() {
        let (disk, dir) = (Faulty::new(), Path::new("/wal"));
        let wal = log(&disk, dir, 3);
        let (disk, path) = (disk.after_kill(), path_of(dir, 2));
        wal.close().unwrap();
        let flipped = !disk.content(&path).unwrap().get(8_000).unwrap();
        disk.open(&path).unwrap().write_at(8_000, &[flipped]).unwrap();
        assert!(matches!(Frozen::open(&disk, dir, &IDENTITY), Err(Error::Corrupt { .. })));
    }
}
