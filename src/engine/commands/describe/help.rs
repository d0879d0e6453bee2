//! HELP of commands with subcommands, from the table.

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::table::{named, subcommands};

pub(super) fn help(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let Some(container) = named(request.word(0)) else { return Err(Failure::SYNTAX) };
    let name = container.name.to_uppercase();
    let mut lines = vec![format!("{name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")];
    for spec in subcommands(container) {
        let sub = spec.name.split_once('|').map_or("", |(_, sub)| sub).to_uppercase();
        lines.push(format!("{sub} {}", spec.syntax).trim_end().to_owned());
        lines.push(format!("    {}.", spec.summary));
    }
    output.lines(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    Ok(())
}
