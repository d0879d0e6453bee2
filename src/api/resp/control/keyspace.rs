//! Commands that search the keys of the selected database, and OBJECT FREQ.

use std::pin::pin;

use tokio::time::Instant;

use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, Request, ScanOptions};
use crate::model::limits::{MAX_READ_BYTES, MAX_SCAN_ITEMS};
use crate::model::{Item, Key, Kind, Listing, Reason, glob};
use crate::service::{Describe, Error, KeyScan, Removal, protect};

/// Keys among which RANDOMKEY chooses.
const SAMPLE: usize = 16;

/// Comparisons of bytes, at worst, after which a search lets other connections run.
pub(super) const STEPS_A_TURN: usize = 1 << 16;

async fn page(session: &Session, cursor: u64, limit: usize, pattern: &[u8]) -> Result<Listing, Error> {
    let scan = KeyScan::of_pattern(session.database, cursor, limit, pattern);
    let kv = session.shared.gate.kv()?;
    let mut caller = session.caller();
    // An undo covers one shard, also while another is down.
    caller.is_own_shard_only |= session.is_undo();
    let list = pin!(kv.keys.scan(&caller, &scan, session.consistency));
    Ok(kv.failover.read_with_quorum(Instant::now(), session.consistency, list).await?.0)
}

/// The keys that match, with their types. Other connections run in between.
async fn matching(pattern: &[u8], items: Vec<(Item, Kind)>) -> Vec<(Key, Kind)> {
    let mut found = Vec::new();
    let mut steps = 0;
    for (item, kind) in items {
        steps += pattern.len() * item.key.as_bytes().len();
        if glob::matches(pattern, item.key.as_bytes()) {
            found.push((item.key, kind));
        }
        if steps >= STEPS_A_TURN {
            steps = 0;
            tokio::task::yield_now().await;
        }
    }
    found
}

/// Counts the wanted keys.
pub(super) async fn count(session: &Session, is_wanted: impl Fn(&[u8]) -> bool) -> Result<usize, Failure> {
    let (mut count, mut cursor) = (0, Some(0));
    while let Some(at) = cursor {
        (count, cursor) = match page(session, at, MAX_SCAN_ITEMS, b"").await {
            // Hash slots have moved since the first page.
            Err(Error::Conflict(_)) if at != 0 => (0, Some(0)),
            Err(error) => return Err(error.into()),
            Ok(page) => (
                count + page.items.iter().filter(|(item, _)| is_wanted(item.key.as_bytes())).count(),
                page.cursor,
            ),
        };
        tokio::task::coop::consume_budget().await;
    }
    Ok(count)
}

pub(super) async fn keys(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    list(session, request.word(1), |_| true, usize::MAX, output).await
}

/// Replies with up to `maximum` wanted keys that match. The reply counts in the memory budget while it grows.
pub(super) async fn list(
    session: &Session,
    pattern: &[u8],
    is_wanted: impl Fn(&[u8]) -> bool,
    maximum: usize,
    output: &mut Output,
) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let mut found = Output::new(output.protocol);
    let mut count = 0;
    let mut cursor = Some(0);
    while let Some(at) = cursor {
        let page = match page(session, at, MAX_SCAN_ITEMS, pattern).await {
            // Hash slots have moved since the first page.
            Err(Error::Conflict(_)) if at != 0 => {
                (found, count, cursor) = (Output::new(output.protocol), 0, Some(0));
                continue;
            }
            page => page?,
        };
        let mut piece = Output::new(output.protocol);
        for (key, _) in matching(pattern, page.items).await {
            if count < maximum && is_wanted(key.as_bytes()) {
                piece.bulk(key.as_bytes());
                count += 1;
            }
        }
        found.append_piece(&piece);
        let bytes = found.len() as u64;
        if bytes > MAX_READ_BYTES && bytes > kv.stats(&session.principal())?.store.bytes / 4 {
            return Err(Failure::of("ERR too many keys for one reply: use SCAN"));
        }
        kv.keys.reserve_reply(&session.requester, output.len() + found.len()).await?;
        cursor = page.cursor;
    }
    output.array(count);
    output.append(found);
    Ok(())
}

pub(super) async fn scan(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let options @ ScanOptions { cursor, pattern, count, .. } = ScanOptions::parse(request)?;
    let mut page = match page(session, cursor, count, pattern).await {
        // SCAN may return a key twice, but must not miss one.
        Err(Error::Conflict(_)) if cursor != 0 => page(session, 0, count, pattern).await?,
        page => page?,
    };
    page.items.retain(|(_, found)| options.wants(*found));
    options.write_page(&matching(pattern, page.items).await, page.cursor, output);
    Ok(())
}

/// Chooses among the keys after a random slot. New keys take the lowest free slot, so there are few gaps.
pub(super) async fn random(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let luck = getrandom::u64().map_err(|_| Failure::from(Error::Internal))?;
    let mut cursor =
        Some(session.shared.gate.kv()?.keys.random_cursor(&session.caller(), session.database, luck)?);
    let mut is_second_round = cursor == Some(0);
    while let Some(at) = cursor {
        let page = page(session, at, SAMPLE, b"*").await?;
        if let Some((item, _)) = page.items.get((luck >> 32) as usize % page.items.len().max(1)) {
            output.bulk(item.key.as_bytes());
            return Ok(());
        }
        cursor = page.cursor.or((!is_second_round).then_some(0));
        is_second_round |= page.cursor.is_none();
    }
    output.null();
    Ok(())
}

/// How often the serving node read the key in the last second. `redis-cli --hotkeys` finds the hot keys by it.
pub(super) async fn frequency(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let Ok(key) = request.key(2) else {
        output.null();
        return Ok(());
    };
    let kv = session.shared.gate.kv()?;
    match kv.keys.uses(&session.caller(), key, session.consistency).await? {
        Some(uses) => output.integer(uses as i64),
        None => output.null(),
    }
    Ok(())
}

/// WHY: the fields of `gone` in the HTTP API.
pub(super) async fn why(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let caller = session.caller();
    let key = request.key(1)?;
    let found = kv.keys.ttl(&caller, Describe { key: key.clone(), consistency: session.consistency }).await;
    let (reason, removal) = match found {
        Ok(_) => ("present", None),
        Err(Error::NotFound(removal)) => {
            (removal.as_ref().map_or("unknown", |removal| removal.gone.reason.name()), removal)
        }
        Err(error) => return Err(error.into()),
    };
    let mut numbers = Vec::new();
    let mut texts = Vec::new();
    if let Some(Removal { gone, ago_ms }) = removal.as_deref() {
        numbers.extend([("at", gone.at.0), ("ago_ms", *ago_ms), ("index", gone.index)]);
        texts.extend(gone.by.as_ref().map(|by| ("by", by.to_string())));
        texts.extend(gone.class.map(|class| ("class", class.name().to_owned())));
        if gone.reason == Reason::Evicted {
            texts.extend(protect(key.database(), key.as_bytes()).map(|command| ("protect", command)));
        }
    }
    output.map(1 + numbers.len() + texts.len());
    output.bulk(b"reason");
    output.bulk(reason.as_bytes());
    for (name, number) in numbers {
        output.bulk(name.as_bytes());
        output.integer(number as i64);
    }
    for (name, text) in texts {
        output.bulk(name.as_bytes());
        output.bulk(text.as_bytes());
    }
    Ok(())
}
