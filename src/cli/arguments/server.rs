//! Options that name the servers of a client command, and its credentials.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use clap::{Args, ValueHint};
use hyper::Uri;

use super::home;
use crate::cli::exit::{Exit, Failure};
use crate::platform::text::{redact, shell_quoted, shell_word, trim};
use crate::tools::client::TlsFiles;

const DEFAULT_URL: &str = "http://127.0.0.1:8080";

/// The servers that a command asks.
#[derive(Args, Clone, Debug)]
pub(crate) struct Server {
    /// Server URL, with a base path if behind a proxy; a comma-separated list is tried in order
    #[arg(long, env = "KVORUM_URL", default_value = DEFAULT_URL, value_name = "URL")]
    pub(crate) url: String,
    /// Read the token from this file (default: KVORUM_TOKEN, then the token saved by `kvorum login`)
    #[arg(long, env = "KVORUM_TOKEN_FILE", value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) token_file: Option<PathBuf>,
    /// Print output and errors as JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) tls: Tls,
    /// Connect through the admin socket in this data directory instead of --url; needs no login
    #[arg(long, value_name = "DIR", value_parser = home::data_dir(), value_hint = ValueHint::DirPath)]
    pub(crate) data_dir: Option<PathBuf>,
    /// The place in `url` of the server that responded last. The next request starts there.
    #[arg(skip)]
    pub(crate) current: Arc<AtomicUsize>,
}

/// Certificates of a client, for URLs that begin with `https://` or `rediss://`.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Tls {
    /// CA certificates (PEM) to verify the server (default: the system's CAs)
    #[arg(long, env = "KVORUM_CA", value_name = "FILE", value_hint = ValueHint::FilePath)]
    ca: Option<PathBuf>,
    /// Client certificate (PEM) for mutual TLS
    #[arg(long, env = "KVORUM_CERT", value_name = "FILE", value_hint = ValueHint::FilePath, requires = "tls_key")]
    cert: Option<PathBuf>,
    /// Private key (PEM) of the client certificate
    #[arg(id = "tls_key", long = "key", env = "KVORUM_KEY", value_name = "FILE", value_hint = ValueHint::FilePath, requires = "cert")]
    key: Option<PathBuf>,
}

impl Tls {
    pub(crate) fn files(&self) -> TlsFiles {
        TlsFiles { ca: self.ca.clone(), cert: self.cert.clone(), key: self.key.clone(), prefix: "--" }
    }
}

impl Server {
    /// Parses each URL of the list. An error shows the list without credentials.
    pub(crate) fn parse_urls<T>(
        &self,
        parse: impl Fn(&str) -> Result<T, &'static str>,
    ) -> Result<Vec<T>, Failure> {
        let parsed: Result<_, _> = self.url.split(',').map(trim).map(parse).collect();
        parsed.map_err(|reason| Failure::new(Exit::Usage, format!("--url {}: {reason}", self.name())))
    }

    /// The servers: the name of each for messages, and its base URL.
    pub(crate) fn bases(&self) -> Result<Vec<(String, String)>, Failure> {
        self.parse_urls(|url| Ok((redact(url), base(url)?)))
    }

    /// The name of the servers for messages, without credentials and query.
    pub(crate) fn name(&self) -> String {
        match &self.data_dir {
            Some(directory) => format!("the node in {}", directory.display()),
            None => redact(trim(&self.url)).split_inclusive('?').take(1).collect(),
        }
    }

    /// The options that send a printed command to the same servers, each after a space. They hold no credentials.
    pub(crate) fn options(&self) -> String {
        let file = |(name, path): (&str, &Option<PathBuf>)| {
            Some(format!(" --{name} {}", shell_word(path.as_ref()?)))
        };
        file(("data-dir", &self.data_dir)).unwrap_or_else(|| {
            let url = (self.url != DEFAULT_URL).then(|| format!(" --url {}", shell_quoted(&self.name())));
            let Tls { ca, cert, key } = &self.tls;
            let files = [("token-file", &self.token_file), ("ca", ca), ("cert", cert), ("key", key)];
            url.into_iter().chain(files.into_iter().filter_map(file)).collect()
        })
    }

    /// Refuses a list of servers, for commands that change the very node that they ask.
    pub(crate) fn expect_one(&self) -> Result<(), Failure> {
        match self.data_dir.is_none() && self.url.contains(',') {
            true => Err(Failure::new(Exit::Usage, "--url: this command takes exactly one node")),
            false => Ok(()),
        }
    }

    /// Rejects `--data-dir`, for commands that work on the caller's own login.
    pub(crate) fn expect_url(&self, advice: &str) -> Result<(), Failure> {
        match self.data_dir {
            Some(_) => Err(Failure::new(Exit::Usage, format!("--data-dir bypasses login: {advice}"))),
            None => Ok(()),
        }
    }
}

/// The base URL of a server: scheme, host, port, and the path under which a proxy serves it.
fn base(url: &str) -> Result<String, &'static str> {
    let with_scheme = if url.contains("://") { url.to_owned() } else { format!("http://{url}") };
    let parsed: Uri =
        with_scheme.parse().map_err(|_| "invalid URL; expected one like http://127.0.0.1:8080")?;
    let scheme = parsed.scheme_str().filter(|scheme| matches!(*scheme, "http" | "https"));
    let scheme = scheme.ok_or("scheme must be http or https")?;
    let authority = parsed.authority().ok_or("missing host")?;
    let has_port = authority.as_str().rsplit([']', '@']).next().is_some_and(|rest| rest.contains(':'));
    if has_port && authority.port_u16().is_none_or(|port| port == 0) {
        return Err("port must be between 1 and 65535");
    }
    if parsed.query().is_some() {
        return Err("a query is not allowed");
    }
    let path = parsed.path().trim_end_matches('/');
    if path.split('/').nth(1) == Some("v1") {
        return Err("omit /v1: the command appends the API path");
    }
    Ok(format!("{scheme}://{authority}{path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an address works as people write it, and mistakes are reported before anything is sent.
    #[test]
    fn urls_are_taken_as_they_are_meant() {
        for url in ["http://127.0.0.1:8080", "127.0.0.1:8080", "localhost", "http://[::1]:80/", "[::1]:80"] {
            assert!(base(url).is_ok_and(|base| base.starts_with("http://")), "{url}");
        }
        for url in ["http://h:99999", "h:0", "h:x", "ftp://h", "http://h/v1", "http://h?x", "", "http://"] {
            assert!(base(url).is_err(), "{url}");
        }
        assert_eq!(base("https://h/apps/kv/").as_deref(), Ok("https://h/apps/kv"));
    }
}
