//! Routes addresses to pages.

use std::sync::Arc;

use poem::endpoint::BoxEndpoint;
use poem::error::{MethodNotAllowedError, NotFoundError};
use poem::http::{HeaderValue, Method, StatusCode, header};
use poem::{Endpoint, EndpointExt, Request, Response, Result};

use super::context::{Context, Redis};
use super::frame::{nowhere, own_path, see_other, trouble, wants_page};
use super::health::Pulse;
use super::visit::{THEME_COOKIE, Theme, Visit};
use super::{accounts, analysis, assets, cluster, console, events, keys, live, long_keys, slow, stats};
use crate::platform::boxed::boxed;
use crate::platform::text::UndoCommand;
use crate::service::{Error, Gate};

/// Seconds for which a browser remembers a theme: a year.
const REMEMBERED_S: u32 = 365 * 24 * 3_600;

/// All pages of the dashboard.
pub(crate) struct Pages {
    context: Arc<Context>,
}

/// The paths of the pages.
const PAGES: &[&str] = &[
    "/",
    "/account",
    "/analysis",
    "/analysis/steps",
    "/audit",
    "/cluster",
    "/cluster/remove",
    "/console",
    "/console/commands",
    "/events",
    "/events/stream",
    "/keys",
    "/keys/clear",
    "/live",
    "/login",
    "/register",
    "/slow",
    "/stats",
    "/stats/compact",
    "/stats/series",
    "/users",
    "/users/remove",
];

/// The paths that take forms.
const FORMS: &[&str] = &[
    "/account/password",
    "/account/revoke",
    "/account/revoke-others",
    "/account/token",
    "/analysis/rule",
    "/cluster/add",
    "/cluster/promote",
    "/cluster/remove",
    "/cluster/settings",
    "/cluster/transfer",
    "/console",
    "/keys/clear",
    "/keys/collection/delete",
    "/keys/collection/expire",
    "/keys/delete",
    "/keys/element/find",
    "/keys/element/remove",
    "/keys/element/save",
    "/keys/element/view",
    "/keys/save",
    "/keys/view",
    "/login",
    "/logout",
    "/register",
    "/stats/compact",
    "/theme",
    "/users/add",
    "/users/change",
    "/users/remove",
];

/// The media type of a form.
const FORM: &str = "application/x-www-form-urlencoded";

impl Pages {
    /// The pages of the node behind `gate`. `redis` is its listener for Redis clients, if it has one.
    pub(crate) fn endpoint(gate: Arc<Gate>, redis: Option<Redis>, undo: UndoCommand) -> BoxEndpoint<'static> {
        let listeners = Arc::default();
        Pages { context: Arc::new(Context { gate, pulse: Pulse::default(), redis, undo, listeners }) }.boxed()
    }

    /// Whether a path of the dashboard starts with this segment.
    pub(crate) fn has_root(segment: &str) -> bool {
        PAGES.iter().chain(FORMS).chain(&[assets::ROOT]).any(|path| path.split('/').nth(1) == Some(segment))
    }

    async fn read(&self, path: &str, visit: &Visit) -> Result<Response, Error> {
        let context = &self.context;
        match path {
            "/account" => accounts::show(context, visit).await,
            "/analysis" => analysis::show(context, visit).await,
            "/analysis/steps" => analysis::steps(context, visit),
            "/audit" => accounts::audit(context, visit).await,
            "/cluster" => cluster::show(context, visit).await,
            "/cluster/remove" => cluster::confirm(context, visit).await,
            "/console" => console::show(context, visit).await,
            "/console/commands" => console::table(context, visit),
            "/events" => events::show(context, visit).await,
            "/events/stream" => events::stream(context, visit),
            "/keys" => keys::show(context, visit).await,
            "/keys/clear" => keys::count(context, visit).await,
            "/live" => live::events(context, visit),
            "/login" => accounts::login(context, visit).await,
            "/register" => accounts::register(context, visit).await,
            "/slow" => slow::show(context, visit).await,
            "/stats" => stats::show(context, visit).await,
            "/stats/compact" => stats::confirm(context, visit).await,
            "/stats/series" => stats::series(context, visit).await,
            "/users" => accounts::users(context, visit).await,
            "/users/remove" => accounts::confirm(context, visit).await,
            // The browser has reloaded the response to a form.
            _ if path.starts_with("/account") => Ok(see_other("/account")),
            _ if path.starts_with("/analysis") => Ok(see_other("/analysis")),
            _ if path.starts_with("/users") => Ok(see_other("/users")),
            _ if path.starts_with("/cluster") => Ok(see_other("/cluster")),
            _ => Ok(see_other("/keys")),
        }
    }

    async fn write(&self, path: &str, visit: &Visit) -> Result<Response, Error> {
        let context = &self.context;
        let response = match path {
            "/account/password" => boxed(accounts::change_password(context, visit)),
            "/account/revoke" => boxed(accounts::revoke(context, visit)),
            "/account/revoke-others" => boxed(accounts::revoke_others(context, visit)),
            "/account/token" => boxed(accounts::create_token(context, visit)),
            "/analysis/rule" => boxed(analysis::set_rule(context, visit)),
            "/cluster/add" => boxed(cluster::add(context, visit)),
            "/cluster/promote" => boxed(cluster::promote(context, visit)),
            "/cluster/remove" => boxed(cluster::remove(context, visit)),
            "/cluster/settings" => boxed(cluster::configure(context, visit)),
            "/cluster/transfer" => boxed(cluster::transfer(context, visit)),
            "/console" => boxed(console::submit(context, visit)),
            "/keys/clear" => boxed(keys::clear(context, visit)),
            "/keys/collection/delete" => boxed(keys::delete_collection(context, visit)),
            "/keys/collection/expire" => boxed(keys::expire(context, visit)),
            "/keys/delete" => boxed(keys::delete(context, visit)),
            "/keys/element/find" => boxed(keys::find_element(context, visit)),
            "/keys/element/remove" => boxed(keys::remove_element(context, visit)),
            "/keys/element/save" => boxed(keys::save_element(context, visit)),
            "/keys/element/view" => boxed(keys::view_element(context, visit)),
            "/keys/save" => boxed(keys::save(context, visit)),
            "/keys/view" => boxed(keys::view(context, visit)),
            "/login" => boxed(accounts::log_in(context, visit)),
            "/logout" => boxed(accounts::log_out(context, visit)),
            "/register" => boxed(accounts::sign_up(context, visit)),
            "/stats/compact" => boxed(stats::compact(context, visit)),
            "/users/add" => boxed(accounts::add(context, visit)),
            "/users/change" => boxed(accounts::change(context, visit)),
            "/users/remove" => boxed(accounts::remove(context, visit)),
            _ => return Ok(remember_theme(visit)),
        };
        response.await
    }

    async fn answer(&self, request: &mut Request, visit: &mut Visit) -> Result<Response, Error> {
        let path = request.uri().path().to_owned();
        long_keys::expand(&self.context.gate, visit).await?;
        if *request.method() != Method::POST {
            return self.read(&path, visit).await;
        }
        let coding = request.headers().get(header::CONTENT_TYPE).and_then(|coding| coding.to_str().ok());
        if coding.is_none_or(|coding| !coding.starts_with(FORM)) {
            return Err(Error::InvalidArgument(format!("expected a form: {FORM}")));
        }
        let _room = visit.read_form(request, &self.context.gate).await?;
        self.write(&path, visit).await
    }
}

impl Endpoint for Pages {
    type Output = Response;

    async fn call(&self, mut request: Request) -> Result<Response> {
        let path = request.uri().path();
        if let Some(file) = assets::find(path) {
            return Ok(file);
        }
        let (is_page, takes_forms) = (PAGES.contains(&path), FORMS.contains(&path));
        let is_known = match *request.method() {
            Method::GET | Method::HEAD => is_page || takes_forms,
            Method::POST => takes_forms,
            _ => false,
        };
        let mut visit = Visit::of(&request, &self.context.gate);
        if !is_known {
            return match is_page {
                true => Err(MethodNotAllowedError.into()),
                false if wants_page(&request) => Ok(nowhere(&self.context, &visit).await),
                false => Err(NotFoundError.into()),
            };
        }
        let has_form = *request.method() == Method::POST;
        match self.answer(&mut request, &mut visit).await {
            Ok(response) => Ok(response),
            // A redirect would drop the form.
            Err(Error::Unauthenticated) if wants_page(&request) && !has_form => Ok(accounts::ask_in(&visit)),
            Err(error) if wants_page(&request) => Ok(trouble(&self.context, &visit, error, has_form).await),
            // Programs get no page: `http` makes a problem document of the error, with a status of its own.
            Err(error) => Err(poem::Error::new(error, StatusCode::INTERNAL_SERVER_ERROR)),
        }
    }
}

/// Makes the browser remember a theme, or follow the system again.
fn remember_theme(visit: &Visit) -> Response {
    let theme = visit.form.text("theme").and_then(Theme::named);
    let (value, age_s) = theme.map_or(("", 0), |theme| (theme.name(), REMEMBERED_S));
    let path = if visit.base.is_empty() { "/" } else { &visit.base };
    let cookie = format!("{THEME_COOKIE}={value}; Path={path}; Max-Age={age_s}; SameSite=Lax");
    let mut response = see_other(own_path(visit.form.text("back").unwrap_or_default()));
    if let Ok(cookie) = HeaderValue::try_from(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
    response
}
