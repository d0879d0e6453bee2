//! `serve` and `maintenance`.

use super::settings::loaded;
use crate::cli::arguments::root::Settings;
use crate::cli::exit::{Exit, Failure};
use crate::platform::telemetry;
use crate::server::app;
use crate::server::config::Loaded;

/// Runs a node until a signal ends it.
pub(crate) fn serve(settings: &Settings) -> Result<Exit, Failure> {
    let again = settings.clone();
    let reread: app::Reread = Box::new(move || loaded(&again).map_err(|failure| failure.message));
    run(settings, "the node is exiting", |loaded| app::serve(None, loaded, reread))
}

/// Keeps the process alive without a node, so that others can work in the data directory.
pub(crate) fn maintenance(settings: &Settings) -> Result<Exit, Failure> {
    run(settings, "maintenance mode is exiting", |loaded| app::maintain(&loaded.config))
}

fn run(
    settings: &Settings,
    ends: &str,
    work: impl FnOnce(Loaded) -> Result<(), app::Error>,
) -> Result<Exit, Failure> {
    let loaded = loaded(settings)?;
    telemetry::start(&loaded.config.telemetry, None)
        .map_err(|reason| Failure::new(Exit::Configuration, reason))?;
    Ok(logged(work(loaded), ends))
}

/// Once the log has started, an error goes there, in its format.
pub(super) fn logged(result: Result<(), app::Error>, ends: &str) -> Exit {
    match result {
        Ok(()) => Exit::Done,
        Err(error) => {
            let Failure { exit, message, .. } = Failure::from(error);
            tracing::error!(status = exit as u8, reason = message, "{ends}");
            exit
        }
    }
}
