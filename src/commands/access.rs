//! Checks a command against the rights of a user, without running it.

use std::sync::LazyLock;

use super::batch::Call;
use super::protocol::Failure;
use super::spec::{Control, Flags, Spec};
use super::table::{all, named};
use crate::model::{Access, Channels, Notifications, Role, Scope};
use crate::store::Rights;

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
    let names = |rule: &&str| {
        let name = rule.get(1..).unwrap_or_default();
        match name.strip_prefix('@') {
            Some(category) => category == "all" || CATEGORIES[spec.number].contains(&category),
            None => spec.name.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('|')),
        }
    };
    spec.flags.has(Flags::NO_AUTH) || rules.rsplit(' ').find(names).is_some_and(|rule| rule.starts_with('+'))
}

/// Checks a command against the ACL rules of a user. The store checks the role and the grants.
pub(crate) fn check_restrictions(rights: Rights<'_>, call: &Call<'_>) -> Result<(), Failure> {
    let Some(restrictions) = rights.restrictions() else { return Ok(()) };
    if !allows(&restrictions.commands, call.spec) {
        let user = rights.user().map_or("", |user| user.name.as_str());
        return Err(Failure::no_command(user, call.spec.name));
    }
    if denied_channel(rights, call).is_some() { Err(Failure::NO_CHANNEL) } else { Ok(()) }
}

/// The first reason to deny a command, as far as its row tells. A script or SORT may open further keys.
pub(crate) fn refusal<'a>(rights: Rights<'_>, call: &'a Call<'_>) -> Option<Refusal<'a>> {
    let spec = call.spec;
    let needs_all_keys =
        (spec.writes() && spec.declared_keys().next().is_none()) || spec.flags.has(Flags::NEEDS_ALL_KEYS);
    if !may_call(rights, spec) || (needs_all_keys && rights.on_all_keys(Access::Write).is_err()) {
        return Some(Refusal::Command);
    }
    if spec.group == "pubsub" {
        return denied_channel(rights, call).map(Refusal::Channel);
    }
    call.accesses()
        .find(|(access, key)| rights.on_key(*access, key).is_err())
        .map(|(_, key)| Refusal::Key(key))
}

pub(crate) fn may_monitor(rights: Rights<'_>) -> bool {
    named(b"monitor").is_some_and(|spec| may_call(rights, spec))
}

fn may_call(rights: Rights<'_>, spec: &Spec) -> bool {
    let role = if spec.flags.has(Flags::ADMIN) { Role::Admin } else { Role::Reader };
    spec.flags.has(Flags::NO_AUTH)
        || (rights.as_role(role).is_ok()
            && rights.restrictions().is_none_or(|own| allows(&own.commands, spec)))
}

/// The first channel or pattern of a command that the user may not publish or subscribe to.
fn denied_channel<'a>(rights: Rights<'_>, Call { spec, request }: &Call<'a>) -> Option<&'a [u8]> {
    let channels = rights.restrictions().map_or(Channels::All, |own| own.channels);
    let is_granted = |access, name| channels != Channels::None && rights.on_key(access, name).is_ok();
    match spec.control {
        Some(Control::Subscribe(scope)) => request.words(1).find(|&name| {
            // Each of their messages is checked.
            let is_filtered = scope == Scope::Pattern || Notifications::is_channel(name);
            !(is_granted(Access::Read, name) || (is_filtered && channels == Channels::All))
        }),
        None if spec.flags.has(Flags::PUBLISHES) => {
            Some(request.word(1)).filter(|&name| !is_granted(Access::Write, name))
        }
        _ => None,
    }
}
