//! [`AclUser`]: reads and writes the ACL rules of Redis.

use crate::engine::commands::{Flags, Spec, all, allows, is_absent, is_rule_name, names_singly};
use crate::model::{Access, AllKeys, Channels, Grant, KeyPattern, Modes, Pattern, Permissions, Reach, Role};

/// A user in the terms of Redis, without the password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AclUser {
    pub(crate) is_on: bool,
    pub(super) keys: Vec<KeyPattern>,
    /// `None` until a rule names channels.
    pub(super) channels: Option<Vec<Pattern>>,
    /// The first is `+@all` or `-@all`. No name occurs twice, so the table of commands bounds their number.
    pub(super) commands: Vec<String>,
}

impl Default for AclUser {
    /// A new user, who may do nothing.
    fn default() -> AclUser {
        AclUser { is_on: false, keys: Vec::new(), channels: None, commands: vec!["-@all".to_owned()] }
    }
}

impl From<&Permissions> for AclUser {
    /// The rules that hold, as ACL LIST shows them.
    fn from(permissions: &Permissions) -> AclUser {
        let mut user = AclUser::stored(permissions);
        if permissions.patterns().is_none() {
            if user.has_all_channels() {
                user.channels = Some(user.key_patterns());
            }
            if !user.channel_rules().is_empty() && !user.keys.iter().any(|key| key.modes.write) {
                user.deny(|spec| spec.flags.has(Flags::PUBLISHES));
            }
        }
        if permissions.role() != Role::Admin {
            let commands = user.command_rules();
            let holds = |spec: &Spec| permissions.patterns().is_some() && names_singly(&commands, spec);
            let for_admins = || all().iter().filter(|spec| spec.flags.has(Flags::ADMIN));
            if for_admins().any(holds) {
                user.deny(|spec| spec.flags.has(Flags::ADMIN) && !holds(spec));
            } else if for_admins().any(|spec| allows(&commands, spec)) {
                user.push_command("-@admin");
            }
        }
        user
    }
}

impl AclUser {
    /// The rules that have made these permissions. They may name more than holds.
    pub(super) fn stored(permissions: &Permissions) -> AclUser {
        let restrictions = permissions.restrictions();
        let commands = restrictions.map_or(rules_of(permissions.role()), |own| &own.commands);
        let commands = commands.split(' ').map(str::to_owned).collect();
        let mut user = AclUser { is_on: !permissions.is_off(), commands, ..AclUser::default() };
        let channels = match restrictions.map(|own| &own.reach) {
            Some(Reach::Patterns { patterns, .. }) => {
                user.keys = patterns.keys().to_vec();
                patterns.channels().to_vec()
            }
            Some(&Reach::Grants { all_keys, channels, .. }) => {
                user.keys = granted_keys(permissions, all_keys, Access::Write);
                match channels {
                    Channels::None => Vec::new(),
                    Channels::Granted => user.key_patterns(),
                    Channels::All => vec![Pattern::all()],
                }
            }
            None => {
                let most = if permissions.role() == Role::Reader { Access::Read } else { Access::Write };
                user.keys = granted_keys(permissions, AllKeys::Write, most);
                vec![Pattern::all()]
            }
        };
        AclUser { channels: Some(channels), ..user }
    }

    pub(crate) fn command_rules(&self) -> String {
        self.commands.join(" ")
    }

    pub(crate) fn key_rules(&self) -> Vec<Vec<u8>> {
        let rule = |key: &KeyPattern| {
            let sign = match key.modes {
                Modes::READ => "%R~",
                Modes::WRITE => "%W~",
                _ => "~",
            };
            [sign.as_bytes(), key.pattern.text()].concat()
        };
        self.keys.iter().map(rule).collect()
    }

    pub(crate) fn channel_rules(&self) -> Vec<Vec<u8>> {
        self.channels.iter().flatten().map(|pattern| [&b"&"[..], pattern.text()].concat()).collect()
    }

    /// Applies a rule that is not about passwords. The error is the reason to reject it.
    pub(super) fn apply(&mut self, rule: &[u8]) -> Result<(), &'static str> {
        let lower = rule.to_ascii_lowercase();
        match (lower.as_slice(), rule) {
            (b"on", _) => self.is_on = true,
            (b"off", _) => self.is_on = false,
            (b"reset", _) => *self = AclUser::default(),
            (b"resetkeys", _) => self.keys.clear(),
            (b"resetchannels", _) => self.channels = Some(Vec::new()),
            (b"allkeys", _) => return self.apply(b"~*"),
            (b"allchannels", _) => return self.apply(b"&*"),
            (b"allcommands", _) => return self.apply(b"+@all"),
            (b"nocommands", _) => return self.apply(b"-@all"),
            // Each of them names the only state that a user can have, or concerns the payload of RESTORE.
            (b"" | b"alldbs" | b"clearselectors" | b"sanitize-payload" | b"skip-sanitize-payload", _) => {}
            ([b'+' | b'-', ..], _) => return self.add_command(&String::from_utf8_lossy(&lower)),
            (_, [b'&', pattern @ ..]) => return self.add_channels(Pattern::new(pattern)),
            (_, [b'~', pattern @ ..]) => return self.add_keys(pattern, Modes::BOTH),
            ([b'%', b'r', b'~', ..], [_, _, _, pattern @ ..]) => return self.add_keys(pattern, Modes::READ),
            ([b'%', b'w', b'~', ..], [_, _, _, pattern @ ..]) => return self.add_keys(pattern, Modes::WRITE),
            ([b'%', b'r', b'w', b'~', ..] | [b'%', b'w', b'r', b'~', ..], [_, _, _, _, pattern @ ..]) => {
                return self.add_keys(pattern, Modes::BOTH);
            }
            ([b'(', ..], _) => {
                return Err("Selectors are not supported: create a user for each set of rules");
            }
            (b"resetdbs" | [b'd', b'b', b'=', ..], _) => return Err("A user cannot be limited to databases"),
            _ => return Err("Syntax error"),
        }
        Ok(())
    }

    pub(super) fn all_keys(&self) -> AllKeys {
        match self.keys.as_slice() {
            [KeyPattern { pattern, modes: Modes::READ }] if pattern.is_all() => AllKeys::Read,
            [KeyPattern { pattern, modes: Modes::BOTH }] if pattern.is_all() => AllKeys::Write,
            _ => AllKeys::None,
        }
    }

    pub(super) fn has_all_channels(&self) -> bool {
        self.channels.iter().flatten().any(Pattern::is_all)
    }

    /// The channels that grants of these keys cover.
    fn key_patterns(&self) -> Vec<Pattern> {
        let patterns: Vec<_> = self.keys.iter().map(|key| key.pattern.clone()).collect();
        if patterns.iter().any(Pattern::is_all) { vec![Pattern::all()] } else { patterns }
    }

    fn add_command(&mut self, rule: &str) -> Result<(), &'static str> {
        let name = &rule[1..];
        if name == "@all" {
            self.commands.clear();
        } else if !is_rule_name(name) {
            let holds_already = rule.starts_with('-') && is_absent(name);
            return if holds_already { Ok(()) } else { Err("Unknown command or category name in ACL") };
        }
        self.push_command(rule);
        Ok(())
    }

    fn push_command(&mut self, rule: &str) {
        self.commands.retain(|earlier| earlier[1..] != rule[1..]);
        self.commands.push(rule.to_owned());
    }

    /// Adds a rule against each allowed command for which `is_denied` is true.
    fn deny(&mut self, is_denied: impl Fn(&Spec) -> bool) {
        let commands = self.command_rules();
        for spec in all().iter().filter(|spec| allows(&commands, spec) && is_denied(spec)) {
            self.push_command(&format!("-{}", spec.name));
        }
    }

    fn add_keys(&mut self, text: &[u8], mut modes: Modes) -> Result<(), &'static str> {
        let pattern = Pattern::new(text);
        let known = self.keys.iter().position(|known| known.pattern == pattern);
        if let Some(at) = known {
            modes.read |= self.keys[at].modes.read;
            modes.write |= self.keys[at].modes.write;
        }
        if pattern.is_all() && modes == Modes::BOTH {
            self.keys = vec![KeyPattern { pattern, modes }];
        } else if self.all_keys() == AllKeys::Write {
            return Err(
                "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. \
                 Try 'resetkeys' to start with an empty list of patterns",
            );
        } else if let Some(at) = known {
            self.keys[at].modes = modes;
        } else {
            self.keys.push(KeyPattern { pattern, modes });
        }
        Ok(())
    }

    fn add_channels(&mut self, pattern: Pattern) -> Result<(), &'static str> {
        if pattern.is_all() {
            self.channels = None;
        } else if self.has_all_channels() {
            return Err(
                "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any \
                 effect. Try 'resetchannels' to start with an empty list of channels",
            );
        }
        let channels = self.channels.get_or_insert_default();
        if !channels.contains(&pattern) {
            channels.push(pattern);
        }
        Ok(())
    }
}

/// The command rules that equal a role.
pub(super) fn rules_of(role: Role) -> &'static str {
    match role {
        Role::Admin => "+@all",
        Role::Editor => "+@all -@admin",
        Role::Reader => "+@all -@admin -@write",
    }
}

/// The patterns that equal grants. None allows more than `most`.
fn granted_keys(permissions: &Permissions, all_keys: AllKeys, most: Access) -> Vec<KeyPattern> {
    let key = |pattern, access: Access| KeyPattern { pattern, modes: access.min(most).into() };
    let of_grant = |(at, grant): (usize, &Grant)| {
        key(Pattern::literal(&grant.prefix, !permissions.is_exact(at)), grant.access)
    };
    match (permissions.grants(), all_keys) {
        ([], AllKeys::None) => Vec::new(),
        ([], AllKeys::Read) => vec![key(Pattern::all(), Access::Read)],
        ([], AllKeys::Write) => vec![key(Pattern::all(), Access::Write)],
        (grants, _) => grants.iter().enumerate().map(of_grant).collect(),
    }
}
