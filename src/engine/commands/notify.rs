//! The keyspace notifications of a command, with the names that Redis gives them.
//!
//! They follow from the command's row and its mutations, so no handler knows about them.

use super::batch::Call;
use super::spec::{self, Flags};
use crate::engine::store::View;
use crate::model::{Command, Edit, Key, Mutation, Notifications, Timestamp};

type Event = (Notifications, &'static str);

const DEL: Event = (Notifications::GENERIC, "del");

/// Adds the notifications for the mutations from `first` on.
pub(super) fn send(call: &Call<'_>, view: &mut View<'_>, first: usize) {
    let (setting, now) = (view.notifications(), view.now());
    let mut mutations: Vec<_> = view.mutations()[first..].iter().collect();
    if call.spec.flags.has(Flags::REVERSES_EVENTS) {
        mutations.reverse();
    }
    let mut sent: Vec<(Key, &'static str)> = Vec::new();
    for mutation in mutations {
        events(call, mutation, now, &mut |key, (class, event)| {
            if setting.sends(class) {
                sent.push((key.clone(), event));
            }
        });
    }
    // A command may change a key in several mutations.
    sent.dedup();
    sent.into_iter().for_each(|(key, event)| view.notify(key, event));
}

fn events(call: &Call<'_>, mutation: &Mutation, now: Timestamp, send: &mut dyn FnMut(&Key, Event)) {
    let generic = |name| (Notifications::GENERIC, name);
    let named = |event: spec::Event| (spec::Event::class(call.spec.flags), event.name(&call.request));
    let (addition, removal) = (call.spec.addition.map(named), call.spec.removal.map(named));
    match mutation {
        Mutation::Command(Command::Delete { key, .. }) => {
            // The last element of a collection takes its key along.
            removal.into_iter().chain([DEL]).for_each(|event| send(key, event));
        }
        Mutation::Command(command) => match (command.key(), addition) {
            // RESTORE sends no event for its TTL.
            (Some(key), Some(event @ (Notifications::GENERIC, _))) => send(key, event),
            (Some(key), Some(event)) if !matches!(command, Command::Expire { .. }) => send(key, event),
            (Some(key), _) => command.notifications(now).iter().for_each(|event| send(key, *event)),
            (None, _) => {}
        },
        Mutation::Edit { edit: Edit::Remove(_), .. } if call.spec.flags.has(Flags::REMOVES_BY_RANK) => {}
        Mutation::Edit { key, edit, .. } if edit.is_removal() => {
            removal.into_iter().for_each(|event| send(key, event));
        }
        Mutation::Edit { key, .. } | Mutation::Splice { key, .. } | Mutation::Store { key, .. } => {
            addition.into_iter().for_each(|event| send(key, event));
        }
        Mutation::Copy { to, .. } => send(to, generic("copy_to")),
        Mutation::Move { from, to } => {
            send(from, generic(removal.map_or("rename_from", |(_, name)| name)));
            send(to, generic(addition.map_or("rename_to", |(_, name)| name)));
        }
        // Apply sends its event.
        Mutation::Evict(_) => {}
        Mutation::Clear(_) | Mutation::Swap(_) | Mutation::Registry(_) | Mutation::Signal(_) => {}
    }
}
