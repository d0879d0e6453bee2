//! Commands on accounts.

use super::control::Control;
use super::spec::{Flags, Run, Spec};

const GROUP: &str = "server";

/// Flags of commands for every client.
const OPEN: Flags = Flags::NOSCRIPT.and(Flags::LOADING).and(Flags::STALE);

/// The rows, by name.
pub(super) const ROWS: &[Spec] = &[
    Spec {
        name: "acl",
        arity: -2,
        syntax: "",
        since: "6.0.0",
        group: GROUP,
        flags: Flags::NONE,
        keys: &[],
        summary: "Inspects users and permissions",
        run: Run::Control(Control::Container),
        number: 0,
    },
    Spec {
        name: "acl|cat",
        arity: -2,
        syntax: "[category]",
        since: "6.0.0",
        group: GROUP,
        flags: OPEN,
        keys: &[],
        summary: "Lists the ACL categories, or the commands in a category",
        run: Run::Control(Control::AclCat),
        number: 0,
    },
    Spec {
        name: "acl|getuser",
        arity: 3,
        syntax: "username",
        since: "6.0.0",
        group: GROUP,
        flags: OPEN.and(Flags::ADMIN),
        keys: &[],
        summary: "Returns the permissions of a user",
        run: Run::Control(Control::AclGetuser),
        number: 0,
    },
    Spec {
        name: "acl|help",
        arity: 2,
        syntax: "",
        since: "6.0.0",
        group: GROUP,
        flags: Flags::LOADING.and(Flags::STALE),
        keys: &[],
        summary: "Lists the subcommands",
        run: Run::Control(Control::Help),
        number: 0,
    },
    Spec {
        name: "acl|list",
        arity: 2,
        syntax: "",
        since: "6.0.0",
        group: GROUP,
        flags: OPEN.and(Flags::ADMIN),
        keys: &[],
        summary: "Lists all users with their permissions",
        run: Run::Control(Control::AclList),
        number: 0,
    },
    Spec {
        name: "acl|users",
        arity: 2,
        syntax: "",
        since: "6.0.0",
        group: GROUP,
        flags: OPEN.and(Flags::ADMIN),
        keys: &[],
        summary: "Lists all user names",
        run: Run::Control(Control::AclUsers),
        number: 0,
    },
    Spec {
        name: "acl|whoami",
        arity: 2,
        syntax: "",
        since: "6.0.0",
        group: GROUP,
        flags: OPEN,
        keys: &[],
        summary: "Returns the user name of this connection",
        run: Run::Control(Control::AclWhoami),
        number: 0,
    },
];
