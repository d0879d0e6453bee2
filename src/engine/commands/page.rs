//! The commands as a Markdown table.

use super::spec::Spec;
use super::table::all;

/// A row for each command and subcommand, by group, with its arguments and what it does.
pub fn command_table() -> String {
    let mut table = String::from("| command | arguments | description |\n|---|---|---|\n");
    for spec in all().iter().filter(|spec| !spec.is_container()) {
        table += &row(spec);
    }
    table
}

fn row(spec: &Spec) -> String {
    let name = spec.name.replace('|', " ").to_uppercase();
    // A bar ends a cell.
    let syntax = spec.syntax.replace('|', "\\|");
    let syntax = if syntax.is_empty() { syntax } else { format!("`{syntax}`") };
    format!("| `{name}` | {syntax} | {} |\n", spec.summary)
}
