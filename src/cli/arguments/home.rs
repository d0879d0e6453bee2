//! Options that choose a node on this machine, and the sources of its settings.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::builder::{PathBufValueParser, PossibleValue, StringValueParser, TypedValueParser};
use clap::{Arg, Args, Command, ValueHint};

use crate::platform::disk::Real;
use crate::raft::is_first_start;
use crate::server::config::{KEYS, RedisServer};

/// The sources of settings. Flags override the environment, which overrides the file.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Settings {
    /// Configuration file (TOML)
    #[arg(short, long, value_name = "FILE", env = "KVORUM_CONFIG")]
    pub(crate) config: Option<PathBuf>,
    /// Data directory for the WAL and snapshots (data.dir)
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) data_dir: Option<String>,
    /// Listen address of the HTTP API (http.listen)
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) listen: Option<String>,
    /// Override a setting, as in --set wal.durability=always (repeatable)
    #[arg(long, value_name = "KEY=VALUE", value_parser = Setting, hide_possible_values = true)]
    pub(crate) set: Vec<String>,
}

/// A node on this machine, for commands that work on its data directory.
#[derive(Args, Clone, Debug)]
pub(crate) struct Home {
    /// Configuration file (TOML)
    #[arg(short, long, value_name = "FILE", env = "KVORUM_CONFIG")]
    config: Option<PathBuf>,
    /// Data directory for the WAL and snapshots (data.dir)
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    data_dir: Option<String>,
    /// Override a setting, as in --set wal.segment_bytes=16MiB (repeatable)
    #[arg(long, value_name = "KEY=VALUE", value_parser = Setting, hide_possible_values = true)]
    set: Vec<String>,
}

impl Home {
    /// The sources of its settings.
    pub(crate) fn settings(&self) -> Settings {
        let Home { config, data_dir, set } = self.clone();
        let data_dir = data_dir.map(|directory| find_node(directory.into()).display().to_string());
        Settings { config, data_dir, listen: None, set }
    }
}

/// Parses the `--data-dir` of a command that needs an existing node.
pub(super) fn data_dir() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().map(find_node)
}

/// The `dir` of a `redis-server` stands for the data directory in it, so a command is the same for both kinds of node.
fn find_node(directory: PathBuf) -> PathBuf {
    let has_node = |path: &Path| matches!(is_first_start(Arc::new(Real), path), Ok(false));
    let inner = directory.join(RedisServer::DATA_DIR);
    if !has_node(&directory) && has_node(&inner) { inner } else { directory }
}

/// Takes any text. Shells suggest the names of the settings.
#[derive(Clone)]
struct Setting;

impl TypedValueParser for Setting {
    type Value = String;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, text: &OsStr) -> Result<String, clap::Error> {
        StringValueParser::new().parse_ref(command, arg, text)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(KEYS.iter().map(|key| PossibleValue::new(key.name))))
    }
}
