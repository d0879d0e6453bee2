//! Commands for transactions.

use crate::engine::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("transactions", &[
    row("discard", 1, "", "2.0.0", "noscript loading stale fast allow_busy transaction")
        .summary("Discards a transaction").control(Control::Discard),
    row("exec", 1, "", "1.2.0", "noscript loading stale skip_slowlog transaction")
        .summary("Executes a transaction atomically").control(Control::Exec),
    row("multi", 1, "", "1.2.0", "noscript loading stale fast allow_busy transaction sets_up")
        .summary("Starts a transaction").control(Control::Multi),
    row("unwatch", 1, "", "2.2.0", "noscript loading stale fast allow_busy transaction")
        .summary("Stops watching all keys").control(Control::Unwatch),
    row("watch", -2, "key [key ...]", "2.2.0", "noscript loading stale fast allow_busy transaction")
        .summary("Aborts the next transaction if any of these keys changes").keys(1, -1, 1, "RO").control(Control::Watch),
]);
