//! The commands on functions, as rows of the table.

use super::{change, read};
use crate::engine::commands::spec::{Control, Family, Scripting, Spread, row};

const FCALL: &str = "function numkeys [key [key ...]] [arg [arg ...]]";

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("scripting", &[
    row("fcall", -3, FCALL, "7.0.0", "noscript stale movablekeys scripting")
        .summary("Calls a function").counted_keys(2, "RW access update").script(Scripting::Function),
    row("fcall_ro", -3, FCALL, "7.0.0", "readonly noscript stale movablekeys scripting")
        .summary("Calls a function that only reads").counted_keys(2, "RO access").script(Scripting::Function),
    row("function", -2, "", "7.0.0", "").summary("Manages libraries of functions").control(Control::Container),
    row("function|delete", 3, "library-name", "7.0.0", "write noscript scripting")
        .summary("Removes a library").routed("all_shards", "all_succeeded")
        .spread(Spread::Shards).script(Scripting::Libraries).on_leader(change::delete),
    row("function|dump", 2, "", "7.0.0", "noscript scripting")
        .summary("Returns all libraries as a payload for FUNCTION RESTORE").on_leader(read::dump),
    row("function|flush", -2, "[ASYNC | SYNC]", "7.0.0", "write noscript scripting")
        .summary("Removes all libraries").routed("all_shards", "all_succeeded")
        .spread(Spread::Shards).script(Scripting::Libraries).on_leader(change::flush),
    row("function|help", 2, "", "7.0.0", "loading stale scripting").summary("Lists the subcommands").control(Control::Help),
    row("function|kill", 2, "", "7.0.0", "admin noscript allow_busy scripting")
        .summary("Stops the running function, which then changes nothing").routed("all_shards", "one_succeeded").control(Control::ScriptKill),
    row("function|list", -2, "[LIBRARYNAME library-name-pattern] [WITHCODE]", "7.0.0", "noscript scripting unordered")
        .summary("Lists libraries and their functions").on_leader(read::list),
    row("function|load", -3, "[REPLACE] function-code", "7.0.0", "write denyoom noscript scripting")
        .summary("Stores a library on all nodes").routed("all_shards", "all_succeeded")
        .spread(Spread::Shards).script(Scripting::Libraries).on_leader(change::load),
    row("function|restore", -3, "serialized-value [FLUSH | APPEND | REPLACE]", "7.0.0", "write denyoom noscript scripting")
        .summary("Stores the libraries of a payload").routed("all_shards", "all_succeeded")
        .spread(Spread::Shards).script(Scripting::Libraries).on_leader(change::restore),
    row("function|stats", 2, "", "7.0.0", "noscript allow_busy scripting random")
        .summary("Counts libraries and functions").routed("all_shards", "special").on_leader(read::stats),
]);
