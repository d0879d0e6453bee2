//! The options of an import, and its callbacks.

use std::sync::Arc;

use super::error::Error;
use crate::tools::client::{Address, TlsFiles};

#[derive(Clone)]
pub(crate) struct Options {
    /// The path of a file, `-` for standard input, or the URL of a server.
    pub(crate) source: String,
    pub(crate) source_tls: TlsFiles,
    /// Called for each connection to the target, so that a long import picks up a new token.
    pub(crate) find_target: Arc<dyn Fn() -> Result<Target, Error> + Send + Sync>,
    pub(crate) target_tls: TlsFiles,
    /// Replaces keys that differ in the target.
    pub(crate) overwrite: bool,
    /// Limits the import to the keys that match this glob.
    pub(crate) pattern: Option<String>,
    /// Limits the import of a file to this key.
    pub(crate) only: Option<Vec<u8>>,
    /// Limits the import of a file to this database. A server has that limit in its address.
    pub(crate) database: Option<u8>,
    /// Limits the import of a Redis Cluster to the given primary.
    pub(crate) shard: bool,
    pub(crate) progress: Progress,
    pub(crate) notify: fn(&Notice),
}

/// The nodes of the target. The import uses the first that is reachable.
pub(crate) enum Target {
    Known(Vec<Address>),
    /// Another server may listen on these ports, so the import checks the cluster ID.
    Guessed {
        nodes: Vec<Address>,
        cluster: Option<String>,
    },
}

/// Called with the name of each step at its start.
pub(crate) type Progress = fn(&'static str, Unit) -> Meter;

/// Receives the completed and the total amount of a step. It is dropped at the end of the step.
pub(crate) type Meter = Box<dyn FnMut(u64, u64)>;

pub(crate) enum Unit {
    Keys,
    Bytes,
    BytesWithoutTotal,
}

/// An event of a running import.
#[derive(PartialEq, Eq)]
pub(crate) enum Notice {
    Loading,
    LagBytes(u64),
    Retrying(String),
    Warning(String),
    Comparing,
}
