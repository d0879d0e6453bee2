//! `user`, `token`, `login`, `logout`, `audit`.

use std::ffi::OsStr;
use std::path::Path;

use serde_json::{Value, json};

use crate::cli::arguments::accounts::{Audit, Grants, Login, PasswordSource, Role, Token, User};
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::{Answer, Call};
use crate::cli::client::http::call;
use crate::cli::client::tokens;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output::{self, Table};
use crate::cli::terminal::password::{self, Entered};
use crate::model::Timestamp;
use crate::platform::certificate::date;
use crate::platform::disk::{self, Disk, Real};
use crate::platform::text::shell_quoted;
use crate::tools::client::encoded;

/// Runs a `user` command.
pub(crate) fn user(command: &User) -> Result<Exit, Failure> {
    match command {
        User::List(server) => users(server),
        User::Add { name, role, grants, password, no_password, server } => {
            let mut user = json!({ "name": name, "role": role.name(), "grants": listed(grants) });
            if !no_password {
                user["password"] = password.chosen()?.into();
            }
            let added = ask(server, "POST", "/v1/users", Some(&user))?;
            report(server, &added, &format!("{} was added: {}", text(&added["name"]), text(&added["role"])))
        }
        User::Passwd { name: Some(name), password, server } => {
            let change = json!({ "password": password.chosen()? });
            let changed = ask(server, "PUT", &of_user(name), Some(&change))?;
            report(
                server,
                &changed,
                &format!("{name} has another password, and all their sessions have ended"),
            )
        }
        User::Passwd { name: None, password, server } => own_password(server, password),
        User::Role { name, role, grants, all_keys, server } => {
            let grants = listed(grants);
            let mut change = json!({ "role": role.name() });
            if *all_keys || grants.as_array().is_some_and(|grants| !grants.is_empty()) {
                change["grants"] = grants;
            }
            let changed = ask(server, "PUT", &of_user(name), Some(&change))?;
            report(server, &changed, &format!("{name}: {}", text(&changed["role"])))
        }
        User::Rm { name, server } => {
            ask(server, "DELETE", &of_user(name), None)?;
            report(server, &json!({ "name": name, "removed": true }), &format!("{name} was removed"))
        }
    }
}

/// Runs a `token` command.
pub(crate) fn token(command: &Token) -> Result<Exit, Failure> {
    let (Token::List { owner, .. } | Token::Create { owner, .. } | Token::Rm { owner, .. }) = command;
    let server = &owner.server;
    let Some(name) = &owner.login else {
        return manage_tokens(command, server, None);
    };
    let password = owner.password.known("Password: ")?;
    within_session(server, (name, &password), |server, cookie| manage_tokens(command, server, cookie))
}

fn manage_tokens(command: &Token, server: &Server, cookie: Option<&str>) -> Result<Exit, Failure> {
    let send = |method, path: &str, body: Option<&Value>| {
        let answer = request(server, method, path, body, cookie)?;
        match (&server.data_dir, cookie) {
            // The admin socket has no user, and so no tokens of its own.
            (Some(_), None) => answer.success_or_advise(" (with --data-dir, add --user NAME)"),
            _ => answer.success(),
        }
    };
    match command {
        Token::List { user, .. } => {
            list_tokens(server, &send("GET", &with_user("/v1/auth/tokens", user.as_deref()), None)?.json()?)
        }
        Token::Create { label, user, role, grants, ttl, output, .. } => {
            let mut new = new_token(label, *role, grants);
            if let Some(ttl) = ttl {
                new["ttl_ms"] = ttl.millis().into();
            }
            let create = || send("POST", &with_user("/v1/auth/tokens", user.as_deref()), Some(&new))?.json();
            let revoke = |path: &str| send("DELETE", path, None);
            match output {
                Some(file) => write_token(server, file, create, revoke),
                None => {
                    deliver(&create()?, revoke, |created| report(server, created, &text(&created["token"])))
                }
            }
        }
        Token::Rm { id, .. } => {
            send("DELETE", &format!("/v1/auth/tokens/{id}"), None)?;
            report(server, &json!({ "id": id, "removed": true }), &format!("token {id} was ended"))
        }
    }
}

/// Hands a new token to the user. If that fails, it revokes the token, so that no unknown token stays valid.
fn deliver<T>(
    created: &Value,
    revoke: impl FnOnce(&str) -> Result<Answer, Failure>,
    save: impl FnOnce(&Value) -> Result<T, Failure>,
) -> Result<T, Failure> {
    save(created).map_err(|mut failure| {
        let id = &created["credential"]["id"];
        if revoke(&format!("/v1/auth/tokens/{id}")).is_err() {
            failure.message +=
                &format!("; the new token is still valid: revoke it with `kvorum token rm {id}`");
        }
        failure
    })
}

/// The request for a token.
fn new_token(label: &str, role: Option<Role>, grants: &Grants) -> Value {
    let mut new = json!({ "label": label, "grants": listed(grants) });
    if let Some(role) = role.map(Role::name) {
        new["role"] = role.into();
    }
    new
}

/// Logs in, and keeps a token.
pub(crate) fn login(login: &Login) -> Result<Exit, Failure> {
    login.server.expect_url("pass it to the command you want to run")?;
    let name =
        login.name.clone().map_or_else(|| password::line("Name: ", "use --name and --password-file"), Ok)?;
    let password = login.password.known("Password: ")?;
    let host = std::env::var("HOSTNAME").unwrap_or_default();
    let mut new = new_token(format!("kvorum login {host}").trim_end(), login.role, &login.grants);
    new["ttl_ms"] = login.ttl.millis().into();
    let file = within_session(&login.server, (&name, &password), |server, cookie| {
        let created = request(server, "POST", "/v1/auth/tokens", Some(&new), cookie)?.success()?.json()?;
        let revoke = |path: &str| request(server, "DELETE", path, None, cookie)?.success();
        deliver(&created, revoke, |created| tokens::keep(server, created["token"].as_str()))
    })?;
    let file = file.display().to_string();
    let message = format!("logged in as {name}; the token is in {file}");
    report(&login.server, &json!({ "name": name, "file": file }), &message)
}

/// Ends the token that `login` kept.
pub(crate) fn logout(server: &Server) -> Result<Exit, Failure> {
    server.expect_url("there is no token to revoke")?;
    let ended = request(server, "POST", "/v1/auth/logout", None, None).and_then(Answer::success);
    // This machine forgets the token even if the server refuses.
    tokens::keep(server, None)?;
    ended?;
    report(server, &json!({ "logged_out": true }), "logged out")
}

/// Prints the audit trail.
pub(crate) fn audit(audit: &Audit) -> Result<Exit, Failure> {
    let server = &audit.server;
    let trail = ask(server, "GET", &format!("/v1/audit?limit={}", audit.limit), None)?;
    if server.json {
        return output::line(&trail.to_string());
    }
    let mut table = Table::new(["at", "action", "user", "about", "address"]);
    let row = |entry: &Value| {
        let [action, user, about, address] =
            ["action", "user", "about", "address"].map(|field| text(&entry[field]));
        [moment(&entry["at"]), action, user, about, address]
    };
    table.rows(&items(&trail).iter().map(row).collect::<Vec<_>>())
}

fn users(server: &Server) -> Result<Exit, Failure> {
    let mut table = Table::new(["name", "role", "keys", "password"]);
    let mut after = String::new();
    loop {
        let page = ask(server, "GET", &format!("/v1/users?limit=1000{after}"), None)?;
        if server.json {
            items(&page).iter().try_for_each(|user| output::line(&user.to_string()).map(drop))?;
        } else {
            let row = |user: &Value| {
                let password = if user["has_password"] == true { "yes" } else { "no" };
                [text(&user["name"]), text(&user["role"]), keys(user), password.to_owned()]
            };
            table.rows(&items(&page).iter().map(row).collect::<Vec<_>>())?;
        }
        let Some(next) = page["after"].as_str() else { return Ok(Exit::Done) };
        after = format!("&after={}", encoded(OsStr::new(next)));
    }
}

fn list_tokens(server: &Server, tokens: &Value) -> Result<Exit, Failure> {
    if server.json {
        return output::line(&tokens.to_string());
    }
    let mut table = Table::new(["id", "label", "role", "keys", "used at", "ends at"]);
    let row = |token: &Value| {
        let [id, label, role] = ["id", "label", "role"].map(|field| text(&token[field]));
        [id, label, role, keys(token), moment(&token["used_at"]), moment(&token["ends_at"])]
    };
    table.rows(&items(tokens).iter().map(row).collect::<Vec<_>>())
}

/// Makes a token and writes it to a file for a program. An existing file stays, because a program may use it.
fn write_token(
    server: &Server,
    file: &Path,
    create: impl FnOnce() -> Result<Value, Failure>,
    revoke: impl FnOnce(&str) -> Result<Answer, Failure>,
) -> Result<Exit, Failure> {
    let shown = file.display().to_string();
    let failed = |error: std::io::Error| Failure::new(Exit::Io, format!("{shown}: {error}"));
    let Some(name) = file.file_name().and_then(OsStr::to_str) else {
        return Err(Failure::new(Exit::Usage, format!("{shown} is not a file name")));
    };
    if Real.exists(file).map_err(failed)? {
        let kept = json!({ "file": shown, "created": false });
        return report(server, &kept, &format!("{shown} is there already and stays as it is"));
    }
    let created = create()?;
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    deliver(&created, revoke, |created| {
        let line = format!("{}\n", text(&created["token"]));
        disk::replace(&Real, parent, name, line.as_bytes()).map_err(failed)
    })?;
    let credential = &created["credential"];
    let written = json!({ "file": shown, "created": true, "credential": credential });
    report(server, &written, &format!("{shown}: token {}", credential["id"]))
}

/// Changes the caller's own password, for which the old one is needed.
fn own_password(server: &Server, source: &PasswordSource) -> Result<Exit, Failure> {
    server.expect_url("specify the user: kvorum user passwd NAME")?;
    let name = password::line("Name: ", "an admin can run `kvorum user passwd NAME --password-file FILE`")?;
    let none = PasswordSource { password_file: None };
    let old = none.known("Current password: ")?;
    let change = json!({ "old": old.text, "new": source.chosen()? });
    within_session(server, (&name, &old), |server, cookie| {
        request(server, "PUT", "/v1/auth/password", Some(&change), cookie)?.success()
    })?;
    let changed = json!({ "name": name, "changed": true });
    report(server, &changed, "your password was changed, and all your sessions have ended")
}

/// Logs in, does `work`, and logs out.
fn within_session<T>(
    server: &Server,
    (name, password): (&str, &Entered),
    work: impl FnOnce(&Server, Option<&str>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let log_in = |password: &str| {
        let login = json!({ "name": name, "password": password });
        request(server, "POST", "/v1/auth/login", Some(&login), Some(""))
    };
    let mut answer = log_in(&password.text)?;
    if let Some(verbatim) = password.verbatim.as_ref().filter(|_| answer.status == 401) {
        answer = log_in(verbatim)?;
    }
    let cookie = answer.cookie.clone();
    let is_wrong = answer.status == 401;
    answer.success().map_err(|mut failure| {
        if is_wrong {
            let name = shell_quoted(name);
            failure.message +=
                &format!("; to reset it, run `kvorum user passwd {name} --data-dir DIR` on a node");
        }
        failure
    })?;
    let done = work(server, cookie.as_deref());
    // If this fails, the session ends when its time is over.
    let _ = request(server, "POST", "/v1/auth/logout", None, cookie.as_deref());
    done
}

fn ask(server: &Server, method: &'static str, path: &str, body: Option<&Value>) -> Result<Value, Failure> {
    let answer = request(server, method, path, body, None)?.success()?;
    if answer.body.is_empty() { Ok(Value::Null) } else { answer.json() }
}

/// `cookie`: sent instead of the token.
fn request(
    server: &Server,
    method: &'static str,
    path: &str,
    body: Option<&Value>,
    cookie: Option<&str>,
) -> Result<Answer, Failure> {
    let bytes = body.map(|body| body.to_string().into_bytes()).unwrap_or_default();
    let headers = body.map(|_| ("Content-Type", "application/json".to_owned()));
    let cookie = cookie.map(|cookie| ("Cookie", cookie.to_owned()));
    let headers = headers.into_iter().chain(cookie).collect();
    call(server, &Call { method, path: path.to_owned(), headers, body: &bytes, ..Call::default() })
}

fn report(server: &Server, done: &Value, text: &str) -> Result<Exit, Failure> {
    output::line(&if server.json { done.to_string() } else { text.to_owned() })
}

fn of_user(name: &str) -> String {
    format!("/v1/users/{}", encoded(OsStr::new(name)))
}

fn with_user(path: &str, user: Option<&str>) -> String {
    let query = user.map(|user| format!("?user={}", encoded(OsStr::new(user))));
    format!("{path}{}", query.unwrap_or_default())
}

/// Key prefixes as the API takes them.
fn listed(grants: &Grants) -> Value {
    let of = |prefixes: &[String], access: &str| {
        prefixes.iter().map(|prefix| json!({ "prefix": prefix, "access": access })).collect::<Vec<_>>()
    };
    [of(&grants.read, "read"), of(&grants.write, "write")].concat().into()
}

/// Key prefixes for people.
fn keys(holder: &Value) -> String {
    if holder["has_acl_rules"] == true {
        return "as in ACL LIST".to_owned();
    }
    let grants = holder["grants"].as_array().map(Vec::as_slice).unwrap_or_default();
    let grant = |grant: &Value| {
        let prefix = grant["prefix"].as_str().or(grant["prefix_base64"].as_str()).unwrap_or_default();
        format!("{prefix}* ({})", text(&grant["access"]))
    };
    if grants.is_empty() { "all".to_owned() } else { grants.iter().map(grant).collect::<Vec<_>>().join(", ") }
}

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().map(Vec::as_slice).unwrap_or_default()
}

/// A time of the server's clock, for people.
fn moment(at: &Value) -> String {
    at.as_u64().map_or_else(|| text(at), |at| date(Timestamp(at)))
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => "-".to_owned(),
        value => value.to_string(),
    }
}
