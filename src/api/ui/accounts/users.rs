//! All users, for admins.

use askama::Template;
use poem::Response;

use super::access::{Choice, permissions, prefixes, role, roles};
use crate::api::ui::context::Context;
use crate::api::ui::fields::{Fields, link};
use crate::api::ui::frame::{Frame, Section, page, page_with, see_other};
use crate::api::ui::health::Tone;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::Moment;
use crate::model::{Role, UserName};
use crate::service::{Error, NewUser, UserChange, UserView};

/// Most users on a page.
const ROWS: usize = 50;

/// The page.
#[derive(Template)]
#[template(path = "users.html", config = "src/api/ui/templates/askama.toml")]
struct UsersPage {
    frame: Frame,
    notice: Option<Notice>,
    users: Vec<Row>,
    next: Option<String>,
    roles: Vec<Choice>,
    /// The form for a new user as it was typed, if it was refused.
    new: Fields,
}

/// A user.
struct Row {
    name: String,
    has_password: bool,
    has_acl_rules: bool,
    created: Moment,
    roles: Vec<Choice>,
    prefixes: String,
    remove: String,
}

/// Asks before a user is removed.
#[derive(Template)]
#[template(path = "remove_user.html", config = "src/api/ui/templates/askama.toml")]
struct RemovePage {
    frame: Frame,
    name: String,
}

/// Shows the users.
pub(in crate::api::ui) async fn users(context: &Context, visit: &Visit) -> Result<Response, Error> {
    render(context, visit, None).await
}

/// Adds a user.
pub(in crate::api::ui) async fn add(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let text = |name| visit.form.text(name).unwrap_or_default().to_owned();
    let permissions = match permissions(&visit.form) {
        Ok(permissions) => permissions,
        Err(what) => return render(context, visit, Some(Notice::wrong("Not added", what))).await,
    };
    let password = Some(text("password")).filter(|password| !password.is_empty()).map(Into::into);
    let new = NewUser { name: text("name").trim().to_owned(), password, permissions };
    let done = context.kv()?.accounts.add_user(&visit.caller, new).await;
    tell(context, visit, done.map(|user| format!("{} was added", user.name))).await
}

/// Changes the permissions or the password of a user.
pub(in crate::api::ui) async fn change(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(name) = name(visit.form.text("name")) else { return Ok(see_other("/users")) };
    let password = visit.form.text("password").filter(|password| !password.is_empty());
    let change = match (password, permissions(&visit.form)) {
        (Some(password), _) => UserChange { password: Some(password.into()), ..UserChange::default() },
        (None, Ok(permissions)) => {
            let (role, grants) = (Some(permissions.role()), Some(permissions.grants().to_vec()));
            UserChange { role, grants, password: None }
        }
        (None, Err(what)) => {
            return render(context, visit, Some(Notice::wrong("Not saved", what))).await;
        }
    };
    let done = context.kv()?.accounts.change_user(&visit.caller, &name, change).await;
    tell(context, visit, done.map(|user| format!("{} was changed", user.name))).await
}

/// Asks before a user is removed.
pub(in crate::api::ui) async fn confirm(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(name) = name(visit.query.text("name")) else { return Ok(see_other("/users")) };
    let name = context.kv()?.accounts.user(&visit.principal, &name).await?.name.to_string();
    Ok(page(&RemovePage { frame: Frame::new(context, visit, Section::Users).await, name }))
}

/// Removes a user.
pub(in crate::api::ui) async fn remove(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(name) = name(visit.form.text("name")) else { return Ok(see_other("/users")) };
    let done = context.kv()?.accounts.remove_user(&visit.caller, &name).await;
    tell(context, visit, done.map(|()| format!("{name} was removed"))).await
}

fn name(text: Option<&str>) -> Option<UserName> {
    UserName::new(text.unwrap_or_default().trim()).ok()
}

async fn tell(context: &Context, visit: &Visit, done: Result<String, Error>) -> Result<Response, Error> {
    let notice = match done {
        Ok(title) => Notice::new(Tone::Good, title, ""),
        Err(error) => Notice::of_write(&error),
    };
    render(context, visit, Some(notice)).await
}

async fn render(context: &Context, visit: &Visit, notice: Option<Notice>) -> Result<Response, Error> {
    let after = name(visit.query.text("after"));
    let mut found = context.kv()?.accounts.users(&visit.principal, after.as_ref(), ROWS + 1).await?;
    let has_more = found.len() > ROWS;
    found.truncate(ROWS);
    let last = found.last().filter(|_| has_more).map(|user| user.name.to_string());
    let now = context.gate.measure()?.at;
    let typed = visit.typed("/users/change", notice.as_ref());
    let row = |user: UserView| {
        let typed = Some(&typed).filter(|typed| typed.text("name") == Some(user.name.as_str()));
        let (chosen, text) = (typed.and_then(role), typed.and_then(|typed| typed.text("prefixes")));
        Row {
            name: user.name.to_string(),
            has_password: user.has_password,
            has_acl_rules: user.permissions.has_acl_rules(),
            created: Moment::new(user.created_at, now),
            roles: roles(chosen.unwrap_or(user.permissions.role()), Role::Admin),
            prefixes: text.map_or_else(|| prefixes(&user.permissions), str::to_owned),
            remove: link("/users/remove", &[("name", user.name.as_str().as_bytes())]),
        }
    };
    let new = visit.typed("/users/add", notice.as_ref());
    Ok(page_with(
        Notice::error(notice.as_ref()),
        &UsersPage {
            frame: Frame::new(context, visit, Section::Users).await,
            notice,
            users: found.into_iter().map(row).collect(),
            next: last.map(|last| link("/users", &[("after", last.as_bytes())])),
            roles: roles(role(&new).unwrap_or(Role::Editor), Role::Admin),
            new,
        },
    ))
}
