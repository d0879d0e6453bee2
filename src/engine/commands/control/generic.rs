//! Commands on keys, whatever they hold.

use super::search;
use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, row};
use crate::engine::store::View;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("keys", 2, "pattern", "1.0.0", "readonly keyspace dangerous unordered")
        .summary("Returns every key that matches a pattern").routed("all_shards", "").control(Control::Keys).on_leader(search::keys),
    row("object", -2, "", "2.2.3", "").summary("Inspects keys").control(Control::Container),
    row("object|freq", 3, "key", "4.0.0", "readonly keyspace random")
        .summary("Estimates the reads of a key in the last second, on the node that serves it").key(2, "RO").control(Control::ObjectFreq),
    row("object|help", 2, "", "6.2.0", "loading stale keyspace")
        .summary("Lists the subcommands").control(Control::Help),
    row("randomkey", 1, "", "1.0.0", "readonly keyspace random")
        .summary("Returns a random key").routed("all_shards", "special").control(Control::Randomkey).on_leader(search::random),
    row("scan", -2, "cursor [MATCH pattern] [COUNT count] [TYPE type] [WITHTYPE]", "2.8.0", "readonly keyspace random")
        .summary("Iterates over the keys").routed("special", "special").control(Control::Scan).on_leader(search::scan),
    row("wait", 3, "numreplicas timeout", "3.0.0", "connection")
        .summary("Returns the number of other members that have persisted the last write").routed("all_shards", "agg_min").control(Control::Wait).on_leader(wait),
    row("waitaof", 4, "numlocal numreplicas timeout", "7.2.0", "noscript connection")
        .summary("Returns the local and replica counts that have persisted the last write").routed("all_shards", "agg_min").control(Control::Waitaof),
    row("why", 2, "key", "7.2.0", "readonly noscript keyspace random")
        .summary("Returns why and when a key was removed").key(1, "RO").control(Control::Why),
]);

/// WAIT inside a script does not block. It returns the copies that every acknowledged write has.
fn wait(
    request: &Request<'_>,
    _: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    request.integer(1)?;
    wait_timeout(request)?;
    output.count((leader.copies)());
    Ok(())
}

/// The milliseconds in the last word of WAIT or WAITAOF.
pub(crate) fn wait_timeout(request: &Request<'_>) -> Result<u64, Failure> {
    let timeout = request.integer(request.len() - 1);
    let timeout = timeout.map_err(|_| Failure::of("ERR timeout is not an integer or out of range"))?;
    u64::try_from(timeout).map_err(|_| Failure::of("ERR timeout is negative"))
}
