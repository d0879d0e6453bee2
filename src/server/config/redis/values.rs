//! [`Values`]: the directives of a running `redis-server`, as CONFIG GET shows them and CONFIG SET changes them.
//!
//! Invariant: no path and no listener can change. With SAVE, a path would let a client write any file.

use std::collections::BTreeMap;
use std::time::Duration;

use super::directives::Directives;
use super::output_limits::ClassLimits;
use super::table::{Noticed, Treatment, is_listed, treatment};
use crate::server::config::error::Error;
use crate::service::ClientOptions;

pub(super) const LOG_LEVELS: [(&str, &str); 5] = [
    ("debug", "info,kvorum=debug"),
    ("verbose", "info"),
    ("notice", "info"),
    ("warning", "warn"),
    ("nothing", "error"),
];

const KEEP_ALIVE: &str = "tcp-keepalive";
const OUTPUT_LIMITS: &str = "client-output-buffer-limit";

const DEFAULTS: &[(&str, &str)] = &[
    ("aclfile", ""),
    ("aof-use-rdb-preamble", "yes"),
    ("appenddirname", "appendonlydir"),
    ("appendfilename", "appendonly.aof"),
    ("appendonly", "no"),
    ("auto-aof-rewrite-percentage", "100"),
    ("daemonize", "no"),
    ("dbfilename", "dump.rdb"),
    ("hz", "10"),
    ("logfile", ""),
    ("loglevel", "notice"),
    ("pidfile", ""),
    ("rdbchecksum", "yes"),
    ("rdbcompression", "no"),
    ("save", "3600 1 300 100 60 10000"),
    ("shutdown-on-sigint", "default"),
    ("shutdown-on-sigterm", "default"),
    ("stop-writes-on-bgsave-error", "no"),
    ("supervised", "no"),
    (KEEP_ALIVE, "300"),
    ("tls-auth-clients", "yes"),
    ("tls-ca-cert-file", ""),
    ("tls-cert-file", ""),
    ("tls-key-file", ""),
    ("tls-port", "0"),
    ("unixsocket", ""),
    ("unixsocketperm", "0"),
];

/// Secrets, and directives for which the node shows the value that is in force.
const NOT_SHOWN: &str = "*auth *-pass hash-seed appendfsync cluster-enabled";

/// Tuning that names a path or a listener, or that would allow such a change.
const PROTECTED: &str = "*-file *-port *-dir bind-* enable-* rdma-* unixsocket*";

/// The lists of tuning have wildcards, so a client could invent names without end.
const MAX_VALUES: usize = 1_024;
const MAX_DIRECTIVE_BYTES: usize = 4_096;

#[derive(Clone, Default)]
pub(crate) struct Values(BTreeMap<String, String>);

/// A save is due after this time, if there are this many changes.
#[derive(Clone, Copy)]
pub(crate) struct SavePoint {
    pub(crate) after: Duration,
    pub(crate) changes: u64,
}

impl Values {
    pub(super) fn read(given: &Directives) -> Result<Values, Error> {
        let mut values = Values::default();
        DEFAULTS.iter().for_each(|(name, default)| values.set(name, given.text(name).unwrap_or(default)));
        given.ignored.iter().for_each(|(name, value)| values.set(name, value));
        given.number::<u32>(KEEP_ALIVE)?;
        let mut limits = ClassLimits::default();
        for line in given.lines(OUTPUT_LIMITS) {
            limits = limits.with(&line.values.0.join(" ")).map_err(|reason| line.invalid(reason))?;
        }
        values.set(OUTPUT_LIMITS, &limits.text());
        Ok(values)
    }

    /// The line for the log about a directive that is ignored, if a user would notice that.
    pub(crate) fn warning(name: &str, value: &str) -> Option<String> {
        Some(format!("`{name} {value}` is ignored: {}", Noticed::named(name)?.consequence(value)?))
    }

    pub(crate) fn client_options(&self) -> ClientOptions {
        let keep_alive = self.get(KEEP_ALIVE).parse().ok().map(Duration::from_secs);
        ClientOptions { keep_alive, output: self.output_limits().in_force() }
    }

    fn output_limits(&self) -> ClassLimits {
        ClassLimits::default().with(self.get(OUTPUT_LIMITS)).unwrap_or_default()
    }

    pub(crate) fn all(&self) -> Vec<(String, String)> {
        self.0.clone().into_iter().collect()
    }

    /// Checks a value for CONFIG SET. `None` if the name is unknown.
    pub(crate) fn check(&self, name: &str, value: &str) -> Option<Result<(), &'static str>> {
        let require = |is_valid, reason| if is_valid { Ok(()) } else { Err(reason) };
        let lower = value.to_ascii_lowercase();
        Some(match (name, treatment(name, value)) {
            (_, Treatment::Unknown) => return None,
            ("requirepass", _) => Ok(()),
            _ if name.len() + value.len() > MAX_DIRECTIVE_BYTES => Err("argument is too long"),
            ("save", _) => require(parse_save_points(value).is_some(), "Invalid save parameters"),
            ("appendonly", _) => require(is_listed("yes no", &lower), "argument must be 'yes' or 'no'"),
            // Every node syncs at least as often as these two ask for.
            ("appendfsync", _) => require(
                is_listed("everysec no", &lower),
                "argument must be 'everysec' or 'no': 'always' needs a restart",
            ),
            (OUTPUT_LIMITS, _) => self.output_limits().with(value).map(drop),
            ("auto-aof-rewrite-percentage" | KEEP_ALIVE, _) => {
                require(value.parse::<u32>().is_ok(), "argument couldn't be parsed into an integer")
            }
            ("loglevel", _) => require(
                log_level(value).is_some(),
                "argument(s) must be one of the following: debug, verbose, notice, warning, nothing",
            ),
            ("shutdown-on-sigint" | "shutdown-on-sigterm", _) => require(
                lower.split(' ').all(|word| is_listed("default save nosave now force", word)),
                "argument(s) must be one of the following: default, save, nosave, now, force",
            ),
            ("dir" | "dbfilename", _) => Err("can't set protected config"),
            (_, Treatment::Rejected(counterpart)) => Err(counterpart),
            (_, Treatment::Ignored) if !is_listed(PROTECTED, name) => match Noticed::named(name)
                .filter(|noticed| noticed.is_rejected)
                .and_then(|noticed| noticed.consequence(value))
            {
                Some(consequence) => Err(consequence),
                None => {
                    require(self.0.len() < MAX_VALUES || self.0.contains_key(name), "too many directives")
                }
            },
            _ => Err("can't set immutable config"),
        })
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) {
        let shown = match Noticed::named(name) {
            _ if is_listed(NOT_SHOWN, name) => return,
            Some(noticed) => noticed.in_force.to_owned(),
            None if name == OUTPUT_LIMITS => self.output_limits().with(value).unwrap_or_default().text(),
            None if is_listed("appendonly loglevel shutdown-on-*", name) => value.to_ascii_lowercase(),
            None => value.to_owned(),
        };
        self.0.insert(name.to_owned(), shown);
    }

    pub(crate) fn save_points(&self) -> Vec<SavePoint> {
        parse_save_points(self.get("save")).unwrap_or_default()
    }

    pub(crate) fn is_append_only(&self) -> bool {
        self.get("appendonly") == "yes"
    }

    /// Backup jobs turn this off while they copy the append-only files.
    pub(crate) fn rewrites_automatically(&self) -> bool {
        self.is_append_only() && self.get("auto-aof-rewrite-percentage") != "0"
    }

    /// Whether a stop by this signal writes the dump. `None` leaves it to the save points.
    pub(crate) fn saves_on(&self, signal: &str) -> Option<bool> {
        let mut words = self.get(&format!("shutdown-on-{}", signal.to_ascii_lowercase())).split(' ');
        words.find(|word| word.ends_with("save")).map(|word| word == "save")
    }

    pub(crate) fn log_level(&self) -> Option<&'static str> {
        log_level(self.get("loglevel"))
    }

    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }
}

fn log_level(name: &str) -> Option<&'static str> {
    LOG_LEVELS.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, level)| *level)
}

pub(super) fn parse_save_points(text: &str) -> Option<Vec<SavePoint>> {
    let numbers = text.split_whitespace().map(|word| word.parse().ok()).collect::<Option<Vec<u64>>>()?;
    let point = |pair: &[u64]| match *pair {
        [seconds @ 1..=u64::MAX, changes] => Some(SavePoint { after: Duration::from_secs(seconds), changes }),
        _ => None,
    };
    numbers.chunks(2).map(point).collect()
}
