//! Commands on scripts. `commands::script` runs those that need the interpreter.

use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, Scripting, Spread, row};
use crate::engine::store::{Fault, View};
use crate::model::{Access, RegistryChange};

const EVAL: &str = "script numkeys [key [key ...]] [arg [arg ...]]";
const EVALSHA: &str = "sha1 numkeys [key [key ...]] [arg [arg ...]]";

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("scripting", &[
    row("eval", -3, EVAL, "2.6.0", "noscript stale movablekeys scripting")
        .summary("Runs a Lua script").counted_keys(2, "RW access update").script(Scripting::BySource),
    row("eval_ro", -3, EVAL, "7.0.0", "readonly noscript stale movablekeys scripting")
        .summary("Runs a Lua script that only reads").counted_keys(2, "RO access").script(Scripting::BySource),
    row("evalsha", -3, EVALSHA, "2.6.0", "noscript stale movablekeys scripting")
        .summary("Runs a stored script").counted_keys(2, "RW access update").script(Scripting::BySha),
    row("evalsha_ro", -3, EVALSHA, "7.0.0", "readonly noscript stale movablekeys scripting")
        .summary("Runs a stored script that only reads").counted_keys(2, "RO access").script(Scripting::BySha),
    row("script", -2, "", "2.6.0", "").summary("Manages scripts").control(Control::Container),
    row("script|exists", -3, "sha1 [sha1 ...]", "2.6.0", "noscript scripting any_shard")
        .summary("Reports which scripts are stored").routed("all_shards", "agg_logical_and").spread(Spread::Shards).on_leader(exists),
    row("script|flush", -2, "[ASYNC | SYNC]", "2.6.0", "noscript scripting needs_all_keys")
        .summary("Removes all scripts from the cluster").spread(Spread::Shards).on_leader(flush),
    row("script|help", 2, "", "5.0.0", "loading stale scripting").summary("Lists the subcommands").control(Control::Help),
    row("script|kill", 2, "", "2.6.0", "admin noscript allow_busy scripting")
        .summary("Stops the running script, which then changes nothing").routed("all_shards", "one_succeeded").control(Control::ScriptKill),
    row("script|load", 3, "script", "2.6.0", "noscript stale scripting any_shard")
        .summary("Stores a script on all nodes").spread(Spread::Shards).script(Scripting::Load),
    row("script|show", 3, "sha1", "8.0.0", "noscript stale scripting")
        .summary("Returns the source of a stored script").on_leader(show),
]);

fn show(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    // The source of another user's script may hold values.
    view.rights().on_all_keys(Access::Read).map_err(Fault::Denied)?;
    let sha = String::from_utf8_lossy(request.word(2)).to_ascii_lowercase();
    output.bulk(&view.registry().script(&sha).ok_or(Failure::of("NOSCRIPT No matching script."))?.source);
    Ok(())
}

fn exists(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.array(request.len() - 2);
    for sha in request.words(2) {
        let sha = String::from_utf8_lossy(sha).to_ascii_lowercase();
        output.integer(i64::from(view.registry().script(&sha).is_some()));
    }
    Ok(())
}

fn flush(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut args = request.args(2);
    let _ = args.flag("SYNC") || args.flag("ASYNC");
    args.finish().map_err(|_| Failure::of("ERR SCRIPT FLUSH only support SYNC|ASYNC option"))?;
    view.rights().on_all_keys(Access::Write).map_err(Fault::Denied)?;
    view.change_registry(RegistryChange::FlushScripts);
    output.simple("OK");
    Ok(())
}
