//! Commands on accounts, and MONITOR.

use crate::engine::commands::spec::{Control, Family, row};

const ADMIN: &str = "admin noscript loading stale";

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("server", &[
    row("acl", -2, "", "6.0.0", "").summary("Manages users and permissions").control(Control::Container),
    row("acl|cat", -2, "[category]", "6.0.0", "noscript loading stale")
        .summary("Lists the ACL categories, or the commands in a category").control(Control::AclCat),
    row("acl|deluser", -3, "username [username ...]", "6.0.0", ADMIN)
        .summary("Removes users with their sessions and tokens").routed("all_nodes", "all_succeeded").control(Control::AclDeluser),
    row("acl|dryrun", -4, "username command [arg [arg ...]]", "7.0.0", ADMIN)
        .summary("Checks whether a user may run a command").control(Control::AclDryrun),
    row("acl|genpass", -2, "[bits]", "6.0.0", "noscript loading stale")
        .summary("Generates a random password").control(Control::AclGenpass),
    row("acl|getuser", 3, "username", "6.0.0", "admin noscript loading stale")
        .summary("Returns the permissions of a user").control(Control::AclGetuser),
    row("acl|help", 2, "", "6.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("acl|list", 2, "", "6.0.0", "admin noscript loading stale")
        .summary("Lists all users with their permissions").control(Control::AclList),
    row("acl|load", 2, "", "6.0.0", ADMIN)
        .summary("Reads the aclfile of redis-server again").control(Control::AclLoad),
    row("acl|log", -2, "[count | RESET]", "6.0.0", ADMIN)
        .summary("Lists the latest denied commands and failed logins of this node").control(Control::AclLog),
    row("acl|save", 2, "", "6.0.0", ADMIN)
        .summary("Writes no file, and fails if a restart would undo a change of a user").routed("all_nodes", "all_succeeded").control(Control::AclSave),
    row("acl|setuser", -3, "username [rule [rule ...]]", "6.0.0", ADMIN)
        .summary("Creates or changes a user").routed("all_nodes", "all_succeeded").control(Control::AclSetuser),
    row("acl|users", 2, "", "6.0.0", "admin noscript loading stale").summary("Lists all user names").control(Control::AclUsers),
    row("acl|whoami", 2, "", "6.0.0", "noscript loading stale")
        .summary("Returns the user name of this connection").control(Control::AclWhoami),
    row("monitor", 1, "", "1.0.0", "admin noscript loading stale sets_up")
        .summary("Streams the commands of this node's Redis clients").control(Control::Monitor),
]);
