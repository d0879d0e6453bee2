//! Commands on all keys, and on how a key is stored.

use std::pin::pin;

use tokio::time::Instant;

use super::glob;
use crate::model::limits::{MAX_READ_BYTES, MAX_SCAN_ITEMS};
use crate::model::{Found, Item, Page, Query};
use crate::resp::data::{Failure, Words};
use crate::resp::session::Session;
use crate::resp::wire::{Output, Request};
use crate::service::{Error, entry_bytes, integer};

/// Longest string that Redis encodes as `embstr`.
const EMBEDDED_BYTES: usize = 44;

/// Keys among which RANDOMKEY chooses.
const SAMPLE: usize = 16;

/// Comparisons of bytes, at worst, after which a search lets other connections run.
const STEPS_A_TURN: usize = 1 << 16;

async fn page(session: &Session, cursor: u64, limit: usize, prefix: &[u8]) -> Result<Page, Failure> {
    let query = Query::Scan { cursor, limit, prefix: prefix.to_vec().into(), values: false };
    let kv = session.shared.gate.kv()?;
    match kv.ask(&session.principal(), "scan", &query, session.consistency, false).await?.answer {
        crate::model::Answer::Page(page) => Ok(page),
        _ => Err(Error::Internal.into()),
    }
}

/// The items whose keys match. Other connections run in between.
async fn matching(pattern: &[u8], items: Vec<Item>) -> Vec<Item> {
    let mut found = Vec::new();
    let mut steps = 0;
    for item in items {
        steps += pattern.len() * item.key.as_bytes().len();
        if glob::matches(pattern, item.key.as_bytes()) {
            found.push(item);
        }
        if steps >= STEPS_A_TURN {
            steps = 0;
            tokio::task::yield_now().await;
        }
    }
    found
}

/// Calls `visit` with every key that matches.
pub(super) async fn visit(
    session: &Session,
    pattern: &[u8],
    visit: &mut (dyn FnMut(Item) + Send),
) -> Result<(), Failure> {
    let mut cursor = Some(0);
    while let Some(at) = cursor {
        let page = page(session, at, MAX_SCAN_ITEMS, glob::prefix(pattern)).await?;
        matching(pattern, page.items).await.into_iter().for_each(&mut *visit);
        cursor = page.cursor;
    }
    Ok(())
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
        let page = page(session, at, MAX_SCAN_ITEMS, glob::prefix(pattern)).await?;
        let mut piece = Output::new(output.protocol);
        for item in matching(pattern, page.items).await {
            if count < maximum && is_wanted(item.key.as_bytes()) {
                piece.bulk(item.key.as_bytes());
                count += 1;
            }
        }
        found.append_piece(&piece);
        let bytes = found.len() as u64;
        if bytes > MAX_READ_BYTES && bytes > kv.stats(&session.principal())?.store.bytes / 4 {
            return Err(Failure::of("ERR too many keys for one reply: use SCAN"));
        }
        kv.reserve_reply(output.len() + found.len()).await?;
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
    let cursor: Option<u64> = str::from_utf8(request.word(1)).ok().and_then(|text| text.parse().ok());
    let cursor = cursor.ok_or(Failure::of("ERR invalid cursor"))?;
    let (mut pattern, mut count, mut has_type) = (&b"*"[..], 10, true);
    for at in (2..request.len()).step_by(2) {
        if at + 1 == request.len() {
            return Err(Failure::SYNTAX);
        } else if request.is(at, "MATCH") {
            pattern = request.word(at + 1);
        } else if request.is(at, "COUNT") {
            count = request.integer(at + 1)?;
            if count < 1 {
                return Err(Failure::SYNTAX);
            }
        } else if request.is(at, "TYPE") {
            has_type = request.is(at + 1, "STRING");
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    let count = usize::try_from(count).unwrap_or(usize::MAX).min(MAX_SCAN_ITEMS);
    let page = page(session, cursor, count, glob::prefix(pattern)).await?;
    let found = if has_type { matching(pattern, page.items).await } else { Vec::new() };
    output.array(2);
    output.bulk(page.cursor.unwrap_or(0).to_string().as_bytes());
    output.array(found.len());
    found.iter().for_each(|item| output.bulk(item.key.as_bytes()));
    Ok(())
}

/// Chooses among the keys after a random slot. New keys take the lowest free slot, so there are few gaps.
pub(super) async fn random(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let keys = session.shared.gate.kv()?.stats(&session.principal())?.store.keys;
    let luck = getrandom::u64().map_err(|_| Failure::from(Error::Internal))?;
    let mut cursor = Some(luck.checked_rem(keys).unwrap_or(0));
    let mut is_second_round = cursor == Some(0);
    while let Some(at) = cursor {
        let page = page(session, at, SAMPLE, b"").await?;
        if let Some(item) = page.items.get((luck >> 32) as usize % page.items.len().max(1)) {
            output.bulk(item.key.as_bytes());
            return Ok(());
        }
        cursor = page.cursor.or((!is_second_round).then_some(0));
        is_second_round |= page.cursor.is_none();
    }
    output.null();
    Ok(())
}

pub(super) async fn size(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let principal = session.principal();
    let barrier = pin!(kv.settle(&principal, session.consistency));
    kv.read_with_quorum(Instant::now(), session.consistency, barrier).await?;
    output.integer(kv.stats(&session.principal())?.store.keys as i64);
    Ok(())
}

/// The value that a command is about. A look at how it is stored is no use of the key.
async fn found(session: &Session, request: &Request<'_>) -> Result<Option<Found>, Failure> {
    let (kv, query) = (session.shared.gate.kv()?, Query::Get(request.key(2)?));
    match kv.ask(&session.principal(), "object", &query, session.consistency, false).await?.answer {
        crate::model::Answer::Value(found) => Ok(found),
        _ => Err(Error::Internal.into()),
    }
}

/// The encoding that Redis would choose for the value, because clients rely on it. Kvorum has only one.
pub(super) async fn encoding(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    match found(session, request).await? {
        None => output.null(),
        Some(found) if integer(&found.value).is_some() => output.bulk(b"int"),
        Some(found) if found.value.len() <= EMBEDDED_BYTES => output.bulk(b"embstr"),
        Some(_) => output.bulk(b"raw"),
    }
    Ok(())
}

async fn number_if_there(
    session: &Session,
    request: &Request<'_>,
    number: i64,
    output: &mut Output,
) -> Result<(), Failure> {
    match found(session, request).await? {
        None => output.null(),
        Some(_) => output.integer(number),
    }
    Ok(())
}

pub(super) async fn idle_time(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    number_if_there(session, request, 0, output).await
}

pub(super) async fn reference_count(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    number_if_there(session, request, 1, output).await
}

/// How often this node read the key in the last second. `redis-cli --hotkeys` finds the hot keys by it.
pub(super) async fn frequency(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    match found(session, request).await? {
        None => output.null(),
        Some(found) => output.integer(session.shared.gate.kv()?.uses(&found) as i64),
    }
    Ok(())
}

pub(super) async fn memory_usage(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let is_plain = request.len() == 3 || request.len() == 5 && request.is(3, "SAMPLES");
    if !is_plain {
        return Err(Failure::SYNTAX);
    }
    if request.len() == 5 && request.integer(4)? < 0 {
        return Err(Failure::SYNTAX);
    }
    match found(session, request).await? {
        None => output.null(),
        Some(found) => output.integer(entry_bytes(request.word(2).len(), found.value.len()) as i64),
    }
    Ok(())
}
