//! Checks that the generated commands cover the command table.

use std::collections::{BTreeMap, BTreeSet};

use kvorum::resp::command_table;

use super::generate::words;
use super::reply::{Outcome, ask};
use crate::harness::link::{Link, Words};

/// Commands and options that cannot be compared: Redis 7.2 lacks them, or they show its internals.
const EXEMPT: &[&str] = &[
    "DELIFEQ",
    "SET IFEQ",
    "OBJECT FREQ",
    "OBJECT HELP",
    "PFDEBUG",
    "PFSELFTEST",
    "XGROUP HELP",
    "XINFO HELP",
];

/// `scripts` compares these.
const SCRIPTS: &[&str] = &["EVAL_RO", "EVALSHA_RO"];

/// The families of which Kvorum has every command, as ACL categories.
const FAMILIES: &[&str] = &["string", "hash", "list", "set", "sortedset", "bitmap", "hyperloglog", "stream"];

/// Alone, pipelined and in a transaction, each in both protocols.
const MODES: usize = 6;

/// How one command was used.
#[derive(Default)]
struct Usage {
    /// The protocol, and whether the command was pipelined; `None` in a transaction.
    modes: BTreeSet<(u64, Option<bool>)>,
    /// The words of the calls that succeeded.
    accepted: BTreeSet<Vec<u8>>,
}

/// The commands that both servers agreed on.
#[derive(Default)]
pub(super) struct Coverage(BTreeMap<String, Usage>);

impl Coverage {
    pub(super) fn record(&mut self, command: &Words, outcome: &Outcome, protocol: u64, is_pipelined: bool) {
        let upper = |word: &Vec<u8>| String::from_utf8_lossy(word).to_uppercase();
        let name = match (upper(&command[0]), command.get(1)) {
            (name, Some(subcommand)) if matches!(name.as_str(), "OBJECT" | "MEMORY" | "XGROUP" | "XINFO") => {
                format!("{name} {}", upper(subcommand))
            }
            (name, _) => name,
        };
        let usage = self.0.entry(name).or_default();
        usage.modes.insert((protocol, (!outcome.was_queued).then_some(is_pipelined)));
        if outcome.reply.is_success() {
            usage.accepted.extend(command.iter().take(16).cloned());
        }
    }

    /// The data commands that were not sent in every mode or never succeeded, and the options that never succeeded.
    pub(super) fn gaps(&self, ours: &mut Link, theirs: &mut Link) -> Vec<String> {
        let mut names = category(ours, "read");
        names.extend(category(ours, "write"));
        assert!(names.contains("GET") && names.contains("ZADD"), "the node lists its data commands");
        names.extend(FAMILIES.iter().flat_map(|family| category(theirs, family)));
        let (table, mut gaps) = (command_table(), Vec::new());
        for name in names {
            match self.0.get(&name) {
                Some(usage) if usage.modes.len() == MODES && !usage.accepted.is_empty() => {
                    let unused =
                        options(&table, &name).filter(|word| !usage.accepted.contains(word.as_bytes()));
                    gaps.extend(unused.map(|option| format!("{name} {option}")));
                }
                _ => gaps.push(name),
            }
        }
        gaps.retain(|gap| !EXEMPT.contains(&gap.as_str()) && !SCRIPTS.contains(&gap.as_str()));
        gaps
    }
}

fn category(link: &mut Link, name: &str) -> BTreeSet<String> {
    let names = ask(link, words(&format!("COMMAND LIST FILTERBY ACLCAT {name}")));
    names.items().iter().map(|name| name.text().to_uppercase().replace('|', " ")).collect()
}

/// The keywords in the syntax of a command.
fn options<'a>(table: &'a str, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let start = format!("| `{name}` | `");
    let syntax =
        table.lines().find_map(|row| row.strip_prefix(&start)?.split('`').next()).unwrap_or_default();
    syntax.split(|letter: char| !letter.is_ascii_uppercase()).filter(|word| !word.is_empty())
}
