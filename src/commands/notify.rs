//! The keyspace notifications of a command, with the names that Redis gives them.
//!
//! They follow from the command's name and its mutations, so no handler knows about them.

use super::batch::Call;
use super::protocol::integer;
use crate::model::{Command, Key, Mutation, Notifications, Timestamp};
use crate::store::View;

type Event = (Notifications, &'static str);

const DEL: Event = (Notifications::GENERIC, "del");

/// Adds the notifications for the mutations from `first` on.
pub(super) fn send(call: &Call<'_>, view: &mut View<'_>, first: usize) {
    let (setting, now) = (view.notifications(), view.now());
    let mut mutations: Vec<_> = view.mutations()[first..].iter().collect();
    if matches!(call.spec.name, "smove" | "xadd") {
        // Their handlers add and remove in the other order than Redis.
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
    match mutation {
        Mutation::Command(Command::Delete { key, .. }) => {
            // The last element of a collection takes its key along.
            removal(call).into_iter().chain([DEL]).for_each(|event| send(key, event));
        }
        Mutation::Command(command) => match (command.key(), addition(call)) {
            (Some(key), Some(event)) => send(key, event),
            (Some(key), None) => command.notifications(now).iter().for_each(|event| send(key, *event)),
            (None, _) => {}
        },
        Mutation::Edit { key, edit, .. } if edit.is_removal() => {
            removal(call).into_iter().for_each(|event| send(key, event));
        }
        Mutation::Edit { key, .. } | Mutation::Splice { key, .. } | Mutation::Store { key, .. } => {
            addition(call).into_iter().for_each(|event| send(key, event));
        }
        Mutation::Copy { to, .. } => send(to, generic("copy_to")),
        Mutation::Move { from, to } => {
            let is_move = call.spec.name == "move";
            send(from, generic(if is_move { "move_from" } else { "rename_from" }));
            send(to, generic(if is_move { "move_to" } else { "rename_to" }));
        }
        Mutation::Clear(_) | Mutation::Registry(_) | Mutation::Signal(_) => {}
    }
}

/// The event of a command that adds or overwrites. `None` leaves a string to [`Command::notifications`].
fn addition(call @ Call { spec, request }: &Call<'_>) -> Option<Event> {
    let name = match spec.name {
        "setbit" | "bitfield" => "setbit",
        "pfadd" | "pfmerge" => "pfadd",
        "lpush" | "lpushx" | "rpoplpush" | "brpoplpush" => "lpush",
        "rpush" | "rpushx" => "rpush",
        "lmove" | "blmove" if request.is(4, "LEFT") => "lpush",
        "lmove" | "blmove" => "rpush",
        "sort" => return Some((Notifications::LIST, "sortstore")),
        "sadd" | "smove" => "sadd",
        "hset" | "hmset" | "hsetnx" => "hset",
        "zincrby" => "zincr",
        "zadd" if has_increment(call) => "zincr",
        "xgroup|create" => "xgroup-create",
        "xgroup|createconsumer" => "xgroup-createconsumer",
        "xgroup|setid" => "xgroup-setid",
        name @ ("append" | "setrange" | "incrbyfloat" | "linsert" | "lset" | "hincrby" | "hincrbyfloat"
        | "zadd" | "xadd" | "xsetid") => name,
        name if name.ends_with("store") => name,
        _ => return None,
    };
    Some((class(call), name))
}

/// The event of a command that removes elements.
fn removal(call @ Call { spec, request }: &Call<'_>) -> Option<Event> {
    // The word after the keys whose number stands at a position.
    let after_keys = |at: usize| at + 1 + integer(request.word(at)).unwrap_or(0) as usize;
    let either = |at, word, yes, no| if request.is(at, word) { yes } else { no };
    let name = match spec.name {
        "lpop" | "blpop" => "lpop",
        "rpop" | "brpop" | "rpoplpush" | "brpoplpush" => "rpop",
        "lmove" | "blmove" => either(3, "LEFT", "lpop", "rpop"),
        "lmpop" => either(after_keys(1), "LEFT", "lpop", "rpop"),
        "blmpop" => either(after_keys(2), "LEFT", "lpop", "rpop"),
        "srem" | "smove" => "srem",
        "zpopmin" | "bzpopmin" => "zpopmin",
        "zpopmax" | "bzpopmax" => "zpopmax",
        "zmpop" => either(after_keys(1), "MIN", "zpopmin", "zpopmax"),
        "bzmpop" => either(after_keys(2), "MIN", "zpopmin", "zpopmax"),
        "xadd" | "xtrim" => "xtrim",
        "xgroup|destroy" => "xgroup-destroy",
        "xgroup|delconsumer" => "xgroup-delconsumer",
        name @ ("ltrim" | "lrem" | "spop" | "hdel" | "zrem" | "xdel") => name,
        name if name.starts_with("zremrangeby") => name,
        _ => return None,
    };
    Some((class(call), name))
}

/// Whether a ZADD has the option INCR. It then has one score and one member.
fn has_increment(Call { request, .. }: &Call<'_>) -> bool {
    (2..request.len() - 2).take(6).any(|at| request.is(at, "INCR"))
        && (2..request.len() - 2).all(|at| request.word(at).iter().all(u8::is_ascii_alphabetic))
}

fn class(call: &Call<'_>) -> Notifications {
    match call.spec.group {
        "list" => Notifications::LIST,
        "set" => Notifications::SET,
        "hash" => Notifications::HASH,
        "sorted-set" => Notifications::SORTED_SET,
        "stream" => Notifications::STREAM,
        _ => Notifications::STRING,
    }
}
