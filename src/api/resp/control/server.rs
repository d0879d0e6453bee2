//! TIME, SLOWLOG, LATENCY and MEMORY.

use std::collections::BTreeSet;

use super::connection::ok;
use crate::api::resp::session::{REDACTED, Session};
use crate::engine::commands::{Failure, Output, Request, all};
use crate::platform::clock::{Clock, SystemClock};

/// Entries that SLOWLOG GET returns by default.
const SLOW_REQUESTS: i64 = 10;

pub(super) fn time(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let now = session.shared.gate.kv().map_or_else(|_| SystemClock.wall(), |kv| kv.wall_time());
    crate::engine::commands::write_time(now, output);
    Ok(())
}

pub(super) async fn kill_script(session: &Session, output: &mut Output) -> Result<(), Failure> {
    if !session.shared.gate.kv()?.keys.kill_script(&session.caller()).await? {
        return Err(Failure::of("NOTBUSY No scripts in execution right now."));
    }
    output.simple("OK");
    Ok(())
}

pub(super) fn slow_log(session: &Session, request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let count = match request.len() {
        2 => Some(SLOW_REQUESTS),
        3 => request.integer(2).ok().filter(|count| *count >= -1),
        _ => return Err(Failure::usage(request)),
    };
    let count = count.ok_or(Failure::of("ERR count should be greater than or equal to -1"))?;
    let kv = session.shared.gate.kv()?;
    let max_entries = kv.settings.slow_entries();
    let shows_arguments = kv.access.reads_all_keys(&session.principal());
    let entries = session.shared.slow_log.newest(usize::try_from(count).unwrap_or(usize::MAX), max_entries);
    output.array(entries.len());
    for entry in entries {
        output.array(6);
        output.integer(entry.id as i64);
        output.integer((entry.at.0 / 1_000) as i64);
        output.integer(entry.duration.as_micros() as i64);
        output.array(entry.words.len());
        for (at, word) in entry.words.iter().enumerate() {
            output.bulk(if at == 0 || shows_arguments { word } else { REDACTED });
        }
        output.bulk(entry.address.as_bytes());
        output.bulk(entry.name.as_bytes());
    }
    Ok(())
}

pub(super) fn slow_log_length(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.count(session.shared.slow_log.trim(session.shared.gate.kv()?.settings.slow_entries()));
    Ok(())
}

pub(super) fn slow_log_reset(session: &Session, output: &mut Output) -> Result<(), Failure> {
    session.shared.slow_log.trim(0);
    ok(output)
}

pub(super) fn latency_doctor(output: &mut Output) -> Result<(), Failure> {
    output.text("Use SLOWLOG GET for slow requests and LATENCY HISTOGRAM for per-command latency.");
    Ok(())
}

pub(super) fn empty_list(output: &mut Output) -> Result<(), Failure> {
    output.array(0);
    Ok(())
}

pub(super) fn latency_reset(output: &mut Output) -> Result<(), Failure> {
    output.integer(0);
    Ok(())
}

/// How long the commands took, since the start or CONFIG RESETSTAT. Buckets are cumulative, as in Redis.
pub(super) fn latency_histogram(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let names: BTreeSet<_> = request.words(2).map(<[u8]>::to_ascii_lowercase).collect();
    let wanted = all().iter().filter(|spec| {
        let family = spec.name.split_once('|').map_or(spec.name, |(family, _)| family);
        names.is_empty() || names.contains(spec.name.as_bytes()) || names.contains(family.as_bytes())
    });
    let figures = &session.shared.figures;
    let called: Vec<_> = wanted.filter_map(|spec| Some((spec, figures.durations(spec)?))).collect();
    output.map(called.len());
    for (spec, durations) in called {
        output.bulk(spec.name.as_bytes());
        output.map(2);
        output.bulk(b"calls");
        output.integer(durations.count() as i64);
        output.bulk(b"histogram_usec");
        // Longer durations than the last bound have a bucket of their own.
        let bounds = durations.bounds.iter().copied().chain([i64::MAX as u64]);
        let buckets: Vec<_> = bounds.zip(&durations.counts).filter(|(_, count)| **count > 0).collect();
        output.map(buckets.len());
        let mut sum = 0_u64;
        for (bound, count) in buckets {
            sum += count;
            output.integer(bound as i64);
            output.integer(sum as i64);
        }
    }
    Ok(())
}

pub(super) fn memory_doctor(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let store = session.shared.gate.kv()?.stats(&session.principal())?.store;
    let text = match store.max_bytes {
        0 => "The store has no memory limit.".to_owned(),
        limit => format!("The store uses {} of {limit} bytes.", store.bytes),
    };
    output.text(&text);
    Ok(())
}

pub(super) fn memory_stats(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let store = session.shared.gate.kv()?.stats(&session.principal())?.store;
    let usage = (session.shared.usage)();
    let figures = [
        ("peak.allocated", usage.peak_bytes),
        ("total.allocated", usage.resident_bytes),
        ("keys.count", store.keys),
        ("keys.bytes-per-key", store.bytes.checked_div(store.keys).unwrap_or(0)),
        ("dataset.bytes", store.bytes),
    ];
    output.map(figures.len());
    for (name, value) in figures {
        output.bulk(name.as_bytes());
        output.integer(value as i64);
    }
    Ok(())
}
