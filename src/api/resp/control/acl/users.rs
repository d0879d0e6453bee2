//! The ACL subcommands that read and change users. Hashes of passwords are not shown.

use crate::api::resp::control::connection::ok;
use crate::api::resp::session::{DEFAULT_USER, Session};
use crate::engine::commands::{Call, Failure, Output, Refusal, Request, Requests, find};
use crate::model::Permissions;
use crate::platform::boxed::boxed;
use crate::service::{AclUser, Error, Kv};

pub(crate) async fn set(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(request.word(2));
    let rules: Vec<_> = request.words(3).collect();
    let (kv, caller) = (session.shared.gate.kv()?, session.caller());
    // Boxed, so that the future of every other command stays small.
    let login = boxed(kv.accounts.set_user(&caller, &name, &rules)).await?;
    kv.accounts.note_rules(&name, &rules);
    if let Some(principal) = login {
        session.log_in(principal);
    }
    ok(output)
}

pub(crate) async fn remove(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let names: Vec<_> = request.words(2).collect();
    if names.iter().any(|name| name.eq_ignore_ascii_case(DEFAULT_USER.as_bytes())) {
        return Err(Failure::of("ERR The 'default' user cannot be removed"));
    }
    let accounts = &session.shared.gate.kv()?.accounts;
    output.count(boxed(accounts.remove_users(&session.caller(), &names)).await?);
    names.iter().for_each(|name| accounts.forget_rules(&String::from_utf8_lossy(name)));
    Ok(())
}

pub(crate) async fn load(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    let load = kv.accounts.load_acl_file(kv.redis.as_deref());
    boxed(kv.audit.as_admin(&session.caller(), "user-load", "", load)).await?;
    ok(output)
}

/// A node that is no `redis-server` has nothing to save, because its users are only in the log.
pub(crate) async fn save(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let kv = session.shared.gate.kv()?;
    if let Some(redis) = &kv.redis {
        let caller = session.caller();
        boxed(kv.audit.as_admin(&caller, "user-save", "", kv.accounts.save_acl_file(redis))).await?;
    }
    ok(output)
}

pub(crate) async fn dry_run(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(request.word(2));
    let requests = Requests::of(&request.words(3).collect::<Vec<_>>());
    let tried = requests.iter().next().ok_or(Failure::INTERNAL)?;
    let unknown =
        |_| Failure::new(format!("ERR Command '{}' not found", String::from_utf8_lossy(tried.word(0))));
    let spec = find(&tried).map_err(unknown)?;
    if !spec.takes(tried.len()) {
        return Err(Failure::arity(spec.name));
    }
    let (kv, call) = (session.shared.gate.kv()?, Call { spec, request: tried });
    let refusal = match kv.accounts.dry_run(&session.caller(), &name, &call).await {
        Err(Error::NoSuchAccount) if name == DEFAULT_USER && !kv.door().must_log_in => None,
        Err(Error::NoSuchAccount) => return Err(Failure::new(format!("ERR User '{name}' not found"))),
        refusal => refusal?,
    };
    let (verb, object, kind) = match refusal {
        None => return ok(output),
        Some(Refusal::Command) => ("run", spec.name.as_bytes(), "command"),
        Some(Refusal::Key(key)) => ("access", key, "key"),
        Some(Refusal::Channel(channel)) => ("access", channel, "channel"),
    };
    let start = format!("User {name} has no permissions to {verb} the '");
    output.bulk(&[start.as_bytes(), object, b"' ", kind.as_bytes()].concat());
    Ok(())
}

/// All users with their permissions. If nobody has to log in, that is the default user, who needs no password.
async fn users(session: &Session) -> Result<Vec<(String, Permissions)>, Failure> {
    let kv: &Kv = session.shared.gate.kv()?;
    let users = kv.accounts.acl_users(&session.caller()).await?;
    if users.is_empty() && !kv.door().must_log_in {
        return Ok(vec![(DEFAULT_USER.to_owned(), Permissions::ALL)]);
    }
    Ok(users.iter().map(|user| (user.name.to_string(), user.permissions.clone())).collect())
}

pub(crate) async fn names(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let users = users(session).await?;
    output.array(users.len());
    users.iter().for_each(|(name, _)| output.bulk(name.as_bytes()));
    Ok(())
}

pub(crate) async fn list(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let users = users(session).await?;
    output.array(users.len());
    for (name, permissions) in users {
        let user = AclUser::from(&permissions);
        let mut words =
            vec![format!("user {name} {}", flags(session, &name, &user).await?.join(" ")).into_bytes()];
        words.extend(user.key_rules());
        let channels = user.channel_rules();
        if channels != [b"&*"] {
            words.push(b"resetchannels".to_vec());
        }
        words.extend(channels);
        words.push(user.command_rules().into_bytes());
        output.bulk(&words.join(&b' '));
    }
    Ok(())
}

pub(crate) async fn get(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let wanted = String::from_utf8_lossy(request.word(2)).to_lowercase();
    let found = users(session).await?.into_iter().find(|(name, _)| *name == wanted);
    let Some((_, permissions)) = found else {
        output.null();
        return Ok(());
    };
    let user = AclUser::from(&permissions);
    let flags = flags(session, &wanted, &user).await?;
    output.map(6);
    output.bulk(b"flags");
    output.set(flags.len());
    flags.iter().for_each(|flag| output.bulk(flag.as_bytes()));
    output.bulk(b"passwords");
    output.array(0);
    output.bulk(b"commands");
    output.bulk(user.command_rules().as_bytes());
    output.bulk(b"keys");
    output.bulk(&user.key_rules().join(&b' '));
    output.bulk(b"channels");
    output.bulk(&user.channel_rules().join(&b' '));
    output.bulk(b"selectors");
    output.array(0);
    Ok(())
}

async fn flags(session: &Session, name: &str, user: &AclUser) -> Result<&'static [&'static str], Failure> {
    let kv = session.shared.gate.kv()?;
    let is_open =
        name == DEFAULT_USER && !kv.door().must_log_in || kv.accounts.nopass_user(name).await?.is_some();
    Ok(match (is_open, user.is_on) {
        (true, _) => &["on", "nopass"],
        (false, true) => &["on"],
        (false, false) => &["off"],
    })
}
