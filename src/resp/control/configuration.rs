//! CONFIG: settings under the names that tools of Redis know.

use super::connection::ok;
use super::info::reported_policy;
use crate::commands::{Failure, Output, Request, glob, integer};
use crate::model::{Database, Level, Notifications, Parameter, Policy, SettingsChange};
use crate::net::KEEP_ALIVE;
use crate::resp::session::{Session, Totals};
use crate::resp::wire::MAX_BULK_BYTES;
use crate::service::{Code, Kv};

const NO_SIZE: &str = "argument must be a memory value";

const NO_POLICY: &str = "argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction";

const NO_CLASS: &str = "Invalid event class character. Use 'Ag$lshzxeKEtdn'.";

/// All settings with their values.
async fn parameters(session: &Session) -> Result<Vec<(&'static str, String)>, Failure> {
    let (kv, address) = (session.shared.gate.kv()?, session.listener_address());
    let settings = kv.settings(&session.principal()).await?;
    let is_synced = kv.stats(&session.principal())?.log.durability == "always";
    let configured_idle = session.shared.idle_timeout.unwrap_or_default().as_millis().div_ceil(1_000) as i64;
    let own = |value: &str| value.to_owned();
    Ok(vec![
        ("appendfsync", own(if is_synced { "always" } else { "everysec" })),
        ("appendonly", own("yes")),
        ("bind", address.ip().to_string()),
        ("busy-reply-threshold", kv.script_millis().to_string()),
        ("cluster-enabled", own(if session.is_cluster_mode() { "yes" } else { "no" })),
        ("databases", if kv.level_in_force() < Level::TYPES { 1 } else { Database::COUNT }.to_string()),
        ("maxclients", session.shared.max_connections.to_string()),
        ("maxmemory", settings.max_bytes.to_string()),
        ("maxmemory-policy", own(reported_policy(kv))),
        ("latency-monitor-threshold", own("0")),
        ("lua-time-limit", kv.script_millis().to_string()),
        ("notify-keyspace-events", kv.notifications().to_string()),
        ("port", address.port().to_string()),
        ("proto-max-bulk-len", settings.max_value_bytes.min(MAX_BULK_BYTES as u64).to_string()),
        ("redeliver-pops", own(if kv.redelivers() { "yes" } else { "no" })),
        ("requirepass", String::new()),
        ("save", String::new()),
        ("slowlog-log-slower-than", kv.slow_micros().to_string()),
        ("slowlog-max-len", kv.slow_entries().to_string()),
        ("tcp-keepalive", KEEP_ALIVE.as_secs().to_string()),
        ("timeout", kv.parameter(Parameter::IdleSeconds).unwrap_or(configured_idle).to_string()),
    ])
}

pub(super) async fn get(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let patterns: Vec<Vec<u8>> = request.words(2).map(<[u8]>::to_ascii_lowercase).collect();
    let is_wanted = |name: &str| patterns.iter().any(|pattern| glob::matches(pattern, name.as_bytes()));
    let mut found = parameters(session).await?;
    found.retain(|(name, _)| is_wanted(name));
    output.map(found.len());
    for (name, value) in found {
        output.bulk(name.as_bytes());
        output.bulk(value.as_bytes());
    }
    Ok(())
}

pub(super) async fn set(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if !request.len().is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    let (mut change, mut notifications) = (SettingsChange::default(), None);
    let (mut redelivery, mut numbers) = (None, Vec::new());
    let mut policy = None;
    let kv = session.shared.gate.kv()?;
    let (present, mut seen) = (parameters(session).await?, Vec::new());
    for at in (2..request.len()).step_by(2) {
        let name = String::from_utf8_lossy(request.word(at)).to_lowercase();
        if seen.contains(&name) {
            return Err(refused(&name, "duplicate parameter"));
        }
        seen.push(name.clone());
        let value = String::from_utf8_lossy(request.word(at + 1)).into_owned();
        match name.as_str() {
            "maxmemory" => change.max_bytes = Some(bytes(&value).ok_or_else(|| refused(&name, NO_SIZE))?),
            "maxmemory-policy" => {
                let known =
                    Policy::ALL.into_iter().find(|known| value.eq_ignore_ascii_case(known.redis_name()));
                policy = Some(known.ok_or_else(|| refused(&name, NO_POLICY))?);
            }
            "notify-keyspace-events" => {
                notifications =
                    Some(Notifications::parse(value.as_bytes()).ok_or_else(|| refused(&name, NO_CLASS))?);
            }
            "redeliver-pops" => {
                redelivery = Some(Kv::parse_switch(value.as_bytes()).map_err(|why| refused(&name, why))?);
            }
            "proto-max-bulk-len" => {
                let bytes = bytes(&value).ok_or_else(|| refused(&name, NO_SIZE))?;
                change.max_value_bytes = Some(bytes);
            }
            _ => {
                let current =
                    present.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str());
                numbers.extend(parameter_change(kv, &name, &value, current)?);
            }
        }
    }
    if change != SettingsChange::default() || policy.is_some() {
        kv.configure_with(&session.caller(), change, policy).await?;
    }
    if let Some(setting) = notifications.filter(|setting| *setting != kv.notifications()) {
        Box::pin(kv.set_notifications(&session.caller(), setting)).await?;
    }
    if let Some(is_on) = redelivery {
        Box::pin(kv.set_redelivery(&session.caller(), is_on)).await?;
    }
    for (parameter, value) in numbers {
        Box::pin(kv.set_parameter(&session.caller(), parameter, value)).await?;
    }
    ok(output)
}

/// The change that gives a further setting this value; `None` if there is nothing to change.
fn parameter_change(
    kv: &Kv,
    name: &str,
    value: &str,
    current: Option<&str>,
) -> Result<Option<(Parameter, Option<i64>)>, Failure> {
    let is_possible = kv.level_in_force() >= Level::TAGS;
    match Parameter::named(name.as_bytes()) {
        Some(parameter) if is_possible => Ok(Some((parameter, number(parameter, name, value)?))),
        // A setting can always be set to its present value.
        _ if current == Some(value) => Ok(None),
        Some(_) => Err(Failure::with_code(Code::Conflict, format!("ERR {}", Level::TAGS.requirement(name)))),
        None if current.is_some() => Err(refused(name, "can't set immutable config")),
        None => {
            Err(Failure::new(format!("ERR Unknown option or number of arguments for CONFIG SET - '{name}'")))
        }
    }
}

/// The value of a parameter. The word `default` removes it.
fn number(parameter: Parameter, name: &str, value: &str) -> Result<Option<i64>, Failure> {
    if value.eq_ignore_ascii_case("default") {
        return Ok(None);
    }
    let range = parameter.range();
    match integer(value.as_bytes()) {
        Some(number) if range.contains(&number) => Ok(Some(number)),
        Some(_) => Err(refused(
            name,
            &format!("argument must be between {} and {} inclusive", range.start(), range.end()),
        )),
        None => Err(refused(name, "argument couldn't be parsed into an integer")),
    }
}

fn refused(name: &str, why: &str) -> Failure {
    Failure::new(format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {why}"))
}

/// A size as redis.conf has it: `100`, `1k`, `1kb`, `5mb`, `2gb`.
fn bytes(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let digits = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let unit = match text.get(digits.len()..)? {
        "" | "b" => 1,
        "k" => 1_000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(unit)
}

pub(super) fn reset(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    session.shared.figures.reset(Totals::of(kv, &kv.stats(&session.principal())?));
    kv.reset_peak_bytes();
    ok(output)
}

pub(super) fn rewrite() -> Result<(), Failure> {
    Err(Failure::of("ERR The server is running without a config file"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_in_redis_conf() {
        let cases = [("100", Some(100)), ("1k", Some(1_000)), ("1KB", Some(1_024)), ("2gb", Some(2 << 30))];
        for (text, wanted) in cases.into_iter().chain([("", None), ("x", None), ("1tb", None), ("-1", None)])
        {
            assert_eq!(bytes(text), wanted, "{text}");
        }
    }
}
