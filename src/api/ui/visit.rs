//! A request of a browser, read once.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use poem::http::header;
use poem::{Body, Request};
use tokio::time::timeout;

use super::fields::Fields;
use super::notice::Notice;
use crate::model::{Bookmark, Principal};
use crate::platform::net::Watch;
use crate::service::{Error, Forwarded, Gate, MemoryBudget, Requester, Reservation};

/// Longest form: three times the longest value that a page can edit, and room for the other fields.
const MAX_FORM_BYTES: u64 = 4 << 20;

/// Longest form of a visitor who is not logged in: a name and a password.
const MAX_STRANGERS_BYTES: u64 = 16 << 10;

/// Longest time for a form to arrive.
const FORM_TIMEOUT: Duration = Duration::from_secs(30);

/// The cookie that holds the browser's theme.
pub(super) const THEME_COOKIE: &str = "kvorum_theme";

/// Light or dark, whatever the system prefers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Theme {
    Light,
    Dark,
}

impl Theme {
    pub(super) fn named(name: &str) -> Option<Theme> {
        [Theme::Light, Theme::Dark].into_iter().find(|theme| theme.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Theme::Light => "light",
            Theme::Dark => "dark",
        }
    }
}

/// A browser's request.
pub(super) struct Visit {
    /// Path and query, to return to this page.
    pub(super) here: String,
    /// The fields of the address.
    pub(super) query: Fields,
    /// The fields of the form.
    pub(super) form: Fields,
    /// This server as the browser addresses it: `http://localhost:8080` or `https://example.com/kv`.
    pub(super) origin: String,
    /// The prefix of all paths behind a reverse proxy, such as `/kv`, or empty.
    pub(super) base: String,
    /// The chosen theme. `None` follows the system.
    pub(super) theme: Option<Theme>,
    /// The principal and its origin.
    pub(super) caller: Requester,
    /// The same as [`Requester::principal`].
    pub(super) principal: Principal,
    /// The position before the request reads anything; `None` while the node starts.
    pub(super) position: Option<Bookmark>,
}

impl Visit {
    /// Reads a request, but not its form.
    pub(super) fn of(request: &Request, gate: &Gate) -> Visit {
        let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
        let cookies = header(header::COOKIE).unwrap_or_default().split(';').map(str::trim);
        let mut themes = cookies.filter_map(|cookie| cookie.strip_prefix(THEME_COOKIE)?.strip_prefix('='));
        let authority = request.uri().authority().map(|authority| authority.as_str());
        let forwarded = request.extensions().get::<Forwarded>().cloned().unwrap_or_default();
        let scheme = if forwarded.is_https { "https" } else { request.scheme().as_str() };
        let host = forwarded
            .host
            .as_deref()
            .or(authority)
            .or_else(|| header(header::HOST))
            .unwrap_or("127.0.0.1:8080");
        let caller = Requester::of(request.extensions().get(), request.extensions().get());
        Visit {
            here: request.uri().path_and_query().map_or("/", |here| here.as_str()).to_owned(),
            query: Fields::parse(request.uri().query().unwrap_or_default().as_bytes()),
            form: Fields::default(),
            origin: format!("{scheme}://{host}{}", forwarded.base_path),
            base: forwarded.base_path,
            theme: themes.next().and_then(Theme::named),
            principal: caller.principal,
            caller,
            position: gate.kv().ok().map(|kv| kv.watches.position()),
        }
    }

    /// The fields of the form that was sent to `path`, if the page shows an error: the form comes back as it was typed.
    pub(super) fn typed(&self, path: &str, notice: Option<&Notice>) -> Fields {
        let is_refused = self.here == path && Notice::error(notice).is_some();
        if is_refused { self.form.clone() } else { Fields::default() }
    }

    /// Reads the form in the request's body. The reservation holds its memory.
    pub(super) async fn read_form<'a>(
        &mut self,
        request: &mut Request,
        gate: &'a Gate,
    ) -> Result<Reservation<'a>, Error> {
        let watch = request.extensions().get::<Arc<Watch>>().cloned();
        let is_known = gate.kv()?.knows(&self.principal).is_ok();
        let limit_bytes = if is_known { MAX_FORM_BYTES } else { MAX_STRANGERS_BYTES };
        let length = request.headers().get(header::CONTENT_LENGTH);
        let length: Option<u64> = length.and_then(|length| length.to_str().ok()?.parse().ok());
        if length.is_some_and(|length| length > limit_bytes) {
            return Err(Error::BodyTooLarge { limit_bytes });
        }
        let memory = if is_known { gate.memory() } else { gate.login_memory() };
        if let Some(watch) = &watch {
            watch.reads_body();
        }
        let late = |_| Err(Error::InvalidArgument("timed out reading the form".to_owned()));
        let body =
            timeout(FORM_TIMEOUT, read(request.take_body(), limit_bytes, memory)).await.unwrap_or_else(late);
        if let Some(watch) = &watch {
            watch.read_body(body.is_ok());
        }
        let (body, reservation) = body?;
        self.form = Fields::parse(&body);
        Ok(reservation)
    }
}

/// Reads a body. Only bytes that have arrived count against `memory`: announcing a length costs a client nothing.
async fn read(
    body: Body,
    limit_bytes: u64,
    memory: &MemoryBudget,
) -> Result<(Vec<u8>, Reservation<'_>), Error> {
    let mut chunks = pin!(body.into_bytes_stream());
    let mut reservation = Reservation::default();
    let mut form = Vec::new();
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|_| Error::InvalidArgument("the form is incomplete".to_owned()))?;
        if (form.len() + chunk.len()) as u64 > limit_bytes {
            return Err(Error::BodyTooLarge { limit_bytes });
        }
        memory.reserve(&mut reservation, chunk.len() as u64)?;
        form.extend_from_slice(&chunk);
    }
    Ok((form, reservation))
}
