//! Turns the ACL rules of Redis into permissions.
//!
//! | rules | permissions |
//! |---|---|
//! | `+@all`, `+@all -@admin`, `+@all -@admin -@write` | the role `admin`, `editor`, `reader` |
//! | `~*` with all channels or none | that role on all keys |
//! | other keys and channels | [`Reach::Patterns`]; in older data, the grants that allow no more |
//! | other command rules, `off` | the lowest role that serves, with [`Restrictions`] |
//!
//! Invariants: the permissions never allow more than the rules. A user with grants gets patterns only from other rules
//! than those that have made the grants.

use std::collections::BTreeSet;

use super::acl_rules::{AclUser, rules_of};
use crate::engine::commands::{Flags, Spec, all, allows};
use crate::model::{
    Access, AllKeys, Channels, Grant, KeyPattern, Modes, Pattern, Patterns, Permissions, Reach, Restrictions,
    Role, Shape,
};
use crate::service::access::Forms;

const NOT_A_PREFIX: &str = "a key pattern is neither an exact name nor a prefix such as app:*";

impl Forms {
    /// The form for a user whom the configuration declares. Rules that have not changed leave its grants as they are.
    pub(super) fn declared(&self, stored: Option<&Permissions>) -> Permissions {
        let turned_on = |permissions| AclUser { is_on: true, ..AclUser::stored(permissions) }.granted();
        match (stored.filter(|stored| stored.patterns().is_none()), &self.granted) {
            (Some(stored), Ok(granted)) if stored == granted || turned_on(stored) == turned_on(granted) => {
                granted.clone()
            }
            _ => self.exact.clone(),
        }
    }

    /// Whether a declaration of these rules leaves a user with the rights that it has.
    pub(super) fn keep(&self, stored: &Permissions) -> bool {
        let rights = |permissions: &Permissions| {
            (AclUser::from(permissions), permissions.patterns().is_some(), permissions.has_acl_rules())
        };
        rights(&self.declared(Some(stored))) == rights(stored)
    }

    /// Logs it if a user gets less from these rules than a new one would.
    pub(super) fn warn_if_narrowed(&self, user: &str, given: &Permissions) {
        if *given != self.exact && AclUser::from(given) != AclUser::from(&self.exact) {
            tracing::warn!(
                user,
                "this user has fewer channels or commands than its ACL rules name, as ACL LIST shows: set the rules \
                 again with ACL SETUSER"
            );
        }
    }
}

impl AclUser {
    /// The error is the reason why these rules have no permissions.
    pub(super) fn forms(&self) -> Result<Forms, String> {
        let granted = self.granted();
        let has_named_channels = !self.has_all_channels() && !self.channel_rules().is_empty();
        if self.all_keys() == AllKeys::Write && !has_named_channels {
            return Ok(Forms { exact: granted.clone()?, granted });
        }
        let channels = self.channels.clone().unwrap_or_default();
        let patterns = Patterns::new(self.keys.clone(), channels).map_err(|error| error.to_string())?;
        let commands = self.command_rules();
        let equals_role = granted.as_ref().is_ok_and(|granted| granted.restrictions().is_none());
        let publishes = !patterns.channels().is_empty()
            && all().iter().any(|spec| spec.flags.has(Flags::PUBLISHES) && allows(&commands, spec));
        // A token has at most the role of its user, and that of a reader cannot publish.
        let least = if publishes && !equals_role { Role::Editor } else { Role::Reader };
        let role = self.role(&commands).max(least);
        let reach = Reach::Patterns { patterns, equals_role };
        let exact = Permissions::new(role, Vec::new()).expect("there are no grants");
        Ok(Forms { exact: exact.restricted(Restrictions { is_off: !self.is_on, commands, reach }), granted })
    }

    /// The grants that allow as much of the rules as possible, and no more. The error is the reason for none.
    pub(super) fn granted(&self) -> Result<Permissions, String> {
        let (commands, all_keys) = (self.command_rules(), self.all_keys());
        let role = self.role(&commands);
        let is_named =
            |spec: &&Spec| spec.flags.has(Flags::ADMIN) && self.commands.contains(&format!("+{}", spec.name));
        if role != Role::Admin
            && let Some(spec) = all().iter().filter(is_named).find(|spec| allows(&commands, spec))
        {
            return Err(format!("a user without ~* has the '{}' command", spec.name));
        }
        let limited = if all_keys == AllKeys::None { self.keys.as_slice() } else { &[] };
        let grants = limited.iter().map(grant).collect::<Result<_, _>>()?;
        let permissions = Permissions::new(role, grants).map_err(|error| error.to_string())?;
        let has_whole_role =
            all().iter().all(|spec| allows(&commands, spec) || !allows(rules_of(role), spec));
        let channels = match &self.channels {
            // `allkeys allcommands` makes an admin, who could add the channels anyway.
            None if role == Role::Admin && has_whole_role => Channels::All,
            None => Channels::None,
            Some(patterns) => self.granted_channels(patterns)?,
        };
        // A later rule may add keys for these commands.
        let has_unused_writes =
            role == Role::Reader && all().iter().any(|spec| spec.writes() && allows(&commands, spec));
        let is_name = |key: &KeyPattern| matches!(key.pattern.shape(), Shape::Name(_));
        let exact = self.keys.iter().rfold(0, |bits, key| (bits << 1) | u64::from(is_name(key)));
        if self.is_on
            && exact == 0
            && has_whole_role
            && !has_unused_writes
            && channels == Channels::All
            && !self.keys.is_empty()
        {
            return Ok(permissions);
        }
        let reach = Reach::Grants { all_keys, channels, exact };
        Ok(permissions.restricted(Restrictions { is_off: !self.is_on, commands, reach }))
    }

    /// The lowest role that has the allowed commands on these keys.
    fn role(&self, commands: &str) -> Role {
        let specs = || all().iter().filter(|spec| allows(commands, spec));
        if self.all_keys() == AllKeys::Write && specs().any(|spec| spec.flags.has(Flags::ADMIN)) {
            return Role::Admin;
        }
        let has_write_keys = self.keys.iter().any(|key| key.modes.write);
        if has_write_keys && specs().any(Spec::may_write) { Role::Editor } else { Role::Reader }
    }

    fn granted_channels(&self, patterns: &[Pattern]) -> Result<Channels, &'static str> {
        let of_keys: BTreeSet<_> = self.keys.iter().map(|key| key.pattern.shape()).collect();
        if patterns.is_empty() {
            Ok(Channels::None)
        } else if self.has_all_channels() {
            Ok(Channels::All)
        } else if of_keys == patterns.iter().map(Pattern::shape).collect() {
            Ok(Channels::Granted)
        } else {
            Err("the channel patterns differ from the key patterns")
        }
    }
}

fn grant(key: &KeyPattern) -> Result<Grant, &'static str> {
    let (Shape::Name(prefix) | Shape::Prefix(prefix)) = key.pattern.shape() else { return Err(NOT_A_PREFIX) };
    let access = match key.modes {
        Modes::READ => Access::Read,
        Modes::BOTH => Access::Write,
        _ => return Err("a key pattern has %W~"),
    };
    Ok(Grant { prefix: prefix.clone(), access })
}
