//! KEYS, SCAN and RANDOMKEY inside a script, where they see its writes. A connection runs them page by page instead.

use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::store::{KeyScan, View};
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Access, Database, Key, Kind, glob};

/// The memory of a key that a search opens, beside its bytes.
const OPENED_BYTES: usize = 256;

/// Keys with their types.
type Found = Vec<(Key, Kind)>;

/// The arguments of SCAN.
#[derive(Clone, Copy)]
pub(crate) struct ScanOptions<'a> {
    pub(crate) cursor: u64,
    pub(crate) pattern: &'a [u8],
    pub(crate) count: usize,
    /// `Some(None)` is an unknown type, which no key has.
    kind: Option<Option<Kind>>,
    /// WITHTYPE, an option of Upstash: the type of each key follows its name.
    with_type: bool,
}

impl<'a> ScanOptions<'a> {
    const ALL: ScanOptions<'static> =
        ScanOptions { cursor: 0, pattern: b"*", count: MAX_SCAN_ITEMS, kind: None, with_type: false };

    pub(crate) fn parse(request: &Request<'a>) -> Result<ScanOptions<'a>, Failure> {
        let cursor: Option<u64> = str::from_utf8(request.word(1)).ok().and_then(|text| text.parse().ok());
        let cursor = cursor.ok_or(Failure::of("ERR invalid cursor"))?;
        let (mut args, mut options) =
            (request.args(2), ScanOptions { cursor, count: 10, ..ScanOptions::ALL });
        while !args.is_empty() {
            if args.option("MATCH", 1) {
                options.pattern = args.word()?;
            } else if args.option("COUNT", 1) {
                let count = Some(args.integer()?).filter(|count| *count >= 1).ok_or(Failure::SYNTAX)?;
                options.count = usize::try_from(count).unwrap_or(usize::MAX).min(MAX_SCAN_ITEMS);
            } else if args.option("TYPE", 1) {
                options.kind = Some(Kind::named(args.word()?));
            } else if args.option("WITHTYPE", 0) {
                options.with_type = true;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(options)
    }

    pub(crate) fn wants(&self, kind: Kind) -> bool {
        self.kind.is_none_or(|wanted| wanted == Some(kind))
    }

    /// Writes the reply to SCAN.
    pub(crate) fn write_page(&self, found: &[(Key, Kind)], cursor: Option<u64>, output: &mut Output) {
        output.array(2);
        output.bulk(cursor.unwrap_or(0).to_string().as_bytes());
        self.write_keys(found, output);
    }

    fn write_keys(&self, found: &[(Key, Kind)], output: &mut Output) {
        output.array(if self.with_type { 2 * found.len() } else { found.len() });
        for (key, kind) in found {
            output.bulk(key.as_bytes());
            if self.with_type {
                output.bulk(kind.name().as_bytes());
            }
        }
    }
}

pub(super) fn keys(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let options = ScanOptions { pattern: request.word(1), ..ScanOptions::ALL };
    options.write_keys(&collect(request.database, options, usize::MAX, (view, leader))?, output);
    Ok(())
}

pub(super) fn scan(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let options = ScanOptions::parse(request)?;
    let (found, cursor) = page(request.database, options, view, leader)?;
    options.write_page(&found, cursor, output);
    Ok(())
}

/// Chooses among the first keys.
pub(super) fn random(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    const SAMPLE: usize = 128;
    let found =
        collect(request.database, ScanOptions { count: SAMPLE, ..ScanOptions::ALL }, 1, (view, leader))?;
    let luck = getrandom::u32().map_err(|_| Failure::INTERNAL)? as usize;
    output.bulk_or_null(found.get(luck % found.len().max(1)).map(|(key, _)| key.as_bytes()));
    Ok(())
}

/// Reads pages until `enough` keys are found, or the script has to stop.
fn collect(
    database: Database,
    mut options: ScanOptions<'_>,
    enough: usize,
    (view, leader): (&mut View<'_>, &Leader<'_>),
) -> Result<Found, Failure> {
    let mut all = Vec::new();
    while all.len() < enough && leader.watchdog.check().is_ok() {
        let (found, cursor) = page(database, options, view, leader)?;
        all.extend(found);
        let Some(cursor) = cursor else { break };
        options.cursor = cursor;
    }
    Ok(all)
}

/// The keys that the round has created come with the last page.
fn page(
    database: Database,
    options: ScanOptions<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
) -> Result<(Found, Option<u64>), Failure> {
    view.locate_all(database, glob::prefix(options.pattern))?;
    let scan =
        KeyScan::of_pattern(view.stored_database(database), options.cursor, options.count, options.pattern);
    let listing = (leader.list)(&scan);
    let mut candidates: Vec<_> =
        listing.items.into_iter().map(|(item, _)| item.key.in_database(database)).collect();
    if listing.cursor.is_none() {
        candidates.extend(view.created(database).cloned());
    }
    let mut found = Vec::new();
    for key in candidates {
        let name = key.as_bytes();
        view.spend((options.pattern.len() * name.len() / OPENED_BYTES) as u64)?;
        if view.rights().on_key(Access::Read, name).is_ok() && glob::matches(options.pattern, name) {
            view.spend((OPENED_BYTES + name.len()) as u64)?;
            let kind = view.peek(&key)?.map(|entry| entry.kind()).filter(|kind| options.wants(*kind));
            found.extend(kind.map(|kind| (key, kind)));
        }
    }
    Ok((found, listing.cursor))
}
