//! `lifecycle test`: the test that `helm test` runs. It is one command, because Helm prints no log of an init container.

use std::ffi::OsStr;
use std::thread::park_timeout;
use std::time::Duration;

use serde_json::{Map, Value};

use super::{accounts, cluster_settings};
use crate::cli::arguments::accounts::Login;
use crate::cli::arguments::cluster::DeploymentTest;
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{call, document, path};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::model::code::Code;
use crate::platform::clock::Stopwatch;

const VALUE: &[u8] = b"written";

/// The key expires if the test ends early.
const TTL_MS: u64 = 600_000;

/// More frequent attempts with a wrong password would be throttled.
const LOGIN_INTERVAL: Duration = Duration::from_secs(15);

/// A node repeats a failed attempt to apply its file within this time.
const FILE_INTERVAL: Duration = Duration::from_secs(4);

const PASSWORD_ADVICE: &str = "if the password was changed in the cluster, put it into the file; with Helm, into the admin's \
                               Secret, or set auth.tokensSecret";

pub(crate) fn run(test: DeploymentTest) -> Result<Exit, Failure> {
    let DeploymentTest { test_key, write_at, read_at, shard, wait_s, mut login, settings } = test;
    let (begun, wait) = (Stopwatch::start(), Duration::from_secs(wait_s));
    let is_late = || begun.elapsed() >= wait;
    let service = login.server.clone();
    let at = |url: &str| Server { url: url.to_owned(), ..service.clone() };
    if login.name.is_some() {
        // The token is saved for each of these URLs.
        let urls = [&service.url, &write_at, &read_at].into_iter().chain(shard.iter().map(|(_, url)| url));
        login.server.url = Vec::from_iter(urls.map(String::as_str)).join(",");
        log_in(&login, &is_late)?;
    }
    write_and_read([&at(&write_at), &at(&read_at), &service], OsStr::new(&test_key))?;
    output::line("ok: one node has written a key, another has read it, and a third request has deleted it")?;
    for (id, (sha1, url)) in shard.iter().enumerate() {
        let checked = check_settings(&at(url), sha1, &settings.0, &is_late);
        let notes =
            checked.map_err(|failure| Failure::new(failure.exit, format!("shard {id}: {failure}")))?;
        output::line(&format!("ok: shard {id} has read its settings file"))?;
        for note in notes {
            output::line(&format!(
                "note: {note}; an admin or a restore has set that, and it stays until the file changes"
            ))?;
        }
    }
    Ok(Exit::Done)
}

/// A changed password reaches the nodes later than this pod.
fn log_in(login: &Login, is_late: &dyn Fn() -> bool) -> Result<Exit, Failure> {
    loop {
        let failure = match accounts::login(login) {
            Err(failure) => failure,
            done => return done,
        };
        let codes = [Code::Unauthenticated, Code::RateLimited];
        if !failure
            .problem
            .as_ref()
            .is_some_and(|problem| codes.iter().any(|code| problem["code"] == code.name()))
        {
            return Err(failure);
        }
        if is_late() {
            return Err(Failure::new(failure.exit, format!("{failure}: {PASSWORD_ADVICE}")));
        }
        park_timeout(LOGIN_INTERVAL);
    }
}

fn write_and_read([writer, reader, remover]: [&Server; 3], key: &OsStr) -> Result<(), Failure> {
    let request = |method| Call { method, path: path(key, ""), ..Call::default() };
    let put = Call { path: path(key, &format!("?ttl_ms={TTL_MS}")), body: VALUE, ..request("PUT") };
    call(writer, &put)?.success()?;
    if call(reader, &request("GET"))?.success()?.body != VALUE {
        return Err(Failure::new(Exit::Refused, format!("{} returns another value", reader.name())));
    }
    call(remover, &request("DELETE"))?.success().map(drop)
}

/// Waits for the file with this checksum. Returns the differences that the shard keeps on purpose.
fn check_settings(
    server: &Server,
    sha1: &str,
    wanted: &Map<String, Value>,
    is_late: &dyn Fn() -> bool,
) -> Result<Vec<String>, Failure> {
    let mut has_failed = false;
    loop {
        let cluster = document(server, "GET", "/v1/cluster", None)?;
        let file = &cluster["settings_file"];
        match file["error"].as_str() {
            _ if file["sha1"] != sha1 && is_late() => {
                return Err(Failure::new(
                    Exit::Precondition,
                    "the nodes have not received the settings file",
                ));
            }
            _ if file["sha1"] != sha1 => {}
            None => break,
            // The first failure is often a race with another member.
            Some(error) if has_failed => {
                return Err(Failure::new(Exit::Precondition, format!("not applied: {error}")));
            }
            Some(_) => has_failed = true,
        }
        park_timeout(FILE_INTERVAL);
    }
    let now = document(server, "GET", cluster_settings::PATH, None)?;
    Ok(cluster_settings::differences(&now, wanted).collect())
}
