//! Commands on keys, whatever they hold.

use super::search;
use crate::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("keys", 2, "pattern", "1.0.0", "readonly keyspace dangerous")
        .summary("Returns every key that matches a pattern").control(Control::Keys).on_leader(search::keys),
    row("object", -2, "", "2.2.3", "").summary("Inspects keys").control(Control::Container),
    row("object|freq", 3, "key", "4.0.0", "readonly keyspace")
        .summary("Estimates the reads of a key on this node in the last second").key(2, "RO").control(Control::ObjectFreq),
    row("object|help", 2, "", "6.2.0", "loading stale keyspace")
        .summary("Lists the subcommands").control(Control::Help),
    row("randomkey", 1, "", "1.0.0", "readonly keyspace")
        .summary("Returns a random key").control(Control::Randomkey).on_leader(search::random),
    row("scan", -2, "cursor [MATCH pattern] [COUNT count] [TYPE type]", "2.8.0", "readonly keyspace")
        .summary("Iterates over the keys").control(Control::Scan).on_leader(search::scan),
    row("wait", 3, "numreplicas timeout", "3.0.0", "noscript connection")
        .summary("Returns the number of other members that have persisted the last write").control(Control::Wait),
    row("waitaof", 4, "numlocal numreplicas timeout", "7.2.0", "noscript connection")
        .summary("Returns the local and replica counts that have persisted the last write").control(Control::Waitaof),
]);
