//! One's own account: sessions, tokens and the password.

use askama::Template;
use poem::Response;

use super::access::{Choice, permissions, prefixes, role, roles};
use super::door::with;
use crate::api::ui::context::Context;
use crate::api::ui::fields::Fields;
use crate::api::ui::frame::{Frame, Section, page_with, see_other};
use crate::api::ui::health::Tone;
use crate::api::ui::life::Life;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{Moment, span};
use crate::model::{CredentialId, Role, Timestamp};
use crate::service::{CredentialView, Error, NewToken, SessionChange};

/// The page.
#[derive(Template)]
#[template(path = "account.html", config = "src/api/ui/templates/askama.toml")]
struct AccountPage {
    frame: Frame,
    notice: Option<Notice>,
    /// A new token, which is shown once.
    token: Option<String>,
    role: Role,
    prefixes: String,
    sessions: Vec<Held>,
    tokens: Vec<Held>,
    roles: Vec<Choice>,
    /// The form for a new token as it was typed, if it was refused.
    new: Fields,
}

/// A session or a token.
struct Held {
    id: u64,
    label: String,
    /// The short name of a session's browser.
    browser: String,
    is_current: bool,
    permissions: String,
    used: Moment,
    /// Time until it ends if nobody uses it any more.
    left: Option<String>,
}

/// Shows the account.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    render(context, visit, None, None).await
}

/// Ends a session or a token.
pub(in crate::api::ui) async fn revoke(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(id) = visit.form.number("id").map(CredentialId) else { return Ok(see_other("/account")) };
    let done = context.kv()?.accounts.revoke(&visit.caller, id).await;
    tell(context, visit, done, "Revoked", "All nodes reject it from now on.").await
}

/// Ends all sessions but this one.
pub(in crate::api::ui) async fn revoke_others(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let done = context.kv()?.accounts.revoke_others(&visit.caller).await;
    tell(context, visit, done, "Logged out everywhere else", "").await
}

/// Makes a token.
pub(in crate::api::ui) async fn create_token(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let wrong = |text: String| Notice::wrong("Token not created", text);
    let (permissions, lifetime) = match (permissions(&visit.form), Life::of_form(&visit.form).ttl()) {
        (Ok(permissions), Ok(lifetime)) => (permissions, lifetime),
        (Err(what), _) | (_, Err(what)) => return render(context, visit, Some(wrong(what)), None).await,
    };
    let label = visit.form.text("label").unwrap_or_default().to_owned();
    let new = NewToken { label, permissions, lifetime };
    match context.kv()?.accounts.create_token(&visit.caller, None, new).await {
        Ok((_, token)) => render(context, visit, None, Some(token.0)).await,
        Err(error) => render(context, visit, Some(Notice::of_write(&error)), None).await,
    }
}

/// Changes the password, and ends all other sessions.
pub(in crate::api::ui) async fn change_password(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let text = |name| visit.form.text(name).unwrap_or_default().to_owned();
    match context.kv()?.accounts.change_password(&visit.caller, text("old").into(), text("new").into()).await
    {
        Ok(change) => Ok(with(see_other("/account?done=password"), change)),
        Err(error) => render(context, visit, Some(Notice::of_write(&error)), None).await,
    }
}

async fn tell(
    context: &Context,
    visit: &Visit,
    done: Result<(), Error>,
    title: &str,
    text: &str,
) -> Result<Response, Error> {
    let notice = match done {
        Ok(()) => Notice::new(Tone::Good, title, text),
        Err(error) => Notice::of_write(&error),
    };
    match render(context, visit, Some(notice), None).await {
        // The request has ended its own session.
        Err(Error::Unauthenticated) => Ok(with(see_other("/login"), SessionChange::End)),
        other => other,
    }
}

async fn render(
    context: &Context,
    visit: &Visit,
    notice: Option<Notice>,
    token: Option<String>,
) -> Result<Response, Error> {
    let kv = context.kv()?;
    let Some(user) = kv.accounts.me(&visit.principal).await?.user else { return Ok(see_other("/register")) };
    let held = kv.accounts.credentials(&visit.principal, None).await?;
    let now = context.gate.measure()?.at;
    let (sessions, tokens): (Vec<_>, Vec<_>) = held.into_iter().partition(|held| held.kind.is_session());
    let shown = |held: Vec<CredentialView>| held.into_iter().map(|held| Held::of(held, now)).collect();
    let done = visit.query.text("done") == Some("password");
    let changed =
        done.then(|| Notice::new(Tone::Good, "Password changed", "Your other sessions are logged out."));
    let new = visit.typed("/account/token", notice.as_ref());
    Ok(page_with(
        Notice::error(notice.as_ref()),
        &AccountPage {
            frame: Frame::new(context, visit, Section::Elsewhere).await,
            notice: notice.or(changed),
            token,
            role: user.permissions.role(),
            prefixes: prefixes(&user.permissions),
            sessions: shown(sessions),
            tokens: shown(tokens),
            roles: roles(role(&new).unwrap_or(Role::Reader), user.permissions.role()),
            new,
        },
    ))
}

/// The browser and the system that a `User-Agent` names, or all of it if it names none that is known.
fn browser(agent: &str) -> String {
    // Most browsers also name those that they descend from. The last of the family comes first.
    let browsers = [
        ("Edg/", "Edge"),
        ("OPR/", "Opera"),
        ("Firefox/", "Firefox"),
        ("Chrome/", "Chrome"),
        ("Safari/", "Safari"),
    ];
    let systems = [
        ("Windows", "Windows"),
        ("Android", "Android"),
        ("iPhone", "iPhone"),
        ("iPad", "iPad"),
        ("Mac OS", "macOS"),
        ("Linux", "Linux"),
    ];
    let named = |names: &[(&str, &'static str)]| {
        names.iter().find(|(part, _)| agent.contains(part)).map(|(_, name)| *name)
    };
    match (named(&browsers), named(&systems)) {
        (Some(browser), Some(system)) => format!("{browser} on {system}"),
        _ => agent.to_owned(),
    }
}

impl Held {
    fn of(held: CredentialView, now: Timestamp) -> Held {
        let prefixes = prefixes(&held.permissions);
        let only = if prefixes.is_empty() { String::new() } else { format!(" of {prefixes}") };
        Held {
            id: held.id.0,
            label: held.label.to_string(),
            browser: browser(&held.label),
            is_current: held.is_current,
            permissions: format!("{}{only}", held.permissions.role()),
            used: Moment::new(held.used_at, now),
            left: held.ends_at.map(|end| span(end.millis_since(now))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_browser_has_its_common_name() {
        let edge = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 Chrome/130.0 Safari/537.36 Edg/130.0";
        let phone = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1 Version/18.0 Safari/604.1";
        assert_eq!(
            [edge, phone, "kvorum/0.1.0"].map(browser),
            ["Edge on Windows", "Safari on iPhone", "kvorum/0.1.0"]
        );
    }
}
