//! Connects to the source and the target. Messages name a server only by its host and port.

use redis::{ConnectionAddr, IntoConnectionInfo, cmd};
use ureq::http::Uri;

use super::link::{Error, Link};
use super::store::Store;
use crate::cli::arguments::import::Import;
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::call;
use crate::cli::client::tokens;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::input;
use crate::cli::tls::Tls;
use crate::text;

const REDIS_PORT: u16 = 6379;

const INVALID_URL: &str = "expected redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] or rediss://...; \
     percent-encode special characters of the password";

const NAME_THE_PORT: &str = "give the address of resp.listen, as in --url redis://HOST:PORT";

/// The parts of a Redis URL.
#[derive(Clone)]
pub(super) struct Address {
    host: String,
    port: u16,
    is_encrypted: bool,
    user: Option<String>,
    password: Option<String>,
    pub(super) database: Option<u32>,
}

impl Address {
    pub(super) fn parse(url: &str) -> Result<Address, &'static str> {
        // One of these in a password would turn its beginning into the port.
        let url = redis::parse_redis_url(url).filter(|_| !url.contains(['?', '#'])).ok_or(INVALID_URL)?;
        let database = Some(url.path().trim_matches('/')).filter(|path| !path.is_empty());
        let database = database.map(str::parse).transpose().map_err(|_| INVALID_URL)?;
        let info = url.into_connection_info().map_err(|_| INVALID_URL)?;
        let (host, port, is_encrypted) = match info.addr() {
            ConnectionAddr::Tcp(host, port) => (host.clone(), *port, false),
            ConnectionAddr::TcpTls { host, port, .. } => (host.clone(), *port, true),
            _ => return Err(INVALID_URL),
        };
        let login = info.redis_settings();
        let (user, password) = (login.username().map(str::to_owned), login.password().map(str::to_owned));
        Ok(Address { host, port, is_encrypted, user, password, database })
    }

    /// Another server with the same login. Without a host, it is on this one.
    pub(super) fn neighbour(&self, host: Option<&str>, port: u16) -> Address {
        Address { host: host.unwrap_or(&self.host).to_owned(), port, ..self.clone() }
    }

    /// The default port for Redis clients on the host of an HTTP API.
    fn beside(base: &str) -> Address {
        let uri: Uri = base.parse().unwrap_or_default();
        Address {
            host: uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned(),
            port: REDIS_PORT,
            is_encrypted: uri.scheme_str() == Some("https"),
            user: None,
            password: None,
            database: None,
        }
    }

    /// Connects and logs in. The password of the URL applies if there is no other.
    fn open(&self, role: &'static str, tls: &Tls, password: Option<String>) -> Result<Store, Failure> {
        let tls = self.is_encrypted.then(|| tls.for_connections()).transpose()?;
        let mut link = Link::open(role, (&self.host, self.port), tls)?;
        let password = password.or_else(|| self.password.clone());
        if password.is_some() || self.user.is_some() {
            // A single word before the `@` is a password, as for `redis-cli -u`, or else a user without one.
            let word = self.user.as_ref().filter(|_| password.is_none());
            let as_user = cmd("AUTH").arg(&self.user).arg(password.unwrap_or_default()).take();
            match link.call(&as_user).or_else(|error| match word {
                Some(word) => link.call(cmd("AUTH").arg(word)),
                None => Err(error),
            }) {
                Ok(_) => {}
                Err(Error::Stop(failure)) => return Err(failure),
                // The text of the error may quote the password.
                Err(Error::Key(_)) => {
                    let message = format!("the {role} {} rejected the login", link.address);
                    return Err(Failure::new(Exit::Refused, message));
                }
            }
        }
        Store::new(link)
    }
}

/// Reads the password file of the source. It may be standard input, which can be read only once.
pub(super) fn with_password(import: &Import, address: Address) -> Result<Address, Failure> {
    let password = import.source_password_file.as_deref().map(|file| input::parse(file, text::password));
    Ok(Address { password: password.transpose()?.or(address.password), ..address })
}

pub(super) fn source(import: &Import, address: &Address) -> Result<Store, Failure> {
    let tls = Tls::new(import.source_ca.clone(), import.source_cert.clone(), import.source_key.clone());
    address.open("source", &tls, None).map_err(|failure| match failure.exit {
        Exit::Usage => Failure::new(Exit::Usage, failure.message.replacen("--", "--source-", 1)),
        _ => failure,
    })
}

/// Connects to the first server of `--url` that is reachable.
pub(super) fn target(server: &Server, source: Option<&Address>) -> Result<Store, Failure> {
    if server.data_dir.is_some() {
        return Err(Failure::new(Exit::Usage, format!("import cannot use --data-dir: {NAME_THE_PORT}")));
    }
    if !["redis://", "rediss://"].iter().any(|scheme| text::trim(&server.url).starts_with(scheme)) {
        return target_beside_http(server, source);
    }
    let addresses = server.parse_urls(|url| match Address::parse(url)? {
        Address { database: Some(own @ 1..), .. }
            if source.and_then(|source| source.database) != Some(own) =>
        {
            Err("omit the database: keys keep the database that they have")
        }
        address => Ok(address),
    })?;
    let token = tokens::token(server, &server.url)?;
    first_reachable(addresses.iter().map(|address| address.open("target", &server.tls, token.clone())))
}

/// Guesses the port, and checks that the same cluster listens there.
fn target_beside_http(server: &Server, source: Option<&Address>) -> Result<Store, Failure> {
    let request = Call { method: "GET", path: "/v1/cluster".to_owned(), ..Call::default() };
    let cluster = call(server, &request)?.success()?.json()?;
    let open = |(_, base): (String, String)| {
        let address = Address::beside(&base);
        let other = format!("port {REDIS_PORT} of {} is not this Kvorum cluster", address.host);
        if source.is_some_and(|source| (&address.host, address.port) == (&source.host, source.port)) {
            return Err(Failure::new(
                Exit::Usage,
                format!("port {REDIS_PORT} of {} is the source", address.host),
            ));
        }
        let mut store = address.open("target", &server.tls, tokens::token(server, &base)?)?;
        let info = store.info("server")?;
        let is_same = cluster["cluster"].as_str().is_some_and(|id| info.text("run_id").starts_with(id));
        if is_same { Ok(store) } else { Err(Failure::new(Exit::Usage, other)) }
    };
    first_reachable(server.bases()?.into_iter().map(open))
        .map_err(|failure| Failure::new(failure.exit, format!("{}; {NAME_THE_PORT}", failure.message)))
}

fn first_reachable(attempts: impl Iterator<Item = Result<Store, Failure>>) -> Result<Store, Failure> {
    let mut last = Failure::new(Exit::Usage, "--url is empty");
    for attempt in attempts {
        match attempt {
            Err(failure) if failure.exit == Exit::Unreachable => last = failure,
            other => return other,
        }
    }
    Err(last)
}
