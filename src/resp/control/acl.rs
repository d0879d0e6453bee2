//! ACL: the accounts in the words of Redis. The API and `kvorum user` make and change them.
//!
//! | Kvorum | Redis |
//! |---|---|
//! | role `admin`, `editor`, `reader` | `+@all`, `+@all -@admin`, `+@all -@admin -@write` |
//! | all keys; keys that begin with `app:`, to read or to write | `~*`; `%R~app:*` or `~app:*` |
//!
//! Hashes of passwords are not shown.

use crate::commands::{Failure, Output, Request, all};
use crate::model::{Access, Permissions, Role, UserName};
use crate::resp::session::{DEFAULT_USER, Session};
use crate::service::Kv;

/// Users that one read returns.
const PAGE: usize = 1_000;

pub(super) fn who_am_i(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let user = session.client.labels.lock().user.clone();
    output.bulk(user.as_deref().unwrap_or(DEFAULT_USER).as_bytes());
    Ok(())
}

/// The categories, or the commands of one.
pub(super) fn categories(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut names: Vec<&str> = Vec::new();
    match request.len() {
        2 => {
            for name in all().iter().flat_map(|spec| spec.flags.categories()) {
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        3 => {
            let wanted = String::from_utf8_lossy(request.word(2)).to_lowercase();
            let is_in = |name: &&str| *name == wanted;
            names.extend(
                all().iter().filter(|spec| spec.flags.categories().iter().any(is_in)).map(|s| s.name),
            );
            if names.is_empty() {
                return Err(Failure::new(format!("ERR Unknown category '{wanted}'")));
            }
        }
        _ => return Err(Failure::usage(request)),
    }
    output.array(names.len());
    names.iter().for_each(|name| output.bulk(name.as_bytes()));
    Ok(())
}

/// All users with their permissions. If nobody has to log in, that is the default user, who needs no password.
async fn users(session: &Session) -> Result<Vec<(String, Permissions)>, Failure> {
    let kv: &Kv = session.shared.gate.kv()?;
    let mut users: Vec<(UserName, Permissions)> = Vec::new();
    loop {
        let last = users.last().map(|(name, _)| name.clone());
        let page = kv.users(&session.principal(), last.as_ref(), PAGE).await?;
        let is_last = page.len() < PAGE;
        users.extend(page.into_iter().map(|user| (user.name, user.permissions)));
        if is_last {
            break;
        }
    }
    if !kv.door().must_log_in {
        return Ok(vec![(DEFAULT_USER.to_owned(), Permissions::ALL)]);
    }
    Ok(users.into_iter().map(|(name, permissions)| (name.to_string(), permissions)).collect())
}

pub(super) async fn names(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let users = users(session).await?;
    output.array(users.len());
    users.iter().for_each(|(name, _)| output.bulk(name.as_bytes()));
    Ok(())
}

pub(super) async fn list(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let users = users(session).await?;
    let is_open = !session.shared.gate.kv()?.door().must_log_in;
    output.array(users.len());
    for (name, permissions) in users {
        let nopass = if is_open { " nopass" } else { "" };
        let start = format!("user {name} on{nopass} ");
        let (keys, commands) = (keys(&permissions), commands(&permissions));
        output.bulk(&[start.as_bytes(), &keys, b" &* ", commands.as_bytes()].concat());
    }
    Ok(())
}

pub(super) async fn user(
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
    let is_open = !session.shared.gate.kv()?.door().must_log_in;
    let flags: &[&str] = if is_open { &["on", "nopass"] } else { &["on"] };
    output.map(6);
    output.bulk(b"flags");
    output.set(flags.len());
    flags.iter().for_each(|flag| output.bulk(flag.as_bytes()));
    output.bulk(b"passwords");
    output.array(0);
    output.bulk(b"commands");
    output.bulk(commands(&permissions).as_bytes());
    output.bulk(b"keys");
    output.bulk(&keys(&permissions));
    output.bulk(b"channels");
    output.bulk(b"&*");
    output.bulk(b"selectors");
    output.array(0);
    Ok(())
}

fn commands(permissions: &Permissions) -> &'static str {
    match permissions.role() {
        Role::Admin => "+@all",
        Role::Editor => "+@all -@admin",
        Role::Reader => "+@all -@admin -@write",
    }
}

/// The patterns of the keys.
fn keys(permissions: &Permissions) -> Vec<u8> {
    let may_write = permissions.role() >= Role::Editor;
    let pattern = |prefix: &[u8], access| {
        let mut pattern = if may_write && access == Access::Write { b"~".to_vec() } else { b"%R~".to_vec() };
        for byte in prefix {
            // These bytes have a meaning in a pattern, or end it.
            if b"*?[]\\ ".contains(byte) {
                pattern.push(b'\\');
            }
            pattern.push(*byte);
        }
        pattern.push(b'*');
        pattern
    };
    match permissions.grants() {
        [] => pattern(b"", Access::Write),
        grants => {
            grants.iter().map(|grant| pattern(&grant.prefix, grant.access)).collect::<Vec<_>>().join(&b' ')
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Grant;

    /// Goal: a pattern takes each byte of a prefix literally, and a user who may not write has no pattern for writing.
    #[test]
    fn permissions_in_the_words_of_redis() {
        let of = |role, grants| Permissions::new(role, grants).expect("valid");
        let grants = vec![
            Grant { prefix: "app:".into(), access: Access::Write },
            Grant { prefix: "a*".into(), access: Access::Read },
        ];
        let shown = |permissions: Permissions| String::from_utf8(keys(&permissions)).expect("ASCII");
        assert_eq!(shown(Permissions::ALL), "~*");
        assert_eq!(shown(of(Role::Reader, vec![])), "%R~*");
        assert_eq!(shown(of(Role::Editor, grants.clone())), "~app:* %R~a\\**");
        assert_eq!(shown(of(Role::Reader, grants)), "%R~app:* %R~a\\**");
    }
}
