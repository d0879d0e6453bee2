//! Logs, as text or as JSON, with one line for each event.

use std::io;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::OnceLock;

use parking_lot::Mutex;
use tracing::Subscriber;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, reload};

use super::trace;
use crate::platform::disk::append_to;

/// Settings of the logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// A level, or directives such as `info,kvorum::raft=debug`.
    pub level: String,
    /// Text or JSON.
    pub format: Format,
}

/// The format of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// For humans.
    #[default]
    Text,
    /// For programs: one JSON object a line.
    Json,
}

impl FromStr for Format {
    type Err = String;

    fn from_str(name: &str) -> Result<Format, String> {
        match name {
            "text" => Ok(Format::Text),
            "json" => Ok(Format::Json),
            _ => Err("expected text or json".to_owned()),
        }
    }
}

impl Config {
    /// Checks the settings.
    pub(crate) fn validate(&self) -> Result<(), String> {
        self.filter().map(|_| ())
    }

    /// A single level applies to Kvorum. Libraries then log only warnings, and openraft and h2 only errors:
    /// openraft warns of each message that a dead member does not accept, many times a second, and h2 of each
    /// broken connection. Kvorum itself logs once that a member is gone. The errors that openraft's functions
    /// return are silenced (`openraft::raft`), because the caller decides whether they are worth a line.
    /// Directives are used as they are.
    fn filter(&self) -> Result<EnvFilter, String> {
        filter_of(&self.level)
    }
}

fn filter_of(level: &str) -> Result<EnvFilter, String> {
    let level = level.trim();
    let directives = if level.contains(['=', ',']) {
        level.to_owned()
    } else if level.eq_ignore_ascii_case("off") {
        "off".to_owned()
    } else {
        let level = tracing::Level::from_str(level).map_err(|_| {
                "expected error, warn, info, debug, trace or off, or directives such as info,kvorum::raft=debug"
            })?;
        let of_libraries = level.min(tracing::Level::WARN);
        format!("{of_libraries},h2=error,openraft=error,openraft::raft=off,kvorum={level}")
    };
    // Traces do not depend on the level of the logs.
    EnvFilter::try_new(format!("{directives},{}=error", trace::TARGET)).map_err(|error| error.to_string())
}

/// The part of the process's subscriber that can be changed.
static STARTED: OnceLock<Started> = OnceLock::new();

struct Started {
    level: Mutex<String>,
    filter: reload::Handle<EnvFilter, Registry>,
}

/// Starts to write the logs of this process to `file`, or to standard error. The file is opened for each line, so it can be
/// rotated. A second call changes nothing.
pub(crate) fn start(config: &Config, file: Option<PathBuf>) -> Result<(), String> {
    if let Some(file) = &file {
        append_to(file).map_err(|error| format!("cannot open the log file {}: {error}", file.display()))?;
    }
    let (filter, handle) = reload::Layer::new(config.filter()?);
    // This fails only if logs were started before, as in tests.
    if subscriber(filter, config.format, file).try_init().is_ok() {
        let _ = STARTED.set(Started { level: Mutex::new(config.level.clone()), filter: handle });
    }
    Ok(())
}

/// The subscriber that writes the logs and converts the spans of traces.
fn subscriber(
    filter: reload::Layer<EnvFilter, Registry>,
    format: Format,
    file: Option<PathBuf>,
) -> impl Subscriber + Send + Sync {
    let colours = file.is_none()
        && io::IsTerminal::is_terminal(&io::stderr())
        && std::env::var_os("NO_COLOR").is_none();
    let writer =
        move || file.as_ref().and_then(|file| append_to(file).ok()).unwrap_or_else(|| Box::new(io::stderr()));
    let logs = tracing_subscriber::fmt::layer().with_writer(writer);
    let logs = match format {
        Format::Text => logs.with_ansi(colours).boxed(),
        Format::Json => logs.json().flatten_event(true).boxed(),
    };
    let logs = logs.with_filter(filter_fn(|metadata| metadata.target() != trace::TARGET));
    tracing_subscriber::registry().with(filter).with(logs).with(trace::layer())
}

/// Changes the level, in the form of [`Config::level`], until the process ends. Returns the former one.
///
/// # Errors
/// A description of the fault in `level`, or that this process does not log.
pub(crate) fn set_level(level: &str) -> Result<String, String> {
    let filter = filter_of(level)?;
    let started = STARTED.get().ok_or("logging is not enabled in this process")?;
    let mut current = started.level.lock();
    started.filter.reload(filter).map_err(|error| error.to_string())?;
    Ok(std::mem::replace(&mut current, level.to_owned()))
}

#[cfg(test)]
mod tests {
    use tracing::level_filters::LevelFilter;

    use super::*;

    /// Goal: a line above the level costs one comparison. A write on three nodes passes hundreds of them in openraft.
    #[test]
    fn the_subscriber_knows_its_maximum_level() {
        let (filter, handle) = reload::Layer::new(filter_of("info").expect("a level"));
        let subscriber = subscriber(filter, Format::Text, None);
        assert_eq!(subscriber.max_level_hint(), Some(LevelFilter::INFO));
        handle.reload(filter_of("info,kvorum::raft=debug").expect("directives")).expect("a live subscriber");
        assert_eq!(subscriber.max_level_hint(), Some(LevelFilter::DEBUG));
    }

    #[test]
    fn levels_and_directives_are_taken_and_slips_refused() {
        let valid = |level: &str| Config { level: level.to_owned(), format: Format::Text }.validate().is_ok();
        for level in ["info", "warn", "off", "TRACE", "info,kvorum::raft=debug"] {
            assert!(valid(level), "{level}");
        }
        for level in ["", "inof", "kvorum=loud", "verbose"] {
            assert!(!valid(level), "{level}");
        }
    }
}
