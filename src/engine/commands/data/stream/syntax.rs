//! Reads ids and intervals, and words the errors that several commands share.

use std::ops::RangeInclusive;

use crate::engine::commands::protocol::{Failure, Request};
use crate::model::StreamId;

const INVALID_ID: Failure = Failure::of("ERR Invalid stream ID specified as stream command argument");

/// An id, whose sequence number is 0 unless it has one.
pub(super) fn id(word: &[u8]) -> Result<StreamId, Failure> {
    StreamId::parse(word, 0).ok_or(INVALID_ID)
}

/// The ids in all words from a position on.
pub(super) fn ids(request: &Request<'_>, from: usize) -> Result<Vec<StreamId>, Failure> {
    request.words(from).map(id).collect()
}

/// An id, or `-` or `+` for the lowest and the greatest one.
pub(super) fn bound(word: &[u8], default_sequence: u64) -> Result<StreamId, Failure> {
    match word {
        b"-" => Ok(StreamId::MIN),
        b"+" => Ok(StreamId::MAX),
        _ => StreamId::parse(word, default_sequence).ok_or(INVALID_ID),
    }
}

/// The first id of an interval. `(` excludes the id that follows it.
pub(super) fn start(word: &[u8]) -> Result<StreamId, Failure> {
    match word.strip_prefix(b"(") {
        Some(excluded) => id(excluded)?.next().ok_or(Failure::of("ERR invalid start ID for the interval")),
        None => bound(word, 0),
    }
}

pub(super) fn interval(first: &[u8], last: &[u8]) -> Result<RangeInclusive<StreamId>, Failure> {
    let start = start(first)?;
    let end = match last.strip_prefix(b"(") {
        Some(excluded) => {
            let excluded = StreamId::parse(excluded, u64::MAX).ok_or(INVALID_ID)?;
            excluded.previous().ok_or(Failure::of("ERR invalid end ID for the interval"))?
        }
        None => bound(last, u64::MAX)?,
    };
    Ok(start..=end)
}

/// The error for an absent key or group. `context` ends the text.
pub(super) fn no_key_or_group(key: &[u8], group: &[u8], context: &str) -> Failure {
    let [key, group] = [key, group].map(String::from_utf8_lossy);
    Failure::new(format!("NOGROUP No such key '{key}' or consumer group '{group}'{context}"))
}

/// The error of a subcommand whose stream lacks the group.
pub(super) fn no_group(request: &Request<'_>) -> Failure {
    let [key, group] = [2, 3].map(|at| String::from_utf8_lossy(request.word(at)));
    Failure::new(format!("NOGROUP No such consumer group '{group}' for key name '{key}'"))
}
