//! HSCAN, SSCAN and ZSCAN.

use super::listing::{Pair, score, sort_intset};
use crate::engine::commands::data::object::is_intset;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::store::View;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Kind, glob};

/// This many steps of a pattern count as one byte of work.
const STEPS_PER_BYTE: u64 = 4;

struct Options<'a> {
    /// `None` matches every name.
    pattern: Option<&'a [u8]>,
    count: usize,
    /// NOVALUES or NOSCORES.
    only_names: bool,
}

impl<'a> Options<'a> {
    const DEFAULT: Options<'a> = Options { pattern: None, count: 10, only_names: false };

    fn parse(kind: Kind, request: &Request<'a>) -> Result<Options<'a>, Failure> {
        let (mut args, mut options) = (request.args(3), Options::DEFAULT);
        while !args.is_empty() {
            if args.option("MATCH", 1) {
                options.pattern = Some(args.word()?).filter(|pattern| pattern != b"*");
            } else if args.option("COUNT", 1) {
                let count = usize::try_from(args.integer()?).ok().filter(|count| *count > 0);
                options.count = count.ok_or(Failure::SYNTAX)?.min(MAX_SCAN_ITEMS);
            } else if args.flag("NOVALUES") {
                if kind != Kind::Hash {
                    return Err(Failure::of("ERR NOVALUES option can only be used in HSCAN"));
                }
                options.only_names = true;
            } else if args.flag("NOSCORES") {
                if kind != Kind::SortedSet {
                    return Err(Failure::of("ERR NOSCORES option can only be used in ZSCAN"));
                }
                options.only_names = true;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(options)
    }
}

pub(crate) fn scan(
    kind: Kind,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let cursor = parse_cursor(request.word(2)).ok_or(Failure::of("ERR invalid cursor"))?;
    let collection = view.collection(&request.key(1)?, kind)?.clone();
    // Redis does not check the options for an absent key.
    let options = if collection.is_empty() { Options::DEFAULT } else { Options::parse(kind, request)? };
    let (mut page, next): (Vec<_>, _) = if kind == Kind::Set && is_intset(&collection) {
        let mut members: Vec<_> = collection.iter().collect();
        sort_intset(&mut members);
        (members, 0)
    } else {
        let (page, next) = collection.scan(cursor, options.count);
        (page.collect(), next)
    };
    if let Some(pattern) = options.pattern {
        view.spend(matching_work(pattern, &page))?;
        page.retain(|(name, _)| glob::matches(pattern, name));
    }
    output.array(2);
    output.bulk(next.to_string().as_bytes());
    output.array(if kind == Kind::Set || options.only_names { page.len() } else { 2 * page.len() });
    for (name, value) in page {
        output.bulk(name);
        match kind {
            _ if options.only_names => {}
            Kind::Hash => output.bulk(value),
            Kind::SortedSet => output.double_as_bulk(score(value)),
            _ => {}
        }
    }
    Ok(())
}

/// Clients with signed integers send a large cursor as a negative number.
fn parse_cursor(word: &[u8]) -> Option<u64> {
    match str::from_utf8(word).ok()? {
        "" => Some(0),
        text => text.parse().ok().or_else(|| text.parse().ok().map(i64::cast_unsigned)),
    }
}

/// After a star, the pattern may start again at each byte of a name.
fn matching_work(pattern: &[u8], page: &[Pair<'_>]) -> u64 {
    let has_star = pattern.contains(&b'*');
    let starts: u64 = page.iter().map(|(name, _)| if has_star { name.len() as u64 + 1 } else { 1 }).sum();
    starts.saturating_mul(pattern.len() as u64) / STEPS_PER_BYTE
}
