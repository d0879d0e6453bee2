//! The process's limit of open files, of which each connection takes one.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::settings::Config;

/// Open files that are not for connections of the API: log, snapshots, history, listeners, probes, the runtimes.
const OWN_FILES: usize = 256;

/// `OPEN_MAX` of macOS, which reports no hard limit but may reject a higher soft limit.
const FALLBACK_FILES: u64 = 10_240;

/// Raises the process's limit of open files as far as the system allows. Returns the limit; `None` if there is none.
pub fn raise() -> Option<u64> {
    let limit = getrlimit(Resource::Nofile);
    let set = |current| setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    let is_low = limit.current.is_some_and(|current| current < FALLBACK_FILES);
    let raised =
        set(limit.maximum).or_else(|error| if is_low { set(Some(FALLBACK_FILES)) } else { Err(error) });
    if let Err(error) = raised {
        tracing::warn!(%error, files = limit.current, "cannot raise the open file limit");
    }
    getrlimit(Resource::Nofile).current
}

/// Limits connections, so that the log has files left: a log that cannot open its next segment stops the node.
pub fn fit(mut config: Config, files: Option<u64>) -> Config {
    let spare = files.map(|files| {
        let files = usize::try_from(files).unwrap_or(usize::MAX);
        // If there are very few files, connections get half of them.
        files - OWN_FILES.min(files / 2)
    });
    if let Some(spare) = spare.filter(|spare| *spare < config.resp.max_connections) {
        config.resp.max_connections = spare;
    }
    if let Some(spare) = spare.filter(|spare| *spare < config.http.max_connections) {
        tracing::warn!(
            max_connections = spare,
            wanted = config.http.max_connections,
            files,
            "the open file limit allows fewer connections than http.max_connections"
        );
        config.http.max_connections = spare;
    }
    config
}
