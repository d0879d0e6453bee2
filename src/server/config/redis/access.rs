//! The directives that restrict clients: `user`, `aclfile` and `rename-command`.

use std::path::Path;

use super::directives::{Directives, Line};
use crate::engine::commands::renames::Renames;
use crate::model::UserName;
use crate::platform::auth::Hidden;
use crate::platform::disk::Disk;
use crate::platform::text;
use crate::server::config::error::Error;
use crate::server::config::origin::Origin;
use crate::service::{DeclaredUser, DeclaredUsers};

/// One transaction stores them, with two changes for each and the removal of as many others.
const MAX_USERS: usize = 3_000;

pub(super) fn read_renames(given: &Directives) -> Result<Renames, Error> {
    let mut renames = Renames::default();
    for line in given.lines("rename-command") {
        let [from, to] = line.values.0.as_slice() else {
            return Err(line.invalid("expected a command and its new name"));
        };
        renames.rename(from, to).map_err(|reason| line.invalid(reason))?;
    }
    Ok(renames)
}

pub(super) fn read_declared_users(
    given: &Directives,
    acl_file: Option<&Path>,
    disk: &dyn Disk,
) -> Result<DeclaredUsers, Error> {
    match (acl_file, given.lines("user").next()) {
        (None, _) => parse_users(given.lines("user")),
        (Some(path), None) => read_acl_file(path, disk),
        (Some(_), Some(line)) => Err(line.invalid("use either `user` or `aclfile`")),
    }
}

/// Unlike `redis.conf`, this file has no quoting.
pub(crate) fn read_acl_file(path: &Path, disk: &dyn Disk) -> Result<DeclaredUsers, Error> {
    let bytes =
        text::read(disk, path).map_err(|source| Error::Unreadable { path: path.to_owned(), source })?;
    let mut lines = Vec::new();
    for (line, number) in bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).zip(1..) {
        if line.is_empty() || line.starts_with(b"#") {
            continue;
        }
        let mut words = str::from_utf8(line).unwrap_or_default().split_ascii_whitespace();
        if !words.next().is_some_and(|first| first.eq_ignore_ascii_case("user")) {
            let reason = format!("line {number} does not begin with `user`, or is not UTF-8");
            return Err(Error::Malformed { path: path.to_owned(), reason });
        }
        lines.push(Line {
            name: "user".to_owned(),
            values: Hidden(words.map(str::to_owned).collect()),
            origin: Origin::File(format!("{}:{number}", path.display()).into()),
        });
    }
    parse_users(lines.iter())
}

/// Whether the rules keep a client without a password from being the user `default`.
pub(crate) fn closes_default_user(users: &DeclaredUsers) -> bool {
    users.iter().any(|(name, user)| name.as_str() == "default" && !user.is_open())
}

fn parse_users<'a>(lines: impl Iterator<Item = &'a Line>) -> Result<DeclaredUsers, Error> {
    let mut users = DeclaredUsers::new();
    for line in lines {
        let [name, rules @ ..] = line.values.0.as_slice() else {
            return Err(line.invalid("expected a name"));
        };
        let name = UserName::new(name).map_err(|error| line.invalid(&error.to_string()))?;
        let mut user = DeclaredUser::parse(rules).map_err(|reason| line.invalid(&reason))?;
        user.words = line.values.clone();
        if users.insert(name, user).is_some() {
            return Err(line.invalid("an earlier line has this user, perhaps in another case"));
        }
        if users.len() > MAX_USERS {
            return Err(line.invalid(&format!("at most {MAX_USERS} users can be declared")));
        }
    }
    // CONFIG REWRITE of Redis adds this line to every file.
    users.retain(|name, user| !(name.as_str() == "default" && user.is_unrestricted()));
    Ok(users)
}
