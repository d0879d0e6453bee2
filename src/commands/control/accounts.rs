//! Commands on accounts.

use crate::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("server", &[
    row("acl", -2, "", "6.0.0", "").summary("Inspects users and permissions").control(Control::Container),
    row("acl|cat", -2, "[category]", "6.0.0", "")
        .summary("Lists the ACL categories, or the commands in a category").control(Control::AclCat),
    row("acl|getuser", 3, "username", "6.0.0", "admin")
        .summary("Returns the permissions of a user").control(Control::AclGetuser),
    row("acl|help", 2, "", "6.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("acl|list", 2, "", "6.0.0", "admin")
        .summary("Lists all users with their permissions").control(Control::AclList),
    row("acl|users", 2, "", "6.0.0", "admin").summary("Lists all user names").control(Control::AclUsers),
    row("acl|whoami", 2, "", "6.0.0", "")
        .summary("Returns the user name of this connection").control(Control::AclWhoami),
]);
