//! The list of commands in `kvorum --help`. clap has only one heading for all commands.

use clap::Command;

/// The headings with their commands. Those of daily use come first.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Common commands",
        &["serve", "get", "set", "del", "ttl", "keys", "watch", "command", "stats", "cluster"],
    ),
    ("More about keys", &["incr", "batch", "clear", "analyze", "evict"]),
    ("Accounts", &["login", "logout", "user", "token", "audit"]),
    ("Backup and migration", &["backup", "restore", "undo", "import", "export"]),
    ("Running nodes", &["redis-server", "config", "generate", "healthcheck", "lifecycle", "shard", "bench"]),
    ("Storage and repair", &["compact", "snapshot", "wal", "recover", "maintenance"]),
    ("Reference", &["help", "man", "completions", "openapi"]),
];

/// clap adds the command `help` only when it parses.
const ABOUT_HELP: &str = "Print this list, or the options of a command";

/// Lists the commands of `root` under their headings.
pub(crate) fn with_groups(root: Command) -> Command {
    let header = *root.get_styles().get_header();
    let literal = *root.get_styles().get_literal();
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut list = String::new();
    for (heading, names) in GROUPS {
        list += &format!("{header}{heading}:{header:#}\n");
        for name in *names {
            let about = root.find_subcommand(name).map_or_else(|| ABOUT_HELP.to_owned(), about);
            list += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
        list.push('\n');
    }
    root.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{header}Options:{header:#}\n{{options}}{{after-help}}"
    ))
}

fn about(command: &Command) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    command.get_visible_aliases().fold(about, |about, alias| format!("{about} [alias: {alias}]"))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::root::Arguments;

    /// Goal: the help lists each command once, and nothing else.
    #[test]
    fn every_command_is_in_one_group() {
        let mut root = Arguments::command();
        root.build();
        let mut commands: Vec<_> = root.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }
}
