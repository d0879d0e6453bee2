//! The frame around the content of every page, and the response that carries a page.

use askama::Template;
use poem::http::{HeaderName, HeaderValue, StatusCode, header};
use poem::{Request, Response};

use super::assets;
use super::context::Context;
use super::health::{Health, Tone};
use super::notice::Notice;
use super::visit::Visit;
use crate::model::Role;
use crate::service::{Code, Consistency, Error, UserView};

/// Lets a page load from this server and send forms to it, nothing else.
const POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
     base-uri 'none'; frame-ancestors 'none'",
);

/// A page that opens another one shares nothing with it.
const OPENER_POLICY: HeaderName = HeaderName::from_static("cross-origin-opener-policy");

/// The parts of the dashboard, as the navigation shows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Section {
    Keys,
    Console,
    Events,
    Memory,
    Stats,
    Cluster,
    Slow,
    Users,
    Audit,
    /// A page outside the navigation.
    Elsewhere,
}

/// A link of the navigation.
pub(super) struct Destination {
    pub(super) name: &'static str,
    pub(super) path: &'static str,
    pub(super) is_here: bool,
}

/// The frame around the content of a page.
pub(super) struct Frame {
    /// The base path. Templates put it before every link; `http` does that for redirects.
    pub(super) base: String,
    pub(super) theme: Option<&'static str>,
    /// The address of the page. The browser returns to it after a change of theme.
    pub(super) here: String,
    /// `None` if the visitor has to log in first.
    pub(super) health: Option<Health>,
    /// The logged-in user.
    pub(super) user: Option<UserView>,
    /// Whether everybody may do everything without an account.
    pub(super) is_open: bool,
    pub(super) lacks_leader: bool,
    section: Section,
}

impl Frame {
    pub(super) async fn new(context: &Context, visit: &Visit, section: Section) -> Frame {
        let (health, user, is_open) = match context.kv() {
            Ok(kv) => {
                let is_known = kv.knows(&visit.principal).is_ok();
                let health = if is_known { Some(context.pulse.health(kv).await) } else { None };
                (health, kv.known_user(&visit.principal), !kv.door().must_log_in)
            }
            Err(_) => (Some(Health::starting()), None, false),
        };
        let theme = visit.theme.map(|theme| theme.name());
        let lacks_leader = context.kv().is_ok() && context.consistency() == Consistency::Stale;
        Frame {
            lacks_leader,
            base: visit.base.clone(),
            theme,
            here: visit.here.clone(),
            health,
            user,
            is_open,
            section,
        }
    }

    pub(super) fn is_admin(&self) -> bool {
        self.user.as_ref().is_some_and(|user| user.permissions.role() == Role::Admin)
    }

    pub(super) fn destinations(&self) -> Vec<Destination> {
        let all = [
            ("Keys", "/keys", Section::Keys),
            ("Console", "/console", Section::Console),
            ("Live", "/events", Section::Events),
            ("Memory", "/analysis", Section::Memory),
            ("Stats", "/stats", Section::Stats),
            ("Cluster", "/cluster", Section::Cluster),
            ("Slow log", "/slow", Section::Slow),
            ("Users", "/users", Section::Users),
            ("Audit", "/audit", Section::Audit),
        ];
        let count = match (&self.health, self.is_admin()) {
            (None, _) => 0,
            // The last two are for admins.
            (Some(_), false) => all.len() - 2,
            (Some(_), true) => all.len(),
        };
        let destination =
            |(name, path, section)| Destination { name, path, is_here: section == self.section };
        all.into_iter().take(count).map(destination).collect()
    }

    pub(super) fn asset(&self, name: &str) -> String {
        format!("{}{}", self.base, assets::address(name))
    }

    pub(super) fn version(&self) -> &'static str {
        env!("CARGO_PKG_VERSION")
    }
}

/// A page that only shows an error.
#[derive(Template)]
#[template(path = "trouble.html", config = "src/api/ui/templates/askama.toml")]
struct Trouble {
    frame: Frame,
    notice: Notice,
    retry: Retry,
}

/// How a visitor gets past an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Retry {
    /// A retry does not help.
    Never,
    /// The page loads itself again.
    ByItself,
    /// Loading the page again sends the form again. It must not load itself: that would drop the form.
    WithForm,
    /// The same, after a login in another window.
    AfterLogin,
}

/// Responds with a page.
pub(super) fn page(template: &impl Template) -> Response {
    let html = match template.render() {
        Ok(html) => html,
        Err(error) => {
            tracing::error!(%error, "failed to render a page");
            return Response::builder().status(StatusCode::INTERNAL_SERVER_ERROR).finish();
        }
    };
    Response::builder()
        .header(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"))
        .header(header::CONTENT_SECURITY_POLICY, POLICY)
        // Browsers send the origin of a form only if the page's referrer policy allows it.
        .header(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"))
        .header(OPENER_POLICY, HeaderValue::from_static("same-origin"))
        .body(html)
}

/// Responds with a page that shows `error`, if there is one. `http` gives it the status that the API has for the error.
pub(super) fn page_with(error: Option<Error>, template: &impl Template) -> Response {
    let mut response = page(template);
    if let Some(error) = error {
        response.extensions_mut().insert(error);
    }
    response
}

/// Responds with an error instead of a page. `has_form`: the browser has sent a form.
pub(super) async fn trouble(context: &Context, visit: &Visit, error: Error, has_form: bool) -> Response {
    let is_passing = matches!(error.code(), Code::Unavailable | Code::NoLeader | Code::Overloaded);
    let retry = match has_form {
        true if is_passing => Retry::WithForm,
        true if error == Error::Unauthenticated => Retry::AfterLogin,
        false if is_passing => Retry::ByItself,
        _ => Retry::Never,
    };
    let frame = Frame::new(context, visit, Section::Elsewhere).await;
    // Not `of_write`: the write may have succeeded, and only the page about it failed.
    let notice = Notice::of(if is_passing && frame.lacks_leader { &Error::NoLeader } else { &error });
    page_with(Some(error), &Trouble { frame, notice, retry })
}

/// Responds that there is no such page.
pub(super) async fn nowhere(context: &Context, visit: &Visit) -> Response {
    let frame = Frame::new(context, visit, Section::Elsewhere).await;
    let notice = Notice::new(Tone::Bad, "Page not found", "Use the navigation above.");
    page_with(Some(Error::NotFound(None)), &Trouble { frame, notice, retry: Retry::Never })
}

/// Returns a path of this server unchanged, and `/` for any other address.
pub(super) fn own_path(path: &str) -> &str {
    let is_own = path.starts_with('/') && !path.starts_with("//") && !path.contains(['\\', '\t', '\r', '\n']);
    if is_own { path } else { "/" }
}

/// Redirects the browser with status 303: it sends a GET.
pub(super) fn see_other(to: &str) -> Response {
    let to = HeaderValue::try_from(to).unwrap_or_else(|_| HeaderValue::from_static("/"));
    Response::builder().status(StatusCode::SEE_OTHER).header(header::LOCATION, to).finish()
}

/// Whether the client wants a page for people, not a document for programs.
pub(super) fn wants_page(request: &Request) -> bool {
    let accept = request.headers().get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    accept.is_some_and(|accept| accept.contains("text/html"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: no form redirects a browser to another site.
    #[test]
    fn a_browser_is_only_sent_to_pages_of_this_server() {
        assert_eq!(own_path("/keys?prefix=//a"), "/keys?prefix=//a");
        for path in
            ["", "//evil.example", "/\\evil.example", "https://evil.example", "/\t/evil.example", "keys"]
        {
            assert_eq!(own_path(path), "/", "{path}");
        }
    }
}
