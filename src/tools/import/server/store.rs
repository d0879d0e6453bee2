//! Reads the keys of a server. The source and the target are read in the same way.

use std::collections::BTreeMap;

use super::link::{Link, Reply, count, items, text, tuple, words};
use super::stream;
use super::value::{Detail, Entry, Fingerprint, Kind, Words};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{ClockOffset, Database, Timestamp};
use crate::platform::clock::{Clock, SystemClock};
use crate::tools::client::{Cmd, ErrorKind, Value, cmd};
use crate::tools::import::error::{Error, KeyError, Reason};

/// Keys that are read in one pipeline.
const PAGE_KEYS: usize = 500;

/// A value of at most this size is read with its page.
const SMALL_BYTES: u64 = 64 << 10;

/// The size that a part of a large value aims at.
pub(crate) const PART_BYTES: usize = 1 << 20;

/// Most elements in a part, so that no command delays the clients of the source.
const PART_ELEMENTS: u64 = 1_000;

/// The assumed size of an element, if the server does not report sizes.
const ELEMENT_BYTES: u64 = 1 << 10;

pub(crate) const EVICTED: &str = "the target is full and has evicted keys: raise its limit with `kvorum cluster \
     settings --max-bytes SIZE` or `--max-keys N`, and run the import again";

/// An entry, `None` for a missing key, or the reason why the key cannot be read.
pub(crate) type Found = Result<Option<Entry>, Reason>;

/// The fields of INFO.
pub(crate) struct Info(BTreeMap<String, String>);

impl Info {
    pub(crate) fn parse(text: &str) -> Info {
        let fields = text.lines().filter_map(|line| line.split_once(':'));
        Info(fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Empty if the field is missing.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// 0 if the field is missing.
    pub(crate) fn number(&self, name: &str) -> u64 {
        self.text(name).parse().unwrap_or(0)
    }

    /// The databases that have keys, with the number of their keys.
    pub(crate) fn databases(&self) -> BTreeMap<u32, u64> {
        let parse = |(name, value): (&String, &String)| {
            let keys = value.strip_prefix("keys=")?.split(',').next()?;
            Some((name.strip_prefix("db")?.parse().ok()?, keys.parse().ok()?))
        };
        self.0.iter().filter_map(parse).collect()
    }
}

/// A server, and the commands that it has.
pub(crate) struct Store {
    pub(crate) link: Link,
    /// Whether it has PEXPIRETIME, as Redis has from 7.0. Otherwise deadlines are computed from TTLs.
    pub(crate) has_deadlines: bool,
    has_field_ttls: bool,
    /// The deadlines that are read here follow the wall clock. Those that are written need [`Store::deadline_ms`].
    pub(crate) offset: ClockOffset,
    /// The offset by which the server's commands convert times themselves. Its backups have the unconverted ones.
    pub(crate) voters_offset: ClockOffset,
    /// Whether the writes of this connection may evict keys.
    may_evict: bool,
    /// The selected database.
    pub(crate) database: u32,
}

impl Store {
    pub(crate) fn new(mut link: Link) -> Result<Store, Error> {
        // Without arguments, a known command fails for its arity, whatever the permissions and slots are.
        let mut has = |name: &str| match link.call(&cmd(name)) {
            Ok(_) => Ok(true),
            Err(KeyError::Omit(reason)) => Ok(reason.kind != ErrorKind::UnknownCommand),
            Err(KeyError::Stop(failure)) => Err(failure),
        };
        let has_deadlines = has("PEXPIRETIME")?;
        let has_field_ttls = has("HPEXPIRETIME")?;
        // Only Kvorum has these fields, and a user may lack the right to read them.
        let info =
            link.pipeline(&[cmd("INFO").arg("server").take()])?.remove(0).map(text).unwrap_or_default();
        let info = Info::parse(&info);
        let offset = |field| ClockOffset::from_millis(info.text(field).parse().unwrap_or(0));
        Ok(Store {
            link,
            has_deadlines,
            has_field_ttls,
            offset: offset("clock_offset_ms").rounded(),
            voters_offset: offset("voters_clock_offset_ms"),
            may_evict: true,
            database: 0,
        })
    }

    /// A time of the wall clock in the time of this server.
    pub(crate) fn deadline_ms(&self, wall_ms: u64) -> u64 {
        self.offset.to_cluster(Timestamp(wall_ms)).0
    }

    pub(crate) fn select(&mut self, database: u32) -> Result<(), KeyError> {
        if database != self.database {
            self.link.call(cmd("SELECT").arg(database))?;
            self.database = database;
        }
        Ok(())
    }

    /// Makes a full target reject the writes of this connection. It cannot while a shard does not respond.
    pub(crate) fn forbid_evictions(&mut self) -> Result<(), Error> {
        self.may_evict = self.link.pipeline(&[cmd("CLIENT").arg("EVICTION").arg("NONE").take()])?[0].is_err();
        Ok(())
    }

    /// Fails if this connection may evict, and the target has evicted more keys than these.
    pub(crate) fn check_evictions(&mut self, evicted: u64) -> Result<(), Error> {
        match self.may_evict && self.info("stats")?.number("evicted_keys") > evicted {
            true => Err(Error::Rejected(EVICTED.to_owned())),
            false => Ok(()),
        }
    }

    /// The number of keys in all databases of the target.
    pub(crate) fn count_keys(&mut self) -> Result<u64, Error> {
        let size = |database: Database| {
            self.select(database.number().into()).map_err(KeyError::into_fatal)?;
            Ok(count(&self.link.require(&cmd("DBSIZE"))?).unwrap_or(0))
        };
        Database::all().map(size).sum()
    }

    /// Deletes keys of the selected database of the target.
    pub(crate) fn remove_matching(&mut self, pattern: &str) -> Result<(), Error> {
        self.remove_where(pattern, |_| true)
    }

    pub(crate) fn remove_where(
        &mut self,
        pattern: &str,
        is_chosen: impl Fn(&[u8]) -> bool,
    ) -> Result<(), Error> {
        let mut cursor = Some("0".to_owned());
        while let Some(mut keys) = self.scan(&mut cursor, pattern)? {
            keys.retain(|key| is_chosen(key));
            if !keys.is_empty() {
                self.link.require(cmd("UNLINK").arg(keys))?;
            }
        }
        Ok(())
    }

    pub(crate) fn info(&mut self, section: &str) -> Result<Info, Error> {
        Ok(Info::parse(&text(self.link.require(cmd("INFO").arg(section))?)))
    }

    /// The next page of keys that match. `cursor` starts as `Some("0")`, and is `None` after the last page.
    pub(crate) fn scan(
        &mut self,
        cursor: &mut Option<String>,
        pattern: &str,
    ) -> Result<Option<Words>, Error> {
        let Some(at) = cursor.take() else { return Ok(None) };
        let page =
            self.link.require(cmd("SCAN").arg(at).arg("MATCH").arg(pattern).arg("COUNT").arg(PAGE_KEYS))?;
        let [next, keys] = tuple(page);
        *cursor = Some(text(next)).filter(|next| next != "0");
        Ok(Some(words(keys)))
    }

    /// Reads the types, deadlines and sizes of keys, and the values of the small ones.
    pub(crate) fn look(&mut self, keys: &[Vec<u8>]) -> Result<Vec<Found>, Error> {
        let mut found: Vec<Found> = keys.iter().map(|_| Ok(Some(Entry::default()))).collect();
        let (expiry, base_ms) = if self.has_deadlines { ("PEXPIRETIME", 0) } else { ("PTTL", now_ms()) };
        let head = |key: &[u8], _: &Entry| vec![cmd("TYPE").arg(key).take(), cmd(expiry).arg(key).take()];
        let offset = self.offset;
        self.refine(keys, &mut found, head, |_, replies| with_head(replies, base_ms, offset))?;
        self.refine(keys, &mut found, ask_size, with_size)?;
        self.refine(keys, &mut found, ask_small_value, with_value)?;
        if self.has_field_ttls {
            let ask = |key: &[u8], entry: &Entry| {
                Vec::from_iter(entry.words.as_ref().and_then(|words| ask_field_ttls(key, entry.kind, words)))
            };
            // A hash with deadlines is read in parts, whatever its size.
            self.refine(keys, &mut found, ask, |entry, [reply, _]| {
                let has_deadlines = deadlines(reply?, offset).iter().any(Option::is_some);
                Ok(Some(Entry { words: entry.words.filter(|_| !has_deadlines), ..entry }))
            })?;
        }
        Ok(found)
    }

    /// Sends up to two commands for each entry in one pipeline, and updates the entries that had any.
    fn refine(
        &mut self,
        keys: &[Vec<u8>],
        found: &mut [Found],
        ask: impl Fn(&[u8], &Entry) -> Vec<Cmd>,
        update: impl Fn(Entry, [Reply; 2]) -> Found,
    ) -> Result<(), Error> {
        let mut commands = Vec::new();
        let mut asked = Vec::new();
        for (key, slot) in keys.iter().zip(found) {
            let Ok(Some(entry)) = slot else { continue };
            let own = ask(key, entry);
            if !own.is_empty() {
                asked.push((std::mem::take(entry), own.len(), slot));
                commands.extend(own);
            }
        }
        let mut replies = self.link.pipeline(&commands)?.into_iter();
        for (entry, length, slot) in asked {
            let mut own = replies.by_ref().take(length);
            *slot = update(entry, std::array::from_fn(|_| own.next().unwrap_or(Ok(Value::Nil))));
        }
        Ok(())
    }

    /// Reads a value in parts, with the deadlines of its fields if the server has such. Streams have a reader of their own.
    pub(crate) fn parts(
        &mut self,
        key: &[u8],
        entry: &Entry,
        mut take: impl FnMut(Words, Vec<Option<u64>>) -> Result<(), KeyError>,
    ) -> Result<(), KeyError> {
        let step = part_elements(entry);
        let scan = match entry.kind {
            Kind::String | Kind::Stream => {
                return take(words(self.link.call(cmd("GET").arg(key))?), Vec::new());
            }
            Kind::List => return self.list_parts(key, step, |words| take(words, Vec::new())),
            Kind::Hash => "HSCAN",
            Kind::Set => "SSCAN",
            Kind::SortedSet => "ZSCAN",
        };
        let mut cursor = "0".to_owned();
        loop {
            let [next, part] = tuple(self.link.call(cmd(scan).arg(key).arg(&cursor).arg("COUNT").arg(step))?);
            let part = words(part);
            let ask = ask_field_ttls(key, entry.kind, &part).filter(|_| self.has_field_ttls);
            let reply = ask.map(|ask| self.link.call(&ask)).transpose()?;
            take(part, reply.map(|reply| deadlines(reply, self.offset)).unwrap_or_default())?;
            cursor = text(next);
            if cursor == "0" {
                return Ok(());
            }
        }
    }

    /// Reads to the present end of the list, which may have grown.
    fn list_parts(
        &mut self,
        key: &[u8],
        step: u64,
        mut take: impl FnMut(Words) -> Result<(), KeyError>,
    ) -> Result<(), KeyError> {
        let mut start = 0;
        loop {
            let part = words(self.link.call(cmd("LRANGE").arg(key).arg(start).arg(start + step - 1))?);
            let is_last = (part.len() as u64) < step;
            take(part)?;
            if is_last {
                return Ok(());
            }
            start += step;
        }
    }

    /// Omits the fields of a hash that expire before `horizon_ms`.
    pub(crate) fn fingerprint(
        &mut self,
        (key, entry): (&[u8], &Entry),
        horizon_ms: u64,
        detail: Detail,
    ) -> Result<Fingerprint, KeyError> {
        let mut fingerprint = Fingerprint::default();
        match (&entry.words, entry.kind) {
            (Some(words), kind) => fingerprint.add_words(kind, words),
            (None, Kind::Stream) => {
                stream::fingerprint(&mut self.link, key, part_elements(entry), detail, &mut fingerprint)?
            }
            (None, kind) => self.parts(key, entry, |words, deadlines| {
                for (at, element) in words.chunks(kind.width()).enumerate() {
                    match deadlines.get(at).copied().flatten() {
                        None => fingerprint.add_words(kind, element),
                        Some(deadline_ms) if deadline_ms > horizon_ms => {
                            fingerprint.add((element, deadline_ms))
                        }
                        Some(_) => {}
                    }
                }
                Ok(())
            })?,
        }
        Ok(fingerprint.finish())
    }
}

pub(crate) fn now_ms() -> u64 {
    SystemClock.wall().0
}

/// The number of elements that make a part of this value.
pub(crate) fn part_elements(entry: &Entry) -> u64 {
    ((PART_BYTES as u64).saturating_mul(entry.length) / entry.bytes.max(1)).clamp(1, PART_ELEMENTS)
}

fn with_head([kind, expiry]: [Reply; 2], base_ms: u64, offset: ClockOffset) -> Found {
    let (name, expiry) = (text(kind?), expiry?);
    if name == "none" || expiry == Value::Int(-2) {
        return Ok(None);
    }
    let kind = Kind::parse(&name).ok_or_else(|| format!("Kvorum does not support the type {name:?}"))?;
    let deadline_ms = count(&expiry).map(|ms| offset.to_wall(Timestamp(base_ms + ms)).0.min(MAX_DEADLINE_MS));
    Ok(Some(Entry { kind, deadline_ms, ..Entry::default() }))
}

fn ask_size(key: &[u8], entry: &Entry) -> Vec<Cmd> {
    let length = match entry.kind {
        Kind::String => return vec![cmd("STRLEN").arg(key).take()],
        Kind::Hash => "HLEN",
        Kind::List => "LLEN",
        Kind::Set => "SCARD",
        Kind::SortedSet => "ZCARD",
        Kind::Stream => "XLEN",
    };
    vec![cmd(length).arg(key).take(), cmd("MEMORY").arg("USAGE").arg(key).take()]
}

fn with_size(entry: Entry, [length, usage]: [Reply; 2]) -> Found {
    let length = count(&length?).unwrap_or(0);
    let bytes = match entry.kind {
        Kind::String => length,
        // Hosted servers may disable MEMORY.
        _ => usage.ok().as_ref().and_then(count).unwrap_or(length * ELEMENT_BYTES),
    };
    Ok(Some(Entry { length, bytes, ..entry }))
}

fn ask_small_value(key: &[u8], entry: &Entry) -> Vec<Cmd> {
    vec![match entry.kind {
        _ if entry.bytes > SMALL_BYTES => return Vec::new(),
        Kind::Stream => return Vec::new(),
        Kind::String => cmd("GET").arg(key).take(),
        Kind::Hash => cmd("HGETALL").arg(key).take(),
        Kind::List => cmd("LRANGE").arg(key).arg(0).arg(-1).take(),
        Kind::Set => cmd("SMEMBERS").arg(key).take(),
        Kind::SortedSet => cmd("ZRANGE").arg(key).arg(0).arg(-1).arg("WITHSCORES").take(),
    }]
}

fn with_value(entry: Entry, [value, _]: [Reply; 2]) -> Found {
    let words = words(value?);
    if words.is_empty() {
        return Ok(None);
    }
    // MEMORY USAGE takes samples and counts compressed bytes, so the value may be large after all.
    let bytes = words.iter().map(|word| word.len() + 1).sum::<usize>();
    Ok(Some(Entry { bytes: bytes as u64, words: (bytes <= PART_BYTES).then_some(words), ..entry }))
}

fn ask_field_ttls(key: &[u8], kind: Kind, words: &[Vec<u8>]) -> Option<Cmd> {
    (kind == Kind::Hash && !words.is_empty()).then(|| {
        let fields: Vec<_> = words.iter().step_by(2).collect();
        cmd("HPEXPIRETIME").arg(key).arg("FIELDS").arg(fields.len()).arg(fields).take()
    })
}

/// Reads the reply of HPEXPIRETIME. A field that has just expired gets a deadline in the past.
fn deadlines(reply: Value, offset: ClockOffset) -> Vec<Option<u64>> {
    let deadline = |one: &Value| count(one).map(|ms| offset.to_wall(Timestamp(ms)).0);
    items(reply).iter().map(|one| if *one == Value::Int(-2) { Some(1) } else { deadline(one) }).collect()
}
