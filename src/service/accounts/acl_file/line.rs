//! [`ListedUser`]: a user as it is now, and its line in an `aclfile`.

use std::collections::BTreeSet;

use crate::model::{Permissions, UserId, UserName, glob};
use crate::service::access::DeclaredUser;
use crate::service::accounts::acl_rules::AclUser;
use crate::service::logins::{Denials, denials_after};

/// Globs of the names that Kvorum accepts in a command rule, and that keep Redis 8.8 without modules from starting.
const UNKNOWN_TO_REDIS: &str = "*.* @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk client|capa \
    client|consistency client|eviction cluster|cancelslotmigrations cluster|getslotmigrations cluster|migrateslots \
    commandlog* delifeq himport* script|show sentinel* undo why";

#[derive(PartialEq, Eq)]
pub(super) enum Passwords {
    /// `nopass`.
    Any,
    /// The SHA-256 of each. Without one, no password works.
    Digests(BTreeSet<String>),
    /// Only the stored hash is left, which Redis cannot read.
    Unknown,
}

pub(super) struct ListedUser {
    /// `None` for a user `default` that the accounts lack.
    pub(super) id: Option<UserId>,
    pub(super) name: UserName,
    pub(super) permissions: Permissions,
    pub(super) passwords: Passwords,
    /// Whether a line without a password leaves the password as it is, as with `requirepass`.
    pub(super) has_outside_password: bool,
    /// Present if ACL SETUSER has edited the user. An edit that changes no right here may still take one in Redis.
    pub(super) edit: Option<Denials>,
}

impl ListedUser {
    /// Whether a load of this line, or of a file without one, leaves the user as it is.
    pub(super) fn matches(&self, line: Option<&DeclaredUser>) -> bool {
        match line {
            Some(line) if self.has_outside_password && line.digests.0.is_empty() => {
                line.forms.keep(&self.permissions)
            }
            Some(line) => self.equals(line),
            None => {
                let has_no_password = self.has_outside_password || self.passwords == Passwords::Any;
                let is_implied = self.permissions == Permissions::ALL && has_no_password;
                self.name.as_str() == "default" && (self.id.is_none() || is_implied)
            }
        }
    }

    /// The user's line. An unchanged user keeps its words, because they may allow commands that only Redis has.
    pub(super) fn line(&self, old: Option<&DeclaredUser>) -> Result<String, String> {
        let old_words = old.map_or(&[][..], |old| &old.words.0);
        let mut words = if self.edit.is_none() && old.is_some_and(|old| self.equals(old)) {
            old_words.iter().skip(1).cloned().collect()
        } else {
            self.rules()?
        };
        let denials_of = |words: &[String]| denials_after(Denials::new(), words.iter().map(String::as_str));
        let mut denials = denials_of(old_words);
        denials.extend(self.edit.iter().flatten().cloned());
        let missing = &denials - &denials_of(&words);
        words.extend(missing);
        if let Some(rule) = words.iter().find(|rule| !is_known_to_redis(rule)) {
            return Err(format!("Redis would not start with its rule {rule}"));
        }
        if !DeclaredUser::parse(&words).is_ok_and(|loaded| self.equals(&loaded)) {
            return Err(
                "loading its rules would change its rights: set them again with ACL SETUSER".to_owned()
            );
        }
        // Redis tells the cases of a name apart.
        let name = old_words.first().filter(|_| self.name.as_str() != "default");
        Ok(format!("user {} {}\n", name.map_or(self.name.as_str(), String::as_str), words.join(" ")))
    }

    fn equals(&self, line: &DeclaredUser) -> bool {
        let digests = line.digests.0.iter().cloned().collect();
        let passwords = if line.is_nopass { Passwords::Any } else { Passwords::Digests(digests) };
        line.forms.keep(&self.permissions) && passwords == self.passwords
    }

    fn rules(&self) -> Result<Vec<String>, &'static str> {
        // A load keeps grants only for the rules that have made them.
        let has_patterns = self.permissions.patterns().is_some();
        let user =
            if has_patterns { AclUser::from(&self.permissions) } else { AclUser::stored(&self.permissions) };
        let mut rules = vec![if user.is_on { "on" } else { "off" }.to_owned()];
        match &self.passwords {
            Passwords::Any => rules.push("nopass".to_owned()),
            Passwords::Digests(digests) => rules.extend(digests.iter().map(|digest| format!("#{digest}"))),
            Passwords::Unknown => {
                return Err(
                    "the file needs the SHA-256 of its password: set the password again with ACL SETUSER",
                );
            }
        }
        rules.push("resetchannels".to_owned());
        let is_unreadable =
            |letter: char| letter.is_whitespace() || letter.is_control() || letter == '\u{feff}';
        for pattern in user.key_rules().into_iter().chain(user.channel_rules()) {
            let pattern = String::from_utf8(pattern).ok().filter(|text| !text.contains(is_unreadable));
            rules.push(pattern.ok_or("the file cannot hold a pattern with spaces or binary data")?);
        }
        rules.extend(user.command_rules().split(' ').map(str::to_owned));
        Ok(rules)
    }
}

fn is_known_to_redis(rule: &str) -> bool {
    let rule = rule.to_ascii_lowercase();
    let is_unknown = |name: &str| {
        UNKNOWN_TO_REDIS.split(' ').any(|unknown| glob::matches(unknown.as_bytes(), name.as_bytes()))
    };
    // Redis can allow a first argument of DEBUG, but cannot deny one.
    rule != "alldbs" && !rule.starts_with("-debug|") && !rule.strip_prefix(['+', '-']).is_some_and(is_unknown)
}
