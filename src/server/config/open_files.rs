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

/// The front-ends that a node starts.
#[derive(Clone, Copy)]
pub(crate) struct Listeners {
    pub(crate) has_http: bool,
    pub(crate) has_resp: bool,
}

/// Limits connections, so that the log has files left: a log that cannot open its next segment stops the node.
/// Each front-end gets half of the spare files, and all that the other does not want.
pub(crate) fn fit_listeners(mut config: Config, files: Option<u64>, listeners: Listeners) -> Config {
    let Some(files) = files.map(|files| usize::try_from(files).unwrap_or(usize::MAX)) else { return config };
    // If there are very few files, connections get half of them.
    let spare = files - OWN_FILES.min(files / 2);
    let wanted_by_http = if listeners.has_http { config.http.max_connections } else { 0 };
    let wanted_by_resp = if listeners.has_resp { config.resp.max_connections } else { 0 };
    let http = wanted_by_http.min(spare - wanted_by_resp.min(spare / 2));
    let resp = wanted_by_resp.min(spare - http);
    for (setting, limit, wanted, max_connections) in [
        ("http.max_connections", &mut config.http.max_connections, wanted_by_http, http),
        ("resp.max_connections", &mut config.resp.max_connections, wanted_by_resp, resp),
    ] {
        if max_connections < wanted {
            let message = format!("the open file limit allows fewer connections than {setting}");
            // A common limit of 20,000 files is just short of both defaults, which is no cause for a warning.
            if max_connections < wanted - wanted / 10 {
                tracing::warn!(max_connections, wanted, files, "{message}");
            } else {
                tracing::info!(max_connections, wanted, files, "{message}");
            }
            *limit = max_connections;
        }
    }
    config
}
