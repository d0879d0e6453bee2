//! Reads the sources in the order of their precedence, and remembers the source of each setting.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use config::{ConfigError, File, FileFormat, Source, Value, ValueKind};

use super::error::Error;
use super::keys::Key;
use super::nearest::nearest;
use super::origin::Origin;
use super::read::Given;
use super::settings::Config;
use super::table::KEYS;
use crate::platform::disk::Disk;
use crate::platform::text::{self, redact};

/// The sources of settings.
#[derive(Debug, Default)]
pub struct Sources {
    /// A TOML file, which must exist if it is named.
    pub file: Option<PathBuf>,
    /// The environment.
    pub environment: Vec<(OsString, OsString)>,
    /// Flags: the flag, its key, its value.
    pub flags: Vec<(String, String, String)>,
}

/// One setting with its effective value.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its key.
    pub key: &'static Key,
    /// Its value; secrets are not shown.
    pub value: String,
    /// Its source.
    pub origin: Origin,
}

/// A configuration and its sources.
#[derive(Debug)]
pub struct Loaded {
    /// The effective configuration.
    pub config: Config,
    /// Every setting, in the order of [`KEYS`].
    pub settings: Vec<Setting>,
}

impl Loaded {
    /// The keys whose values differ in another configuration.
    pub(crate) fn differences(&self, other: &Loaded) -> Vec<&'static str> {
        let pairs = self.settings.iter().zip(&other.settings);
        pairs.filter(|(one, other)| one.value != other.value).map(|(one, _)| one.key.name).collect()
    }
}

/// The name, the value and the source of a setting.
pub(super) type Found = (String, Value, Origin);

/// Puts the sources together and checks the result.
pub fn load(sources: &Sources, disk: &dyn Disk) -> Result<Loaded, Error> {
    load_over(Vec::new(), sources, disk)
}

/// As [`load`], with settings that every source overrides.
pub(super) fn load_over(mut found: Vec<Found>, sources: &Sources, disk: &dyn Disk) -> Result<Loaded, Error> {
    let environment = trimmed(&sources.environment, disk);
    let has_own_prefixes = found.iter().any(|(name, ..)| name == "store.redeliver_prefixes");
    if let Some(path) = &sources.file {
        found.extend(from_file(path, disk)?);
    }
    found.extend(from_environment(&environment)?);
    // The prefixes of the bundles are a default, so they yield to the directive `redeliver-prefixes`.
    found.retain(|(.., origin)| !(has_own_prefixes && is_bundled(origin)));
    found.extend(
        sources
            .flags
            .iter()
            .map(|(flag, key, value)| (key.clone(), Value::from(value.as_str()), Origin::Flag(flag.clone()))),
    );
    let mut in_force = defaults();
    for (name, value, origin) in found {
        match KEYS.iter().find(|key| key.name == name) {
            Some(key) => in_force.insert(key.name, (value, origin)),
            None => return Err(Error::UnknownKey { nearest: nearest(&name), key: redact(&name), origin }),
        };
    }
    // The bundles set prefixes, and an operator's `no` must still turn redelivery off.
    if is_bundled(&in_force["store.redeliver_prefixes"].1)
        && in_force["store.redeliver_pops"].1 != Origin::Default
    {
        in_force.insert("store.redeliver_prefixes", (Value::from(""), Origin::Default));
    }
    let config = parse(&in_force, &environment)?;
    let setting = |key: &'static Key| {
        let (value, origin) = &in_force[key.name];
        let value = if key.secret { "(secret)".to_owned() } else { shown(value) };
        Setting { key, value, origin: origin.clone() }
    };
    Ok(Loaded { config, settings: KEYS.iter().map(setting).collect() })
}

/// Whether this is the variable with which the bundles give a new cluster its prefixes for redelivery.
pub(super) fn is_bundled(origin: &Origin) -> bool {
    matches!(origin, Origin::Environment(name) if name == "KVORUM_REDELIVER_PREFIXES")
}

fn defaults() -> Given {
    KEYS.iter().map(|key| (key.name, (Value::from(key.default), Origin::Default))).collect()
}

/// Applies the rule for environment values.
fn trimmed(variables: &[(OsString, OsString)], disk: &dyn Disk) -> Vec<(OsString, OsString)> {
    let trim = |(name, value): &(OsString, OsString)| match (name.to_str(), value.to_str()) {
        (Some(name), Some(value)) => (text::trim(name).into(), text::trim_path(disk, value).into()),
        _ => (name.clone(), value.clone()),
    };
    variables.iter().map(trim).collect()
}

/// A value as it would stand in the environment.
fn shown(value: &Value) -> String {
    match &value.kind {
        ValueKind::Array(items) => items.iter().map(shown).collect::<Vec<_>>().join(","),
        _ => value.to_string(),
    }
}

/// Keeps the position and the cause of a TOML error. The line that the parser quotes may hold a password.
fn without_excerpt(message: &str) -> String {
    let is_excerpt =
        |line: &str| line.trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit()).starts_with('|');
    message.lines().filter(|line| !is_excerpt(line)).collect::<Vec<_>>().join(": ")
}

/// Names a character on the line of a TOML error that looks like a space or a quote. Web pages and word processors
/// insert these.
fn look_alike(reason: &str, text: &str) -> Option<&'static str> {
    let number: usize = reason.split_once("at line ")?.1.split_once(',')?.0.parse().ok()?;
    text.lines().nth(number.checked_sub(1)?)?.chars().find_map(|character| match character {
        '\u{a0}' | '\u{202f}' => Some("; the line has a no-break space: replace it with a plain space"),
        '\u{2018}' | '\u{2019}' | '\u{201c}' | '\u{201d}' => {
            Some("; the line has a typographic quote: replace it with a straight quote")
        }
        _ => None,
    })
}

fn parse(in_force: &Given, variables: &[(OsString, OsString)]) -> Result<Config, Error> {
    Config::read(in_force, variables).map_err(|invalid| match invalid.key {
        Some(key) => {
            let origin = in_force.get(key).map_or(Origin::Default, |(_, origin)| origin.clone());
            Error::BadValue { key: key.to_owned(), origin, reason: redact(&invalid.reason) }
        }
        None => Error::Invalid(redact(&invalid.reason)),
    })
}

fn from_file(path: &Path, disk: &dyn Disk) -> Result<Vec<Found>, Error> {
    let unreadable = |source| Error::Unreadable { path: path.to_owned(), source };
    from_toml(path, &text::read(disk, path).map_err(unreadable)?)
}

/// The values in the contents of a file. The key of a section is joined to the section's name by a dot.
pub(super) fn from_toml(path: &Path, bytes: &[u8]) -> Result<Vec<Found>, Error> {
    let malformed = |reason: String| Error::Malformed { path: path.to_owned(), reason };
    let text = text::decode(bytes).map_err(malformed)?;
    let table = File::from_str(&text, FileFormat::Toml).collect().map_err(|error| match error {
        ConfigError::FileParse { cause, .. } => {
            let reason = without_excerpt(&cause.to_string());
            let is_of_redis = path.extension().is_some_and(|extension| extension == "conf");
            let hint = look_alike(&reason, &text)
                .or(is_of_redis.then_some("; for a redis.conf, run `kvorum redis-server FILE`"));
            malformed(format!("{reason}{}", hint.unwrap_or_default()))
        }
        other => malformed(other.to_string()),
    })?;
    let mut found = Vec::new();
    for (section, value) in table {
        match value.kind {
            ValueKind::Table(keys) => found.extend(
                keys.into_iter()
                    .map(|(key, value)| (format!("{section}.{key}"), value, Origin::File(path.to_owned()))),
            ),
            _ => found.push((section, value, Origin::File(path.to_owned()))),
        }
    }
    found.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(found)
}

/// The variables of the form `KVORUM_<SECTION>__<KEY>`; others are not settings. Empty ones count only for keys that
/// [take](Key::takes_empty) them.
fn from_environment(variables: &[(OsString, OsString)]) -> Result<Vec<Found>, Error> {
    let mut found = Vec::new();
    for (variable, value) in variables {
        let Some((section, key)) = variable.to_str().and_then(setting_of) else { continue };
        let name = format!("{section}.{key}").to_lowercase().replace("__", ".");
        let origin = Origin::Environment(variable.to_string_lossy().into_owned());
        let Some(value) = value.to_str() else {
            return Err(Error::BadValue { key: name, origin, reason: "not UTF-8".to_owned() });
        };
        if value.is_empty() && KEYS.iter().any(|key| key.name == name && !key.takes_empty) {
            continue;
        }
        found.push((name, Value::from(value), origin));
    }
    // The regular name of a setting comes last, so it overrides the other spelling.
    found.sort_by_cached_key(|(name, _, origin)| {
        (name.clone(), matches!(origin, Origin::Environment(variable) if variable.contains("__")))
    });
    Ok(found)
}

fn setting_of(variable: &str) -> Option<(&str, &str)> {
    // Versions without these settings reject their regular names and ignore these, so they survive a rollback.
    match variable {
        "KVORUM_ALLOWED_ORIGINS" => return Some(("http", "allowed_origins")),
        "KVORUM_USERS_DIR" => return Some(("auth", "users_dir")),
        "KVORUM_FOLLOW_ADMIN_PASSWORD" => return Some(("auth", "follow_admin_password")),
        "KVORUM_SETTINGS_FILE" => return Some(("cluster", "settings_file")),
        "KVORUM_RESP_ADVERTISE" => return Some(("resp", "advertise")),
        "KVORUM_EVICTION_RULES" => return Some(("store", "eviction_rules")),
        "KVORUM_REDELIVER_POPS" => return Some(("store", "redeliver_pops")),
        "KVORUM_REDELIVER_PREFIXES" => return Some(("store", "redeliver_prefixes")),
        "KVORUM_ANNOUNCE_CLUSTER" => return Some(("store", "announce_cluster")),
        "KVORUM_SENTINEL_MASTER" => return Some(("resp", "sentinel_master")),
        "KVORUM_DEPLOYMENT" => return Some(("telemetry", "deployment")),
        "KVORUM_MACHINE" => return Some(("telemetry", "machine")),
        "KVORUM_UNDO_WINDOW_S" => return Some(("snapshot", "undo_window_s")),
        "KVORUM_UNDO_MAX_BYTES" => return Some(("snapshot", "undo_max_bytes")),
        "KVORUM_BACKUP_URL"
        | "KVORUM_BACKUP_INTERVAL_S"
        | "KVORUM_BACKUP_KEEP"
        | "KVORUM_BACKUP_KEEP_DAYS" => return Some(("backup", variable.strip_prefix("KVORUM_BACKUP_")?)),
        "KVORUM_PROXY_PROTOCOL_FROM" => return Some(("proxy_protocol", "from")),
        _ => {}
    }
    let (section, key) = variable.strip_prefix("KVORUM_")?.split_once("__")?;
    if section.is_empty() || key.is_empty() { None } else { Some((section, key)) }
}
