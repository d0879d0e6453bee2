//! Runs an import, and maps its errors to exit statuses.

use std::os::unix::ffi::OsStringExt;
use std::sync::Arc;
use std::time::Duration;

use hyper::Uri;

use super::report;
use crate::cli::arguments::import::Import;
use crate::cli::arguments::server::Server;
use crate::cli::client::{http, tokens};
use crate::cli::commands::files::{of_snapshot, resolve};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::grouped;
use crate::cli::terminal::interrupt::Interrupt;
use crate::cli::terminal::progress::Progress;
use crate::cli::terminal::{input, output};
use crate::platform::text;
use crate::tools::client::{Address, REDIS_PORT, TlsFiles};
use crate::tools::import::{
    self, Ending, Error, Meter, NAME_THE_PORT, Notice, Options, Report, Servers, Target, Unit,
};

const INVALID_URL: &str = "expected redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] or rediss://..., without options after a ?; \
     percent-encode special characters of the password";

/// After a signal, an import ends without the comparison if it makes no progress toward it for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(7);

pub(in crate::cli) fn run(arguments: &Import) -> Result<Exit, Failure> {
    let scheme =
        text::trim(&arguments.source).split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
    let report = if scheme.is_some_and(|scheme| scheme != "s3" && scheme != "file") {
        let address = source_address(arguments)?;
        let options = options(arguments, address.database);
        if arguments.follow {
            follow(options, address)?
        } else {
            Servers::connect(options, address)?.copy()?
        }
    } else if arguments.follow {
        return Err(Failure::new(Exit::Usage, import::CANNOT_FOLLOW));
    } else {
        let source = resolve(arguments.source.as_ref())?.display().to_string();
        import::from_file(&Options { source, ..options(arguments, None) })?
    };
    report::print(&report, arguments.server.json)
}

/// Reads the password file too. It may be standard input, which can be read only once.
fn source_address(arguments: &Import) -> Result<Address, Failure> {
    if arguments.only.is_some() {
        return Err(Failure::new(Exit::Usage, "--only needs a file: use --match"));
    }
    let address = Address::parse(text::trim(&arguments.source));
    let mut address = address.ok_or_else(|| Failure::new(Exit::Usage, format!("SOURCE: {INVALID_URL}")))?;
    if let Some(file) = &arguments.source_password_file {
        address.password = Some(input::parse(file, text::password)?);
    }
    Ok(Address { database: arguments.database.map(u32::from).or(address.database), ..address })
}

fn options(arguments: &Import, source_database: Option<u32>) -> Options {
    let Import { source, source_ca, source_cert, source_key, server, pattern, only, .. } = arguments.clone();
    Options {
        source,
        source_tls: TlsFiles { ca: source_ca, cert: source_cert, key: source_key, prefix: "--source-" },
        target_tls: server.tls.files(),
        find_target: Arc::new(move || {
            find_target(&server, source_database).map_err(|failure| match failure.exit {
                Exit::Unreachable => Error::Unreachable(failure.message),
                _ => Error::Lookup(Box::new(failure)),
            })
        }),
        overwrite: arguments.overwrite,
        pattern,
        only: only.map(OsStringExt::into_vec),
        database: arguments.database,
        shard: arguments.shard,
        progress,
        notify,
    }
}

/// The nodes of `--url`. A token takes precedence over the password of a URL.
fn find_target(server: &Server, source_database: Option<u32>) -> Result<Target, Failure> {
    if server.data_dir.is_some() {
        return Err(Failure::new(Exit::Usage, format!("import cannot use --data-dir: {NAME_THE_PORT}")));
    }
    if !["redis://", "rediss://", "valkey://", "valkeys://"]
        .iter()
        .any(|scheme| text::trim(&server.url).starts_with(scheme))
    {
        let status = http::document(server, "GET", "/v1/cluster", None)?;
        let cluster = status["cluster"].as_str().map(str::to_owned);
        let announced =
            status["redis_address"].as_str().and_then(|address| address.rsplit(':').next()?.parse().ok());
        // A published port is closed inside the network of the containers.
        let mut nodes = Vec::new();
        for port in announced.filter(|port| *port != REDIS_PORT).into_iter().chain([REDIS_PORT]) {
            for (_, base) in server.bases()? {
                nodes.push(beside(server, &base, port)?);
            }
        }
        return Ok(Target::Guessed { nodes, cluster });
    }
    let mut nodes = server.parse_urls(|url| match Address::parse(url).ok_or(INVALID_URL)? {
        Address { database: Some(own @ 1..), .. } if source_database != Some(own) => {
            Err("omit the database: keys keep the database that they have")
        }
        address => Ok(address),
    })?;
    if let Some(token) = tokens::token(server, &server.url)? {
        nodes.iter_mut().for_each(|node| node.password = Some(token.clone()));
    }
    Ok(Target::Known(nodes))
}

/// A port for Redis clients on the host of an HTTP API.
fn beside(server: &Server, base: &str, port: u16) -> Result<Address, Failure> {
    let uri: Uri = base.parse().unwrap_or_default();
    Ok(Address {
        host: uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned(),
        port,
        is_encrypted: uri.scheme_str() == Some("https"),
        password: tokens::token(server, base)?,
        ..Address::default()
    })
}

/// The first signal ends the replication and starts the comparison. The second ends the process.
fn follow(options: Options, address: Address) -> Result<Report, Failure> {
    let fatal = |error: std::io::Error| Failure::of(Exit::Fatal, &error);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(fatal)?;
    runtime.block_on(async {
        let mut interrupt = Interrupt::listen().map_err(fatal)?;
        let (sender, mut result) = tokio::sync::oneshot::channel();
        let ending = Arc::new(Ending::default());
        let shared = Arc::clone(&ending);
        let follow = move || _ = sender.send(import::follow(&options, &address, &shared));
        std::thread::Builder::new().name("follow".into()).spawn(follow).map_err(fatal)?;
        loop {
            tokio::select! {
                result = &mut result => return Ok(result.expect("the import does not panic")?),
                () = interrupt.recv() => {
                    if ending.is_requested() {
                        break;
                    }
                    ending.take_progress();
                    ending.request();
                }
                () = tokio::time::sleep(STALL_TIMEOUT), if ending.is_requested() => if !ending.take_progress() {
                    break;
                },
            }
        }
        Err(Failure::new(Exit::Interrupted, import::NOT_COMPARED))
    })
}

fn progress(step: &'static str, unit: Unit) -> Meter {
    let mut bar = match unit {
        Unit::Keys => Progress::of_keys(step),
        Unit::Bytes => Progress::new(step),
        Unit::BytesWithoutTotal => Progress::without_end(step),
    };
    Box::new(move |done, total| bar.at(done, total))
}

fn notify(notice: &Notice) {
    match notice {
        Notice::Loading => output::notice("loading a snapshot of the source"),
        Notice::LagBytes(bytes) => output::notice(&format!("lag: {} bytes", grouped(*bytes))),
        Notice::Retrying(reason) => output::notice(&format!("{reason}; retrying")),
        Notice::Warning(warning) => output::notice(warning),
        Notice::Comparing => output::notice("comparing both sides"),
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let message = error.to_string();
        let exit = match error {
            Error::Invalid(_) | Error::Tls(_) => Exit::Usage,
            Error::Rejected(_) | Error::Unavailable(_) => Exit::Refused,
            Error::Unreachable(_) | Error::Disconnected(_) => Exit::Unreachable,
            Error::UnknownOutcome(_) => Exit::UnknownOutcome,
            Error::Interrupted(_) => Exit::Interrupted,
            Error::Corrupt(_) => Exit::Damaged,
            Error::Io(_) => Exit::Io,
            Error::GuessedPort(error) => Failure::from(*error).exit,
            Error::Backup(error) => return Failure::of(of_snapshot(&error), &error),
            // This keeps the problem document of the server, for `--json`.
            Error::Lookup(error) => return *error.downcast().expect("`options` boxes only a `Failure`"),
        };
        Failure::new(exit, message)
    }
}
