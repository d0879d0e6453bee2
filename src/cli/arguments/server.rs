//! Options that name the servers of a client command, and its credentials.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use ureq::http::Uri;

use crate::cli::exit::{Exit, Failure};
use crate::cli::tls::Tls;

/// The servers that a command asks.
#[derive(Args, Clone, Debug)]
pub(crate) struct Server {
    /// URL of the server; of several, separated by commas, the first that can serve
    #[arg(long, env = "KVORUM_URL", default_value = "http://127.0.0.1:8080", value_name = "URL")]
    pub(crate) url: String,
    /// File with the token; by default the token of KVORUM_TOKEN, or of `kvorum login`
    #[arg(long, env = "KVORUM_TOKEN_FILE", value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) token_file: Option<PathBuf>,
    /// Print JSON, errors too
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) tls: Tls,
    /// Ask the node in this data directory over its socket instead: see [`Operator`].
    #[arg(skip)]
    pub(crate) socket: Option<PathBuf>,
}

impl Server {
    /// The servers: each as the user named it, and its base URL.
    pub(crate) fn bases(&self) -> Result<Vec<(&str, String)>, Failure> {
        let urls = self.url.split(',').map(str::trim);
        urls.map(|url| base(url).map(|base| (url, base))).collect()
    }

    /// Refuses a list of servers, for commands that change the very node that they ask.
    pub(crate) fn expect_one(&self) -> Result<(), Failure> {
        match self.url.contains(',') {
            true => Err(Failure::new(Exit::Usage, "--url: this is about one node, so name only that one")),
            false => Ok(()),
        }
    }
}

/// The base URL of a server: scheme, host and port.
fn base(url: &str) -> Result<String, Failure> {
    let wrong = |what: &str| Failure::new(Exit::Usage, format!("--url {url}: {what}"));
    let with_scheme = if url.contains("://") { url.to_owned() } else { format!("http://{url}") };
    let parsed: Uri =
        with_scheme.parse().map_err(|_| wrong("this is no URL, such as http://127.0.0.1:8080"))?;
    let scheme = parsed.scheme_str().filter(|scheme| matches!(*scheme, "http" | "https"));
    let scheme = scheme.ok_or_else(|| wrong("the scheme is http or https"))?;
    let authority = parsed.authority().ok_or_else(|| wrong("it names no host"))?;
    let has_port = authority.as_str().rsplit(']').next().is_some_and(|rest| rest.contains(':'));
    if has_port && authority.port_u16().is_none_or(|port| port == 0) {
        return Err(wrong("a port is 1 to 65535"));
    }
    if parsed.query().is_some() || !parsed.path().trim_matches('/').is_empty() {
        return Err(wrong("it ends with the port: paths are added here"));
    }
    Ok(format!("{scheme}://{authority}"))
}

/// The servers to ask, for commands that also work over the socket of a node, without a login.
#[derive(Args, Clone, Debug)]
pub(crate) struct Operator {
    #[command(flatten)]
    server: Server,
    /// Ask the node that runs in this data directory, over its socket: no login is needed
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    data_dir: Option<PathBuf>,
}

impl Operator {
    /// The server.
    pub(crate) fn server(&self) -> Server {
        Server { socket: self.data_dir.clone(), ..self.server.clone() }
    }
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
            assert_eq!(base(url).expect_err(url).exit, Exit::Usage, "{url}");
        }
    }
}
