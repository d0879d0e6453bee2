//! Translates between the ACL rules of Redis and permissions.
//!
//! | rules | permissions |
//! |---|---|
//! | `+@all`, `+@all -@admin`, `+@all -@admin -@write` | the role `admin`, `editor`, `reader` |
//! | `~*`; `~app:*`, `%R~app:*` | all keys; a grant to write, to read |
//! | other command rules, `off`, no keys, exact keys, channels other than `&*` | the lowest role that serves, with [`Restrictions`] |
//!
//! Invariant: the permissions never allow more than the rules. A rule for which that cannot hold is an error.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::commands::{Flags, Spec, all, allows, is_absent, is_rule_name};
use crate::model::{Access, AllKeys, Channels, Grant, Permissions, Restrictions, Role};

const NOT_A_PREFIX: &str = "Only an exact name or a prefix followed by one * is supported, such as app:*";

/// The keys or channels of a rule. The default is `*`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Pattern {
    prefix: Bytes,
    /// Whether no `*` follows.
    is_exact: bool,
}

/// A user in the terms of Redis, without the password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AclUser {
    pub(crate) is_on: bool,
    keys: Vec<(Pattern, Access)>,
    /// `None` until a rule names channels.
    channels: Option<BTreeSet<Pattern>>,
    /// The first is `+@all` or `-@all`. No name occurs twice, so the table of commands bounds their number.
    commands: Vec<String>,
}

impl Default for AclUser {
    /// A new user, who may do nothing.
    fn default() -> AclUser {
        AclUser { is_on: false, keys: Vec::new(), channels: None, commands: vec!["-@all".to_owned()] }
    }
}

impl From<&Permissions> for AclUser {
    fn from(permissions: &Permissions) -> AclUser {
        let (role, restrictions) = (permissions.role(), permissions.restrictions());
        let most = if role == Role::Reader && restrictions.is_none() { Access::Read } else { Access::Write };
        let rule = |(at, grant): (usize, &Grant)| {
            (
                Pattern { prefix: grant.prefix.clone(), is_exact: permissions.is_exact(at) },
                grant.access.min(most),
            )
        };
        let keys = match (permissions.grants(), restrictions.map_or(AllKeys::Write, |own| own.all_keys)) {
            ([], AllKeys::None) => Vec::new(),
            ([], AllKeys::Read) => vec![(Pattern::default(), Access::Read)],
            ([], AllKeys::Write) => vec![(Pattern::default(), most)],
            (grants, _) => grants.iter().enumerate().map(rule).collect(),
        };
        let channels = match restrictions.map_or(Channels::All, |own| own.channels) {
            Channels::None => BTreeSet::new(),
            Channels::Granted => keys.iter().map(|(pattern, _)| pattern.clone()).collect(),
            Channels::All => BTreeSet::from([Pattern::default()]),
        };
        let commands = restrictions.map_or(rules_of(role), |own| &own.commands);
        let commands = commands.split(' ').map(str::to_owned).collect();
        AclUser { is_on: !permissions.is_off(), keys, channels: Some(channels), commands }
    }
}

impl AclUser {
    pub(crate) fn command_rules(&self) -> String {
        self.commands.join(" ")
    }

    pub(crate) fn key_rules(&self) -> Vec<Vec<u8>> {
        let sign = |access| if access == Access::Write { "~" } else { "%R~" };
        self.keys.iter().map(|(pattern, access)| pattern.rule(sign(*access))).collect()
    }

    pub(crate) fn channel_rules(&self) -> Vec<Vec<u8>> {
        self.channels.iter().flatten().map(|pattern| pattern.rule("&")).collect()
    }

    /// Applies a rule that is not about passwords. The error is the reason to reject it.
    pub(super) fn apply(&mut self, rule: &[u8]) -> Result<(), &'static str> {
        let lower = rule.to_ascii_lowercase();
        match (lower.as_slice(), rule) {
            (b"on", _) => self.is_on = true,
            (b"off", _) => self.is_on = false,
            (b"reset", _) => *self = AclUser::default(),
            (b"resetkeys", _) => self.keys.clear(),
            (b"resetchannels", _) => self.channels = Some(BTreeSet::new()),
            (b"allkeys", _) => return self.apply(b"~*"),
            (b"allchannels", _) => return self.apply(b"&*"),
            (b"allcommands", _) => return self.apply(b"+@all"),
            (b"nocommands", _) => return self.apply(b"-@all"),
            // Each of them names the only state that a user can have, or concerns the payload of RESTORE.
            (b"" | b"alldbs" | b"clearselectors" | b"sanitize-payload" | b"skip-sanitize-payload", _) => {}
            ([b'+' | b'-', ..], _) => return self.add_command(&String::from_utf8_lossy(&lower)),
            (_, [b'&', pattern @ ..]) => return self.add_channels(Pattern::parse(pattern)?),
            (_, [b'~', pattern @ ..]) => return self.add_keys(Pattern::parse(pattern)?, Access::Write),
            ([b'%', b'r', b'~', ..], [_, _, _, pattern @ ..]) => {
                return self.add_keys(Pattern::parse(pattern)?, Access::Read);
            }
            ([b'%', b'r', b'w', b'~', ..] | [b'%', b'w', b'r', b'~', ..], [_, _, _, _, pattern @ ..]) => {
                return self.add_keys(Pattern::parse(pattern)?, Access::Write);
            }
            ([b'%', b'w', b'~', ..], _) => {
                return Err("Write access includes read access: use ~ in place of %W~");
            }
            ([b'(', ..], _) => {
                return Err("Selectors are not supported: create a user for each set of rules");
            }
            (b"resetdbs" | [b'd', b'b', b'=', ..], _) => return Err("A user cannot be limited to databases"),
            _ => return Err("Syntax error"),
        }
        Ok(())
    }

    fn add_command(&mut self, rule: &str) -> Result<(), &'static str> {
        let name = &rule[1..];
        if name == "@all" {
            self.commands.clear();
        } else if !is_rule_name(name) {
            let holds_already = rule.starts_with('-') && is_absent(name);
            return if holds_already { Ok(()) } else { Err("Unknown command or category name in ACL") };
        }
        self.commands.retain(|earlier| earlier.get(1..) != Some(name));
        self.commands.push(rule.to_owned());
        Ok(())
    }

    fn add_keys(&mut self, pattern: Pattern, access: Access) -> Result<(), &'static str> {
        if pattern.is_all() && access == Access::Write {
            self.keys.clear();
        } else if self.all_keys() == AllKeys::Write {
            return Err(
                "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. \
                 Try 'resetkeys' to start with an empty list of patterns",
            );
        }
        match self.keys.iter_mut().find(|(known, _)| *known == pattern) {
            Some((_, granted)) => *granted = access.max(*granted),
            None => self.keys.push((pattern, access)),
        }
        Ok(())
    }

    fn add_channels(&mut self, pattern: Pattern) -> Result<(), &'static str> {
        let channels = self.channels.get_or_insert_default();
        if pattern.is_all() {
            channels.clear();
        } else if channels.contains(&Pattern::default()) {
            return Err(
                "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any \
                 effect. Try 'resetchannels' to start with an empty list of channels",
            );
        }
        channels.insert(pattern);
        Ok(())
    }

    fn all_keys(&self) -> AllKeys {
        match self.keys.as_slice() {
            [(pattern, Access::Read)] if pattern.is_all() => AllKeys::Read,
            [(pattern, Access::Write)] if pattern.is_all() => AllKeys::Write,
            _ => AllKeys::None,
        }
    }

    /// The permissions that allow as much of the rules as possible, and no more. The error is the reason for none.
    pub(super) fn permissions(&self) -> Result<Permissions, String> {
        let (commands, all_keys) = (self.command_rules(), self.all_keys());
        let role = self.role(&commands)?;
        let grant =
            |(pattern, access): &(Pattern, Access)| Grant { prefix: pattern.prefix.clone(), access: *access };
        let grants =
            if all_keys == AllKeys::None { self.keys.iter().map(grant).collect() } else { Vec::new() };
        let permissions = Permissions::new(role, grants).map_err(|error| error.to_string())?;
        let has_whole_role =
            all().iter().all(|spec| allows(&commands, spec) || !allows(rules_of(role), spec));
        let channels = match &self.channels {
            // `allkeys allcommands` makes an admin, who could add the channels anyway.
            None if role == Role::Admin && has_whole_role => Channels::All,
            None => Channels::None,
            Some(prefixes) => self.channels_of(prefixes)?,
        };
        // A later rule may add keys for these commands.
        let has_unused_writes =
            role == Role::Reader && all().iter().any(|spec| spec.writes() && allows(&commands, spec));
        let exact = self.keys.iter().rfold(0, |bits, (pattern, _)| (bits << 1) | u64::from(pattern.is_exact));
        if self.is_on
            && exact == 0
            && has_whole_role
            && !has_unused_writes
            && channels == Channels::All
            && !self.keys.is_empty()
        {
            return Ok(permissions);
        }
        let is_off = !self.is_on;
        Ok(permissions.restricted(Restrictions { is_off, all_keys, channels, commands, exact }))
    }

    /// The lowest role that has the allowed commands on these keys.
    fn role(&self, commands: &str) -> Result<Role, String> {
        let specs = || all().iter().filter(|spec| allows(commands, spec));
        let is_for_admins = |spec: &&Spec| spec.flags.has(Flags::ADMIN);
        if self.all_keys() == AllKeys::Write && specs().any(|spec| is_for_admins(&spec)) {
            return Ok(Role::Admin);
        }
        if let Some(spec) =
            specs().filter(is_for_admins).find(|spec| self.commands.contains(&format!("+{}", spec.name)))
        {
            return Err(format!("the '{}' command is for admins, who need all keys: add ~*", spec.name));
        }
        let has_write_keys = self.keys.iter().any(|(_, access)| *access == Access::Write);
        Ok(if has_write_keys && specs().any(Spec::may_write) { Role::Editor } else { Role::Reader })
    }

    fn channels_of(&self, prefixes: &BTreeSet<Pattern>) -> Result<Channels, &'static str> {
        let of_keys: BTreeSet<_> = self.keys.iter().map(|(pattern, _)| pattern.clone()).collect();
        match prefixes.first() {
            None => Ok(Channels::None),
            Some(first) if first.is_all() => Ok(Channels::All),
            Some(_) if *prefixes == of_keys => Ok(Channels::Granted),
            Some(_) => Err(
                "key prefixes also cover channels: use &*, resetchannels, or one & pattern for each key pattern",
            ),
        }
    }
}

fn rules_of(role: Role) -> &'static str {
    match role {
        Role::Admin => "+@all",
        Role::Editor => "+@all -@admin",
        Role::Reader => "+@all -@admin -@write",
    }
}

impl Pattern {
    fn is_all(&self) -> bool {
        self.prefix.is_empty() && !self.is_exact
    }

    fn rule(&self, sign: &str) -> Vec<u8> {
        let mut pattern = sign.as_bytes().to_vec();
        for byte in &self.prefix {
            // These bytes have a meaning in a pattern, or end it.
            if b"*?[]\\ ".contains(byte) {
                pattern.push(b'\\');
            }
            pattern.push(*byte);
        }
        pattern.extend((!self.is_exact).then_some(b'*'));
        pattern
    }

    fn parse(mut pattern: &[u8]) -> Result<Pattern, &'static str> {
        let mut prefix = Vec::new();
        loop {
            match pattern {
                [] | [b'*'] => return Ok(Pattern { prefix: prefix.into(), is_exact: pattern.is_empty() }),
                [b'*' | b'?' | b'[', ..] => return Err(NOT_A_PREFIX),
                [b'\\', byte, rest @ ..] | [byte, rest @ ..] => {
                    prefix.push(*byte);
                    pattern = rest;
                }
            }
        }
    }
}
