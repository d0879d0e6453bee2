//! Finds a password or data that another image of Redis would use, and that this server does not.
//!
//! The server adopts neither: a variable may be meant for a client, and a new password would lock other clients out.

use std::path::Path;

use super::directives::Directives;
use crate::platform::disk::Disk;
use crate::platform::text::trim;
use crate::server::config::error::Error;
use crate::server::config::load::Sources;

/// The variables of Bitnami's images, and the directives that they stand for.
const VALUE_VARIABLES: [(&str, &str); 6] = [
    ("REDIS_PASSWORD", "requirepass"),
    ("REDIS_PASSWORD_FILE", "requirepass"),
    ("REDIS_ACLFILE", "aclfile"),
    ("VALKEY_PASSWORD", "requirepass"),
    ("VALKEY_PASSWORD_FILE", "requirepass"),
    ("VALKEY_ACLFILE", "aclfile"),
];

/// The variables from which Redis Stack, Bitnami and Valkey take flags.
const FLAG_VARIABLES: [&str; 3] = ["REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS"];

const LOGIN_DIRECTIVES: [&str; 3] = ["requirepass", "aclfile", "user"];

const DATA_DIRS: [&str; 2] = ["/bitnami/redis/data", "/bitnami/valkey/data"];

/// A variable that asks for a login which the directives lack. Any `requirepass` overrides it, even an empty one.
pub(super) fn ignored_password(given: &Directives, sources: &Sources) -> Option<String> {
    let is_given = |name: &str| given.text(name).is_some() || given.lines(name).next().is_some();
    if is_given("requirepass") {
        return None;
    }
    sources.environment.iter().find_map(|(variable, value)| {
        let variable = variable.to_str()?;
        let directives = directives_in(variable, &value.to_string_lossy());
        directives.iter().any(|(name, value)| is_value(value) && !is_given(name)).then(|| variable.to_owned())
    })
}

/// Fails if Bitnami's directory has data, unless the directives have chosen a `dir`.
pub(super) fn check_other_data(given: &Directives, dir: &Path, disk: &dyn Disk) -> Result<(), Error> {
    let has_data = |other: &Path| other != dir && disk.read_dir(other).is_ok_and(|names| !names.is_empty());
    match DATA_DIRS.into_iter().find(|other| given.text("dir").is_none() && has_data(Path::new(other))) {
        Some(other) => Err(Error::Invalid(format!(
            "{other} has data that the server would not load: start it with --dir {other} --appendonly yes, or \
             with another --dir to leave that data alone"
        ))),
        None => Ok(()),
    }
}

/// The login directives in a variable, with their first values.
fn directives_in(variable: &str, value: &str) -> Vec<(&'static str, String)> {
    if let Some((_, name)) = VALUE_VARIABLES.into_iter().find(|(known, _)| *known == variable) {
        return vec![(name, value.to_owned())];
    }
    if !FLAG_VARIABLES.contains(&variable) {
        return Vec::new();
    }
    // An image that splits at spaces takes a lone quote or a leading # as a part of the password.
    let words = shlex::split(&value.replace('#', "_"))
        .unwrap_or_else(|| value.split_whitespace().map(str::to_owned).collect());
    let directive = |(at, word): (usize, &String)| {
        let flag = word.strip_prefix("--")?;
        let (name, value) = flag.split_once([' ', '=']).or_else(|| Some((flag, words.get(at + 1)?)))?;
        let name = LOGIN_DIRECTIVES.into_iter().find(|known| known.eq_ignore_ascii_case(name))?;
        Some((name, value.to_owned()))
    };
    words.iter().enumerate().filter_map(directive).collect()
}

/// The `.env` of Laravel has `REDIS_PASSWORD=null` for no password.
fn is_value(value: &str) -> bool {
    let value = trim(value);
    !value.is_empty() && !value.eq_ignore_ascii_case("null")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::Faulty;

    /// Goal: the server does not start empty beside Bitnami's data, unless `dir` was a choice.
    #[test]
    fn data_of_bitnami_needs_a_dir() {
        let disk = Faulty::new();
        let other = Path::new("/bitnami/valkey/data");
        let starts = |flags: &[String], dir: &Path| {
            check_other_data(&Directives::read(flags, &disk).unwrap(), dir, &disk).is_ok()
        };
        disk.create_dir_all(other).unwrap();
        assert!(starts(&[], Path::new("/data")));
        disk.create(&other.join("dump.rdb")).unwrap();
        assert!(!starts(&[], Path::new("/data")));
        assert!(starts(&[], other));
        assert!(starts(&["--dir /data".to_owned()], Path::new("/data")));
    }
}
