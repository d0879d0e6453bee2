//! Logging in and out, and making an account.

use askama::Template;
use poem::Response;

use crate::api::ui::context::Context;
use crate::api::ui::fields::link;
use crate::api::ui::frame::{Frame, Section, own_path, page_with, see_other};
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::service::{Credentials, Door, Error, SessionChange};

/// The page to log in or to make an account.
#[derive(Template)]
#[template(path = "door.html", config = "src/api/ui/templates/askama.toml")]
struct DoorPage {
    frame: Frame,
    notice: Option<Notice>,
    /// Whether the page makes an account.
    is_new: bool,
    /// Whether that is the first account.
    is_first: bool,
    may_register: bool,
    /// The name as typed.
    name: String,
    /// Whether the browser shall remember the login.
    remembers: bool,
    /// The path to open after the login.
    to: String,
}

/// The page to log in.
pub(in crate::api::ui) async fn login(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let to = own_path(visit.query.text("to").unwrap_or_default());
    let is_known = context.kv()?.knows(&visit.principal).is_ok();
    if is_known { Ok(see_other(to)) } else { show(context, visit, false, None).await }
}

/// The page to make an account.
pub(in crate::api::ui) async fn register(context: &Context, visit: &Visit) -> Result<Response, Error> {
    match context.kv()?.door() {
        Door { may_register: true, .. } => show(context, visit, true, None).await,
        _ => Ok(see_other("/login")),
    }
}

/// Logs in.
pub(in crate::api::ui) async fn log_in(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let begun = context.kv()?.login(&visit.caller.origin, credentials(visit)).await;
    enter(context, visit, false, begun).await
}

/// Makes an account and logs in.
pub(in crate::api::ui) async fn sign_up(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let begun = context.kv()?.accounts.register(&visit.caller.origin, credentials(visit)).await;
    enter(context, visit, true, begun).await
}

/// Logs out, on all nodes.
pub(in crate::api::ui) async fn log_out(context: &Context, visit: &Visit) -> Result<Response, Error> {
    match context.kv()?.accounts.logout(&visit.caller).await {
        Ok(ended) => Ok(with(see_other("/login"), ended)),
        // The session has ended already.
        Err(Error::Unauthenticated) => Ok(see_other("/login")),
        Err(error) => Err(error),
    }
}

/// Adds a change of the browser's session to a response. `http` makes a cookie of it.
pub(super) fn with(mut response: Response, change: SessionChange) -> Response {
    response.extensions_mut().insert(change);
    response
}

fn credentials(visit: &Visit) -> Credentials {
    let text = |name| visit.form.text(name).unwrap_or_default().to_owned();
    let remember = visit.form.bytes("remember").is_some();
    Credentials { name: text("name").trim().to_owned(), password: text("password").into(), remember }
}

async fn enter(
    context: &Context,
    visit: &Visit,
    is_new: bool,
    begun: Result<SessionChange, Error>,
) -> Result<Response, Error> {
    match begun {
        Ok(change) => Ok(with(see_other(own_path(visit.form.text("to").unwrap_or_default())), change)),
        Err(error) => show(context, visit, is_new, Some(Notice::of(&error))).await,
    }
}

async fn show(
    context: &Context,
    visit: &Visit,
    is_new: bool,
    notice: Option<Notice>,
) -> Result<Response, Error> {
    let Door { may_register, has_users, .. } = context.kv()?.door();
    let to = visit.form.text("to").or_else(|| visit.query.text("to")).unwrap_or_default();
    Ok(page_with(
        Notice::error(notice.as_ref()),
        &DoorPage {
            frame: Frame::new(context, visit, Section::Elsewhere).await,
            notice,
            is_new,
            is_first: !has_users,
            may_register,
            name: visit.form.shown("name").to_owned(),
            remembers: visit.form.bytes("remember").is_some(),
            to: own_path(to).to_owned(),
        },
    ))
}

/// Redirects to the login page, which leads back to this one.
pub(in crate::api::ui) fn ask_in(visit: &Visit) -> Response {
    see_other(&link("/login", &[("to", visit.here.as_bytes())]))
}
