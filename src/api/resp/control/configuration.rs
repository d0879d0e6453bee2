//! CONFIG: settings under the names that tools of Redis know.

use std::collections::BTreeMap;

use super::connection::ok;
use super::info::reported_policy;
use crate::api::resp::session::{Session, Totals};
use crate::engine::commands::{Failure, Output, Request, parse_setting};
use crate::model::{Database, Parameter, Setting, SettingValue, Storage, glob};
use crate::platform::boxed::boxed;
use crate::platform::net::KEEP_ALIVE;
use crate::platform::text::shell_quoted;
use crate::service::Kv;

/// All settings with their values.
async fn parameters(session: &Session) -> Result<BTreeMap<String, String>, Failure> {
    let (kv, address) = (session.shared.gate.kv()?, session.listener_address());
    let values = kv.settings.values(&session.principal()).await?;
    let is_synced = kv.stats(&session.principal())?.log.durability == "always";
    let own = |value: &str| value.to_owned();
    let mut all = vec![
        ("appendfsync", own(if is_synced { "always" } else { "everysec" })),
        ("appendonly", own("yes")),
        ("bind", address.ip().to_string()),
        ("cluster-enabled", own(if session.is_cluster_mode() { "yes" } else { "no" })),
        ("databases", Database::COUNT.to_string()),
        ("maxclients", session.shared.max_connections.to_string()),
        ("latency-monitor-threshold", own("0")),
        ("port", address.port().to_string()),
        ("requirepass", String::new()),
        ("save", String::new()),
        ("tcp-keepalive", KEEP_ALIVE.as_secs().to_string()),
    ];
    for (setting, value) in values {
        let text = shown(session, kv, setting, &value);
        all.extend(setting.redis_names.iter().map(|name| (*name, text.clone())));
    }
    let mut all: BTreeMap<_, _> = all.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    all.extend(kv.redis.iter().flat_map(|redis| redis.directives()));
    Ok(all)
}

/// The value that is in force for the clients of this listener.
fn shown(session: &Session, kv: &Kv, setting: &Setting, value: &SettingValue) -> String {
    match (setting.storage, value) {
        (Storage::Policy, _) => reported_policy(kv, session.database).to_owned(),
        (Storage::Parameter(Parameter::IdleSeconds), SettingValue::Unset) => {
            session.shared.idle_timeout.unwrap_or_default().as_millis().div_ceil(1_000).to_string()
        }
        _ => value.to_string(),
    }
}

pub(super) async fn get(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let patterns: Vec<Vec<u8>> = request.words(2).map(<[u8]>::to_ascii_lowercase).collect();
    let is_wanted = |name: &str| patterns.iter().any(|pattern| glob::matches(pattern, name.as_bytes()));
    let mut found = parameters(session).await?;
    found.retain(|name, _| is_wanted(name));
    output.map(found.len());
    for (name, value) in found {
        output.bulk(name.as_bytes());
        output.bulk(value.as_bytes());
    }
    Ok(())
}

pub(super) async fn set(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if !request.len().is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    let kv = session.shared.gate.kv()?;
    let present = parameters(session).await?;
    let mut seen = Vec::new();
    let mut assignments = Vec::new();
    let mut directives = BTreeMap::new();
    for at in (2..request.len()).step_by(2) {
        let name = String::from_utf8_lossy(request.word(at)).to_lowercase();
        if seen.contains(&name) {
            return Err(refused(&name, "duplicate parameter"));
        }
        let word = request.word(at + 1);
        let current = present.get(&name).map(String::as_bytes);
        let setting = Setting::in_redis(name.as_bytes());
        let is_mutable = setting.is_some();
        let directive =
            kv.redis.as_ref().filter(|_| setting.is_none()).and_then(|redis| match str::from_utf8(word) {
                Ok(value) => Some(redis.check_directive(&name, value)?.map(|()| value)),
                Err(_) => Some(Err("argument must be UTF-8")),
            });
        match (setting, directive) {
            (_, Some(Ok(value))) => _ = directives.insert(name.clone(), value),
            // CONFIG GET hides the password, so an empty one is not its present value.
            (_, Some(Err(why))) if current != Some(word) || name == "requirepass" => {
                return Err(refused(&name, why));
            }
            // A setting can always be set to its present value.
            _ if !is_mutable && current == Some(word) => {}
            (Some(setting), _) => {
                assignments.push((setting, parse_setting(setting, word).map_err(|why| refused(&name, &why))?))
            }
            _ if current.is_some() => return Err(refused(&name, "can't set immutable config")),
            _ => {
                return Err(Failure::new(format!(
                    "ERR Unknown option or number of arguments for CONFIG SET - '{name}'"
                )));
            }
        }
        seen.push(name);
    }
    if !assignments.is_empty() {
        kv.settings.change(&session.caller(), assignments).await?;
    }
    let login = match directives.remove("requirepass") {
        Some(password) => boxed(kv.accounts.set_requirepass(&session.caller(), password)).await?,
        None => None,
    };
    if let Some(redis) = &kv.redis {
        directives.iter().for_each(|(name, value)| redis.set_directive(name, value));
        session.shared.gate.set_client_options(redis.client_options());
    }
    if let Some(principal) = login {
        session.log_in(principal);
    }
    ok(output)
}

/// Logs a denied CONFIG SET once for each known setting, because applications drop the error. Only a valid value of a cluster
/// setting is shown: any other word may be a secret.
pub(super) fn log_denial(session: &Session, kv: &Kv, request: &Request<'_>) {
    let directives: BTreeMap<_, _> = kv.redis.iter().flat_map(|redis| redis.directives()).collect();
    for at in (2..request.len() - 1).step_by(2) {
        let name = String::from_utf8_lossy(request.word(at)).to_lowercase();
        let word = request.word(at + 1);
        let value =
            match Setting::in_redis(name.as_bytes()).map(|setting| (setting, parse_setting(setting, word))) {
                Some((setting, Ok(value))) if value == kv.settings.value(setting) => continue,
                Some((_, Ok(_))) => shell_quoted(&String::from_utf8_lossy(word)),
                None if name != "requirepass" && !directives.contains_key(&name) => continue,
                _ => "VALUE".to_owned(),
            };
        if session.shared.clients.denials.add_setting(&name) {
            tracing::warn!(
                user = kv.name_of(&session.principal()),
                client = session.client.address(),
                "a client may not change `{name}`. If its application needs that, run as an admin: redis-cli CONFIG SET {name} {value}"
            );
        }
    }
}

fn refused(name: &str, why: &str) -> Failure {
    Failure::new(format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {why}"))
}

pub(super) fn reset(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    session.shared.figures.reset(Totals::of(kv, &kv.stats(&session.principal())?));
    session.shared.clients.denials.reset_counts();
    kv.reset_peak_bytes();
    ok(output)
}

pub(super) fn rewrite() -> Result<(), Failure> {
    Err(Failure::of("ERR The server is running without a config file"))
}
