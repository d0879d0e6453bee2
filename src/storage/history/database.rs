//! The database: three trees, ordered by time.
//!
//! ```text
//! samples   at (u64 ms, big endian)                   -> sample
//! slow      at (u64 ms, big endian) | number (u32)    -> slow request
//! audit     at (u64 ms, big endian) | number (u32)    -> entry of the audit trail
//! ```
//!
//! sled panics on files that it does not expect. So each call is fenced, which turns a panic into an error.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::thread::park_timeout;
use std::time::Duration;

use super::audit::Audit;
use super::sample::Sample;
use super::slow::{Slow, SlowDetails};
use crate::model::Timestamp;
use crate::platform::clock::Stopwatch;
use crate::platform::disk::{Disk, LockError, Real};

/// Samples are kept this long, in milliseconds: 7 days.
const KEPT_MS: u64 = 7 * DAY_MS;

/// Age in milliseconds after which only one sample of each [`COARSE_MS`] is kept.
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// See [`DAY_MS`]: 5 minutes.
const COARSE_MS: u64 = 5 * 60 * 1_000;

/// Most slow requests that are kept.
const SLOW_ENTRIES: usize = 1_000;

/// Most entries of the audit trail that are kept.
const AUDIT_ENTRIES: usize = 20_000;

/// Memory for pages.
const CACHE_BYTES: u64 = 4 << 20;

/// How long sled's own threads may take to release the files of a closed database.
const RELEASE: Duration = Duration::from_secs(5);

/// An open database.
pub(super) struct Database {
    /// Its directory.
    dir: PathBuf,
    db: sled::Db,
    samples: sled::Tree,
    slow: sled::Tree,
    /// The details of the newest slow requests since the start, under their keys in `slow`.
    details: BTreeMap<Vec<u8>, SlowDetails>,
    audit: sled::Tree,
    next_number: u32,
}

/// Runs a call of sled.
fn fenced<T>(call: impl FnOnce() -> sled::Result<T>) -> io::Result<T> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(sled::Error::Io(error))) => Err(error),
        Ok(Err(error)) => Err(io::Error::other(error)),
        Err(_panic) => Err(io::Error::other("the database panicked")),
    }
}

impl Database {
    pub(super) fn open(dir: &Path) -> io::Result<Database> {
        let config = sled::Config::new().path(dir).cache_capacity(CACHE_BYTES).flush_every_ms(None);
        fenced(|| {
            let db = config.mode(sled::Mode::LowSpace).open()?;
            let (samples, slow) = (db.open_tree("samples")?, db.open_tree("slow")?);
            let audit = db.open_tree("audit")?;
            Ok(Database {
                dir: dir.to_owned(),
                db,
                samples,
                slow,
                details: BTreeMap::new(),
                audit,
                next_number: 0,
            })
        })
    }

    /// Adds a sample, and writes all entries since the last one. sled's own thread would hide a failed write.
    pub(super) fn add_sample(&self, sample: &Sample) -> io::Result<()> {
        fenced(|| self.samples.insert(sample.at.0.to_be_bytes(), sample.encode()))?;
        fenced(|| self.db.flush().map(|_| ()))
    }

    pub(super) fn add_slow(&mut self, slow: &Slow, details: SlowDetails) -> io::Result<()> {
        let key = self.next_key(slow.at);
        self.details.insert(key.clone(), details);
        if self.details.len() > SLOW_ENTRIES {
            self.details.pop_first();
        }
        fenced(|| self.slow.insert(key, slow.encode()).map(|_| ()))
    }

    /// Adds an entry to the audit trail, and writes it at once.
    pub(super) fn add_audit(&mut self, audit: &Audit) -> io::Result<()> {
        let key = self.next_key(audit.at);
        fenced(|| self.audit.insert(key, audit.encode()).map(|_| ()))?;
        fenced(|| self.db.flush().map(|_| ()))
    }

    /// Makes a unique key: entries may have the same millisecond.
    fn next_key(&mut self, at: Timestamp) -> Vec<u8> {
        let number = self.next_number;
        self.next_number = number.wrapping_add(1);
        [at.0.to_be_bytes().as_slice(), &number.to_be_bytes()].concat()
    }

    /// The samples from `since` on, and the last one before, oldest first. Skips samples that cannot be read.
    pub(super) fn samples(&self, since: Timestamp) -> io::Result<Vec<Sample>> {
        let since = since.0.to_be_bytes();
        fenced(|| {
            let before = self.samples.range(..since).next_back();
            let found = before.into_iter().chain(self.samples.range(since..));
            let samples = found.map(|pair| pair.map(|(at, bytes)| Sample::decode(time_of(&at)?, &bytes)));
            samples.filter_map(Result::transpose).collect()
        })
    }

    /// The newest slow requests, newest first.
    pub(super) fn slow(&self, most: usize) -> io::Result<Vec<(Slow, SlowDetails)>> {
        let details = |key: &[u8]| self.details.get(key).cloned().unwrap_or_default();
        fenced(|| {
            let newest = self.slow.iter().rev().take(most);
            let slow = newest.map(|pair| {
                pair.map(|(at, bytes)| Some((Slow::decode(time_of(&at)?, &bytes)?, details(&at))))
            });
            slow.filter_map(Result::transpose).collect()
        })
    }

    /// The newest entries of the audit trail that are older than `before`, newest first.
    pub(super) fn audit(&self, before: Timestamp, most: usize) -> io::Result<Vec<Audit>> {
        fenced(|| {
            let newest = self.audit.range(..before.0.to_be_bytes()).rev().take(most);
            let audit = newest.map(|pair| pair.map(|(at, bytes)| Audit::decode(time_of(&at)?, &bytes)));
            audit.filter_map(Result::transpose).collect()
        })
    }

    /// Removes samples older than a week, and all but the last of each five minutes after a day. Removes
    /// samples far ahead, which a wrong wall clock left behind. Shortens the slow log and the audit trail.
    pub(super) fn thin(&self, now: Timestamp) -> io::Result<()> {
        fenced(|| {
            let coarse_end = now.0.saturating_sub(DAY_MS);
            let mut before: Option<(sled::IVec, u64)> = None;
            for at in self.samples.range(..coarse_end.to_be_bytes()).keys() {
                let at = at?;
                let Some(Timestamp(time)) = time_of(&at) else { continue };
                if time < now.0.saturating_sub(KEPT_MS) {
                    self.samples.remove(&at)?;
                    continue;
                }
                let slot = time / COARSE_MS;
                if let Some((earlier, _)) = before.take().filter(|(_, earlier)| *earlier == slot) {
                    self.samples.remove(earlier)?;
                }
                before = Some((at, slot));
            }
            let ahead = now.0.saturating_add(DAY_MS).to_be_bytes();
            for at in self.samples.range(ahead..).keys() {
                self.samples.remove(at?)?;
            }
            for at in self.slow.iter().keys().take(self.slow.len().saturating_sub(SLOW_ENTRIES)) {
                self.slow.remove(at?)?;
            }
            self.shorten_audit(AUDIT_ENTRIES)
        })
    }

    /// Keeps `most` entries. The oldest entry of the most frequent pair of user and action goes first, so nobody can
    /// push the actions of others out of the trail by repeating one.
    fn shorten_audit(&self, most: usize) -> sled::Result<()> {
        if self.audit.len() <= most {
            return Ok(());
        }
        let mut counts = HashMap::new();
        let mut ranked = Vec::new();
        for entry in self.audit.iter().rev() {
            let (key, bytes) = entry?;
            let pair = Audit::decode(Timestamp(0), &bytes).map(|audit| (audit.user, audit.action));
            let newer = counts.entry(pair).or_insert(0_usize);
            ranked.push((*newer, key));
            *newer += 1;
        }
        ranked.sort_by_key(|(newer, _)| *newer);
        ranked.into_iter().skip(most).try_for_each(|(_, key)| self.audit.remove(key).map(drop))
    }

    /// Closes the database and hands its entries to the system. The database can be opened again then.
    pub(super) fn close(self) -> io::Result<()> {
        let file = self.dir.join("db");
        let flushed = fenced(|| self.db.flush().map(|_| ()));
        let dropped = fenced(|| {
            drop(self);
            Ok(())
        });
        // A thread of sled may still write, and hold the file with its lock.
        let begun = Stopwatch::start();
        while Real.exists(&file)? && matches!(Real.lock(&file), Err(LockError::Held)) {
            if begun.elapsed() > RELEASE {
                return Err(io::Error::other("a thread of the closed database does not release its files"));
            }
            park_timeout(Duration::from_millis(1));
        }
        flushed.and(dropped)
    }
}

fn time_of(key: &[u8]) -> Option<Timestamp> {
    Some(Timestamp(u64::from_be_bytes(*key.first_chunk::<8>()?)))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::storage::history::FIGURES;

    fn sample(at: u64) -> Sample {
        Sample {
            at: Timestamp(at),
            figures: [at; FIGURES.len()],
            requests: [at; 17],
            syncs: [at; 17],
            errors: 0,
        }
    }

    fn database() -> (tempfile::TempDir, Database) {
        let dir = tempfile::tempdir().expect("a directory");
        let database = Database::open(&dir.path().join("history")).expect("a new database");
        (dir, database)
    }

    /// Goal: thinning leaves exactly the samples that the rule names, whatever their order, and a second run
    /// changes nothing. Compares with a naive version of the rule.
    #[test]
    fn thinning_keeps_what_the_rule_names() {
        let (_dir, database) = database();
        let now = 30 * DAY_MS;
        let times: Vec<u64> = (0..4_000_u64).map(|n| now - (n * 7_919_000) % (9 * DAY_MS)).collect();
        times.iter().for_each(|at| database.add_sample(&sample(*at)).expect("added"));
        database.add_sample(&sample(now + 2 * DAY_MS)).expect("added");
        let kept = |at: u64| {
            let same_slot = |other: &&u64| **other / COARSE_MS == at / COARSE_MS && **other < now - DAY_MS;
            let is_last = times.iter().filter(same_slot).max() == Some(&at);
            at >= now - KEPT_MS && (at >= now - DAY_MS || is_last)
        };
        let mut wanted: Vec<u64> = times.iter().copied().filter(|at| kept(*at)).collect();
        wanted.sort_unstable();
        wanted.dedup();
        for _ in 0..2 {
            database.thin(Timestamp(now)).expect("thinned");
            let left: Vec<u64> =
                database.samples(Timestamp(0)).expect("read").iter().map(|s| s.at.0).collect();
            assert_eq!(left, wanted);
        }
        assert!(wanted.len() < times.len() && wanted.len() > 500);
    }

    /// Goal: a query also returns the sample before its range, from which rates are counted.
    #[test]
    fn the_sample_before_the_range_is_there() {
        let (_dir, database) = database();
        (1..=5).for_each(|n| database.add_sample(&sample(n * 10)).expect("added"));
        let times = |since| {
            database.samples(Timestamp(since)).expect("read").iter().map(|s| s.at.0).collect::<Vec<_>>()
        };
        assert_eq!(times(30), [20, 30, 40, 50]);
        assert_eq!(times(5), [10, 20, 30, 40, 50]);
        assert_eq!(times(99), [50]);
    }

    /// Goal: the slow log holds its newest entries, also where several ended in one millisecond.
    #[test]
    fn the_slow_log_is_bounded() {
        let (_dir, mut database) = database();
        for n in 0..(SLOW_ENTRIES as u64 + 50) {
            let (operation, duration) = ("get".to_owned(), Duration::from_millis(n));
            let details = SlowDetails { user: Some(n.to_string()), ..SlowDetails::default() };
            database
                .add_slow(&Slow { at: Timestamp(n / 10), operation, duration, bytes: n }, details)
                .expect("added");
        }
        database.thin(Timestamp(0)).expect("thinned");
        let slow = database.slow(usize::MAX).expect("read");
        assert_eq!(slow.len(), SLOW_ENTRIES);
        assert_eq!((slow[0].0.bytes, slow[SLOW_ENTRIES - 1].0.bytes), (SLOW_ENTRIES as u64 + 49, 50));
        assert!(slow.iter().all(|(slow, details)| details.user == Some(slow.bytes.to_string())));
        assert_eq!(database.details.len(), SLOW_ENTRIES);
        assert_eq!(database.slow(3).expect("read").len(), 3);
    }

    /// Goal: a week's samples, thinned as they are, take little space on disk, although sled is known to bloat.
    #[test]
    fn a_week_takes_little_space() {
        let (dir, database) = database();
        let week = 7 * DAY_MS / 10_000;
        for n in 0..week {
            let at = 20_000 * DAY_MS + n * 10_000;
            let figures = std::array::from_fn(|figure| n * 7_919 * figure as u64);
            let (requests, syncs) = (std::array::from_fn(|bucket| (n * 1_000) >> bucket), [n; 17]);
            let sample = Sample { at: Timestamp(at), figures, requests, syncs, errors: n };
            fenced(|| database.samples.insert(at.to_be_bytes(), sample.encode())).expect("added");
            if n % 120 == 0 {
                database.thin(Timestamp(at)).expect("thinned");
            }
            if n % 6 == 0 {
                database.db.flush().expect("flushed");
            }
        }
        let kept = DAY_MS / 10_000 + 6 * DAY_MS / COARSE_MS;
        assert!((kept..kept + 200).contains(&(database.samples.len() as u64)));
        database.close().expect("closed");
        let sizes = ["db", "conf"].map(|name| {
            let file = crate::platform::disk::Disk::open_read(
                &crate::platform::disk::Real,
                &dir.path().join("history").join(name),
            );
            file.and_then(|file| file.len()).expect("a file")
        });
        let bytes: u64 = sizes.iter().sum();
        assert!(bytes < 32 << 20, "{bytes} bytes");
    }

    /// Goal: entries survive closing and opening the database.
    #[test]
    fn it_survives_a_restart() {
        let (dir, database) = database();
        database.add_sample(&sample(10)).expect("added");
        database.close().expect("closed");
        let again = Database::open(&dir.path().join("history")).expect("opened");
        assert_eq!(again.samples(Timestamp(0)).expect("read"), [sample(10)]);
    }

    #[test]
    fn a_repeated_action_displaces_no_other_from_the_audit_trail() {
        let (_dir, mut database) = database();
        for at in 0..8 {
            let texts = if at == 0 { ["user-add", "ada", "", ""] } else { ["revoke", "eve", "", ""] };
            let [action, user, about, address] = texts.map(str::to_owned);
            database
                .add_audit(&Audit { at: Timestamp(at), action, user, about, address })
                .expect("it is added");
        }
        database.shorten_audit(3).expect("it is shortened");
        let kept = database.audit(Timestamp(9), 9).expect("it is read");
        assert_eq!(kept.iter().map(|audit| audit.at.0).collect::<Vec<_>>(), [7, 6, 0]);
    }
}
