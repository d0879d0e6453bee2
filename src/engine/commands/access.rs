//! Checks a command against the rights of a user, without running it.

use std::sync::LazyLock;

use super::batch::Call;
use super::protocol::Failure;
use super::spec::{Control, Flags, Spec};
use super::table::{all, named};
use crate::engine::store::Rights;
use crate::model::{Access, Denial, Modes, Role};

/// The ACL categories of each command, by its number.
static CATEGORIES: LazyLock<Vec<Vec<&str>>> =
    LazyLock::new(|| all().iter().map(|spec| spec.flags.categories()).collect());

/// The part of a command that a user has no right to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal<'a> {
    Command,
    Key(&'a [u8]),
    Channel(&'a [u8]),
}

/// Whether a rule may have this name: `get`, `client`, `client|list` or `@read`.
pub(crate) fn is_rule_name(name: &str) -> bool {
    match name.strip_prefix('@') {
        Some(category) => CATEGORIES.iter().any(|categories| categories.contains(&category)),
        None => all().iter().any(|spec| spec.name == name),
    }
}

/// Whether rules such as `+@all -keys` allow a command. The last rule that names it decides.
pub(crate) fn allows(rules: &str, spec: &Spec) -> bool {
    spec.flags.has(Flags::NO_AUTH) || is_last_allowing(rules.rsplit(' '), spec)
}

/// Whether rules give a command for admins to a user without `~*`. They must name it or its container, not only a category.
pub(crate) fn names_singly(rules: &str, spec: &Spec) -> bool {
    use Control::{AclDeluser, AclLoad, AclSave, AclSetuser, ConfigRewrite, ConfigSet};
    let changes_users_or_settings =
        matches!(spec.control, Some(AclDeluser | AclLoad | AclSave | AclSetuser | ConfigRewrite | ConfigSet));
    !changes_users_or_settings
        && is_last_allowing(rules.rsplit(' ').filter(|rule| !rule.starts_with("+@")), spec)
}

/// `rules` are in reverse order.
fn is_last_allowing<'r>(mut rules: impl Iterator<Item = &'r str>, spec: &Spec) -> bool {
    let names = |rule: &&str| {
        let name = rule.get(1..).unwrap_or_default();
        match name.strip_prefix('@') {
            Some("all") => true,
            Some(category) if is_disputed(category, spec) => rule.starts_with('-'),
            Some(category) => CATEGORIES[spec.number].contains(&category),
            None => spec.name.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('|')),
        }
    };
    rules.find(names).is_some_and(|rule| rule.starts_with('+'))
}

/// Whether only one of Kvorum and Redis 8 has the command in this category. The category then denies it, but does not give it.
fn is_disputed(category: &str, spec: &Spec) -> bool {
    match spec.control {
        Some(Control::ScriptKill) => matches!(category, "admin" | "dangerous"),
        Some(Control::Wait | Control::Waitaof) => category == "blocking",
        _ => false,
    }
}

/// Checks the right to work for admins. `command` is the Redis command that asks for that work, if there is one.
pub(crate) fn check_admin(rights: Rights<'_>, command: Option<&Spec>) -> Result<(), Denial> {
    let is_named = |(spec, rules): (&Spec, &str)| {
        let shows_all_keys = matches!(spec.control, Some(Control::Monitor | Control::Sync));
        spec.flags.has(Flags::ADMIN)
            && names_singly(rules, spec)
            && (!shows_all_keys || rights.on_all_keys(Access::Read).is_ok())
    };
    if command.zip(rights.admin_command_rules()).is_some_and(is_named) {
        return Ok(());
    }
    rights.as_role(Role::Admin)
}

/// Checks a command against the rules for commands and channels. The store checks the role and the keys.
pub(crate) fn check_restrictions(rights: Rights<'_>, call: &Call<'_>) -> Result<(), Failure> {
    let Some(restrictions) = rights.restrictions() else { return Ok(()) };
    if !allows(&restrictions.commands, call.spec) {
        let user = rights.user().map_or("", |user| user.name.as_str());
        return Err(Failure::no_command(user, call.spec.name));
    }
    if denied_channel(rights, call).is_some() { Err(Failure::NO_CHANNEL) } else { Ok(()) }
}

/// Checks the rights to the declared keys of a command.
pub(crate) fn check_keys(rights: Rights<'_>, call: &Call<'_>) -> Result<(), Denial> {
    denied_key(rights, call).map_or(Ok(()), |(denial, _)| Err(denial))
}

/// The first reason to deny a command, as far as its row tells. A script or SORT may open further keys.
pub(crate) fn refusal<'a>(rights: Rights<'_>, call: &'a Call<'_>) -> Option<Refusal<'a>> {
    let spec = call.spec;
    let needs_all_keys =
        (spec.writes() && spec.declared_keys().next().is_none()) || spec.flags.has(Flags::NEEDS_ALL_KEYS);
    if !may_call(rights, spec) || (needs_all_keys && rights.on_all_keys(Access::Write).is_err()) {
        return Some(Refusal::Command);
    }
    let key = denied_key(rights, call).map(|(_, key)| Refusal::Key(key));
    key.or_else(|| denied_channel(rights, call).map(Refusal::Channel))
}

pub(crate) fn may_monitor(rights: Rights<'_>) -> bool {
    named(b"monitor").is_some_and(|spec| may_call(rights, spec))
}

fn may_call(rights: Rights<'_>, spec: &Spec) -> bool {
    let role = if spec.flags.has(Flags::ADMIN) {
        check_admin(rights, Some(spec))
    } else {
        rights.as_role(Role::Reader)
    };
    spec.flags.has(Flags::NO_AUTH)
        || (role.is_ok() && rights.restrictions().is_none_or(|own| allows(&own.commands, spec)))
}

/// The first declared key that the user may not use as the command does.
fn denied_key<'a>(rights: Rights<'_>, Call { spec, request }: &Call<'a>) -> Option<(Denial, &'a [u8])> {
    if rights.on_all_keys(Access::Write).is_ok() {
        return None;
    }
    let check = |(at, access): (usize, &str)| {
        let needed = Modes { read: access.contains("access"), write: !access.starts_with("RO") };
        let key = request.word(at);
        rights.on_key_modes(needed, key).err().map(|denial| (denial, key))
    };
    // Only patterns tell a write from a write that reads, which may depend on the options.
    if let Some(find) = spec.key_finder.filter(|_| rights.patterns().is_some()) {
        return find(request).into_iter().find_map(check);
    }
    let keys = spec.declared_keys().filter(|keys| keys.access != "not_key");
    keys.flat_map(|keys| keys.positions(request).map(|at| (at, keys.access))).find_map(check)
}

/// The first channel or pattern of a command that the user may not publish or subscribe to.
fn denied_channel<'a>(rights: Rights<'_>, Call { spec, request }: &Call<'a>) -> Option<&'a [u8]> {
    match spec.control {
        Some(Control::Subscribe(scope)) => {
            request.words(1).find(|name| rights.on_subscription(scope, name).is_err())
        }
        None if spec.flags.has(Flags::PUBLISHES) => {
            Some(request.word(1)).filter(|name| rights.on_channel(Access::Write, name).is_err())
        }
        _ => None,
    }
}
