//! The servers of a run, and whether they can be reached.

use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::Uri;
use rustls::ClientConfig;
use tokio::time::sleep;

use super::link::{Link, Protocol};
use crate::platform::auth::Hidden;
use crate::platform::boxed::join_all;
use crate::platform::text::redact;
use crate::storage::directory::ADMIN_SOCKET;
use crate::tools::client::{Cmd, InvalidTls, REDIS_PORT, TlsFiles, cmd};

/// Time between two attempts to reach the servers that are down.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A server that requests go to.
#[derive(Debug)]
pub(crate) struct Target {
    /// The URL that the user gave, without credentials.
    pub(super) url: String,
    /// Host and port.
    pub(super) authority: String,
    /// Path before that of the API.
    pub(super) base: String,
    pub(super) protocol: Protocol,
    /// The data directory whose socket replaces host and port.
    data_dir: Option<PathBuf>,
    is_encrypted: bool,
    /// TLS settings; `None` for plain TCP.
    tls: Option<Arc<ClientConfig>>,
    /// The token for this server, if any.
    pub(super) token: Option<Hidden<String>>,
    /// Whether the last attempt to connect failed.
    down: AtomicBool,
}

impl Target {
    /// The server at `url`. It counts as up until a connection fails.
    pub(crate) fn new(url: &str, protocol: Protocol) -> Result<Target, &'static str> {
        let uri: Uri = url.parse().map_err(|_| "invalid URL")?;
        let scheme = uri.scheme_str().unwrap_or_default();
        let is_redis = matches!(scheme, "redis" | "rediss");
        let is_encrypted = matches!(scheme, "https" | "rediss");
        match protocol {
            Protocol::Http if !matches!(scheme, "http" | "https") => {
                return Err("expected http://HOST:PORT or https://HOST:PORT");
            }
            Protocol::Resp if !is_redis && scheme != "http" => {
                return Err("--protocol resp expects redis://HOST:PORT or rediss://HOST:PORT");
            }
            Protocol::Http | Protocol::Resp => {}
        }
        let authority = uri.authority().ok_or("missing host")?;
        let port = match protocol {
            Protocol::Http => authority.port_u16().unwrap_or(if is_encrypted { 443 } else { 80 }),
            // The port of an `http://` URL is that of the HTTP API.
            Protocol::Resp => authority.port_u16().filter(|_| is_redis).unwrap_or(REDIS_PORT),
        };
        Ok(Target {
            url: redact(url),
            authority: format!("{}:{port}", authority.host()),
            base: uri.path().trim_end_matches('/').to_owned(),
            protocol,
            data_dir: None,
            is_encrypted,
            tls: None,
            token: None,
            down: AtomicBool::new(false),
        })
    }

    /// The node that runs in `directory`.
    pub(crate) fn local(directory: &Path) -> Target {
        let target = Target::new("http://localhost", Protocol::Http).expect("the URL is valid");
        let url = directory.join(ADMIN_SOCKET).display().to_string();
        Target { url, data_dir: Some(directory.to_owned()), ..target }
    }

    /// Sets the certificates and the token for this server.
    pub(crate) fn with(self, tls: &TlsFiles, token: Option<Hidden<String>>) -> Result<Target, InvalidTls> {
        let tls = self.is_encrypted.then(|| tls.config()).transpose()?.map(Arc::new);
        Ok(Target { tls, token, ..self })
    }

    /// Connects, and notes whether that worked.
    pub(super) async fn connect(&self) -> io::Result<Link> {
        let opened = self.open().await;
        self.down.store(opened.is_err(), Ordering::Relaxed);
        opened
    }

    async fn open(&self) -> io::Result<Link> {
        if let Some(directory) = &self.data_dir {
            return Link::local(directory).await;
        }
        let mut link = Link::open(&self.authority, self.protocol, self.tls.as_ref()).await?;
        if let (Protocol::Resp, Some(token)) = (self.protocol, &self.token) {
            // HTTP sends the token with each request.
            let request = Cmd::encode(&[cmd("AUTH").arg(&token.0).take()]);
            let (answers, _) = link.exchange(&request, 1).await.map_err(io::Error::other)?;
            if answers.iter().any(|answer| answer.status != 200) {
                return Err(io::Error::new(io::ErrorKind::PermissionDenied, "the server rejected the token"));
            }
        }
        Ok(link)
    }

    /// Whether the last attempt to connect failed.
    pub(crate) fn is_down(&self) -> bool {
        self.down.load(Ordering::Relaxed)
    }
}

pub(crate) fn urls<'a>(targets: impl IntoIterator<Item = &'a Target>) -> Vec<&'a str> {
    targets.into_iter().map(|target| target.url.as_str()).collect()
}

/// Tries the unreachable servers again periodically, once for all connections. Never returns.
pub(super) async fn retry_lost(targets: &[Target]) -> Infallible {
    loop {
        sleep(RETRY_DELAY).await;
        join_all(targets.iter().filter(|target| target.is_down()).map(Target::connect)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a valid URL is parsed, and an unusable one refused.
    #[test]
    fn urls() {
        let of = |url| Target::new(url, Protocol::Http).map(|target| (target.authority, target.base));
        assert_eq!(of("http://h:81/"), Ok(("h:81".to_owned(), String::new())));
        assert_eq!(of("http://[::1]/kv/"), Ok(("[::1]:80".to_owned(), "/kv".to_owned())));
        for url in ["", "nonsense", "redis://h", "h:80"] {
            assert!(of(url).is_err(), "{url:?}");
        }
        let resp = |url| Target::new(url, Protocol::Resp).map(|target| target.authority).ok();
        assert_eq!(resp("redis://h:81").as_deref(), Some("h:81"));
        assert_eq!(resp("http://h:8080").as_deref(), Some("h:6379"));
        assert_eq!(resp("https://h"), None);
    }
}
