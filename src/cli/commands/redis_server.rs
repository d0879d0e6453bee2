//! `redis-server`: a node with the command line of Redis.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::serve::logged;
use crate::api::resp::REDIS_VERSION;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::platform::disk::Real;
use crate::platform::telemetry;
use crate::platform::text::trim_path;
use crate::server::app;
use crate::server::config::{RedisServer, Sources};

const COMMAND: &str = "redis-server";
const VALKEY: &str = "valkey-server";

/// The command line of this process. A program that has the name of the command stands for it.
pub(crate) fn command_line() -> Vec<OsString> {
    let mut line: Vec<_> = std::env::args_os().collect();
    if is_named(COMMAND) || is_named(VALKEY) {
        line.splice(..1, ["kvorum".into(), COMMAND.into()]);
    }
    line
}

fn is_named(name: &str) -> bool {
    std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with(name))
}

pub(crate) fn run(arguments: &[String]) -> Result<Exit, Failure> {
    if arguments.first().is_some_and(|first| first == "--version" || first == "-v") {
        // Programs read the first version of this line.
        return output::line(&format!("Redis server v={REDIS_VERSION} kvorum={}", env!("CARGO_PKG_VERSION")));
    }
    let file = std::env::var("KVORUM_CONFIG").unwrap_or_default();
    let file = Some(trim_path(&Real, &file)).filter(|file| !file.is_empty()).map(PathBuf::from);
    let sources = Sources { file, environment: std::env::vars_os().collect(), flags: Vec::new() };
    let (mut server, loaded) = RedisServer::read(arguments, &sources, &Real)
        .map_err(|error| Failure::of(Exit::Configuration, &error))?;
    telemetry::start(&loaded.config.telemetry, server.log_file.clone())
        .map_err(|reason| Failure::new(Exit::Configuration, reason))?;
    if server.is_daemon {
        return daemonize(arguments).map(|()| Exit::Done).map_err(|error| Failure::of(Exit::Io, &error));
    }
    server.is_valkey = is_named(VALKEY);
    server.renames.clone().install();
    let directives = server.clone();
    let reread = Box::new(move || directives.load(&sources, &Real).map_err(|error| error.to_string()));
    Ok(logged(app::serve(Some(server), loaded, reread), "the node is exiting"))
}

/// Starts the same server in the background.
fn daemonize(arguments: &[String]) -> std::io::Result<()> {
    let mut daemon = Command::new(std::env::current_exe()?);
    daemon
        .arg0(if is_named(VALKEY) { VALKEY } else { COMMAND })
        .args(arguments)
        .args(["--daemonize", "no"])
        .process_group(0);
    daemon.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
}
