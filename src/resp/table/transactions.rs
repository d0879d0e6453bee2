//! Commands for transactions.

use super::control::Control;
use super::spec::{Flags, Keys, Run, Spec};

const GROUP: &str = "transactions";

/// The rows, by name.
pub(super) const ROWS: &[Spec] = &[
    Spec {
        name: "discard",
        arity: 1,
        syntax: "",
        since: "2.0.0",
        group: GROUP,
        flags: Flags::NOSCRIPT
            .and(Flags::LOADING)
            .and(Flags::STALE)
            .and(Flags::FAST)
            .and(Flags::ALLOW_BUSY)
            .and(Flags::TRANSACTION),
        keys: &[],
        summary: "Discards a transaction",
        run: Run::Control(Control::Discard),
        number: 0,
    },
    Spec {
        name: "exec",
        arity: 1,
        syntax: "",
        since: "1.2.0",
        group: GROUP,
        flags: Flags::NOSCRIPT
            .and(Flags::LOADING)
            .and(Flags::STALE)
            .and(Flags::SKIP_SLOWLOG)
            .and(Flags::TRANSACTION),
        keys: &[],
        summary: "Executes a transaction atomically",
        run: Run::Control(Control::Exec),
        number: 0,
    },
    Spec {
        name: "multi",
        arity: 1,
        syntax: "",
        since: "1.2.0",
        group: GROUP,
        flags: Flags::NOSCRIPT
            .and(Flags::LOADING)
            .and(Flags::STALE)
            .and(Flags::FAST)
            .and(Flags::ALLOW_BUSY)
            .and(Flags::TRANSACTION),
        keys: &[],
        summary: "Starts a transaction",
        run: Run::Control(Control::Multi),
        number: 0,
    },
    Spec {
        name: "unwatch",
        arity: 1,
        syntax: "",
        since: "2.2.0",
        group: GROUP,
        flags: Flags::NOSCRIPT
            .and(Flags::LOADING)
            .and(Flags::STALE)
            .and(Flags::FAST)
            .and(Flags::ALLOW_BUSY)
            .and(Flags::TRANSACTION),
        keys: &[],
        summary: "Stops watching all keys",
        run: Run::Control(Control::Unwatch),
        number: 0,
    },
    Spec {
        name: "watch",
        arity: -2,
        syntax: "key [key ...]",
        since: "2.2.0",
        group: GROUP,
        flags: Flags::NOSCRIPT
            .and(Flags::LOADING)
            .and(Flags::STALE)
            .and(Flags::FAST)
            .and(Flags::ALLOW_BUSY)
            .and(Flags::TRANSACTION),
        keys: &[Keys { first: 1, last: -1, step: 1, access: "RO" }],
        summary: "Aborts the next transaction if any of these keys changes",
        run: Run::Control(Control::Watch),
        number: 0,
    },
];
