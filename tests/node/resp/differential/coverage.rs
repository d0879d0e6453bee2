//! Checks that the generated commands cover the command table.

use std::collections::{BTreeMap, BTreeSet};

use kvorum::api::resp::command_table;

use super::generate::words;
use super::pools::usual_words;
use super::reply::{Outcome, ask};
use super::suites::{SUITES, Suite};
use crate::harness::link::{Link, Words};

/// Commands and options that cannot be compared: they show the internals of a server. The tests of the
/// import exchange payloads with Redis.
const EXEMPT: &[&str] = &[
    "DUMP",
    "RESTORE",
    "UNDO",
    "WHY",
    "OBJECT FREQ",
    "OBJECT HELP",
    "OBJECT IDLETIME",
    "PFDEBUG",
    "PFSELFTEST",
    // Only Upstash has it.
    "SCAN WITHTYPE",
    "XGROUP HELP",
    "XINFO HELP",
];

/// `scripts` and `functions` compare these.
const SCRIPTS: &[&str] = &[
    "EVAL_RO",
    "EVALSHA_RO",
    "FCALL_RO",
    "FUNCTION DELETE",
    "FUNCTION FLUSH",
    "FUNCTION LOAD",
    "FUNCTION RESTORE",
];

/// The families of which Kvorum has every command, as ACL categories.
const FAMILIES: &[&str] =
    &["string", "hash", "list", "set", "sortedset", "bitmap", "hyperloglog", "geo", "stream"];

/// The way in which a command is sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mode {
    Alone,
    Pipelined,
    Transaction,
    Script,
}

const PROTOCOLS: usize = 2;

/// How one command was used.
#[derive(Default)]
struct Usage {
    /// Each with its protocol.
    modes: BTreeSet<(u64, Mode)>,
    /// The words of the calls that succeeded.
    accepted: BTreeSet<Vec<u8>>,
}

/// The commands that both servers agreed on.
#[derive(Default)]
pub(super) struct Coverage(BTreeMap<String, Usage>);

impl Coverage {
    /// `mode` is that of the sequence, outside its transactions.
    pub(super) fn record(&mut self, command: &Words, outcome: &Outcome, protocol: u64, mode: Mode) {
        let usage = self.0.entry(name_of(command)).or_default();
        usage.modes.insert((protocol, if outcome.was_queued { Mode::Transaction } else { mode }));
        if outcome.reply.is_success() {
            usage.accepted.extend(command.iter().take(24).cloned());
        }
    }

    /// The data commands and options that are neither covered here nor named by a suite.
    pub(super) fn gaps(&self, ours: &mut Link, theirs: &mut Link) -> Vec<String> {
        let mut names = category(ours, "read");
        names.extend(category(ours, "write"));
        assert!(names.contains("GET") && names.contains("ZADD"), "the node lists its data commands");
        names.extend(FAMILIES.iter().flat_map(|family| category(theirs, family)));
        let elsewhere: BTreeSet<_> = SUITES.into_iter().flat_map(named_by).collect();
        names.retain(|name| !EXEMPT.contains(&name.as_str()) && !SCRIPTS.contains(&name.as_str()));
        let mut gaps = self.uncovered(names, Mode::Transaction);
        gaps.retain(|gap| !EXEMPT.contains(&gap.as_str()) && !elsewhere.contains(gap));
        gaps
    }

    /// The commands and options that a suite names, but has not covered.
    pub(super) fn gaps_of(&self, suite: &Suite) -> Vec<String> {
        let named = named_by(suite);
        let commands = suite.templates.iter().flat_map(|template| template.split(';'));
        let mut gaps =
            self.uncovered(commands.map(|command| name_of(&parts(command))).collect(), Mode::Script);
        gaps.retain(|gap| named.contains(gap));
        gaps
    }

    /// The commands that were not sent in every mode up to `last` or never succeeded, and the options that never did.
    fn uncovered(&self, names: BTreeSet<String>, last: Mode) -> Vec<String> {
        let (table, mut gaps, unused) = (command_table(), Vec::new(), Usage::default());
        for name in names {
            let Usage { modes, accepted } = self.0.get(&name).unwrap_or(&unused);
            let missed = options(&table, &name).filter(|word| !accepted.contains(word.as_bytes()));
            gaps.extend(missed.map(|option| format!("{name} {option}")));
            if modes.len() < PROTOCOLS * (last as usize + 1) || accepted.is_empty() {
                gaps.push(name);
            }
        }
        gaps
    }
}

fn name_of(command: &Words) -> String {
    let upper = |word: &Vec<u8>| String::from_utf8_lossy(word).to_uppercase();
    match (upper(&command[0]), command.get(1)) {
        (name, Some(subcommand)) if matches!(name.as_str(), "OBJECT" | "MEMORY" | "XGROUP" | "XINFO") => {
            format!("{name} {}", upper(subcommand))
        }
        (name, _) => name,
    }
}

/// All words of the template of one command, with the usual words of its pools.
fn parts(template: &str) -> Words {
    let expand = |word: &str| match word.strip_prefix('$') {
        Some(pool) => usual_words(pool).map(Vec::from).collect(),
        None => vec![Vec::from(word)],
    };
    template.split([' ', '|']).map(|word| word.trim_start_matches('?')).flat_map(expand).collect()
}

/// The commands of a suite, alone and with each of their words.
fn named_by(suite: &Suite) -> BTreeSet<String> {
    let mut named = BTreeSet::new();
    for words in suite.templates.iter().flat_map(|template| template.split(';')).map(parts) {
        let name = name_of(&words);
        named.extend(words.iter().map(|word| format!("{name} {}", String::from_utf8_lossy(word))));
        named.insert(name);
    }
    named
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
    syntax
        .split(|letter: char| !letter.is_ascii_alphanumeric())
        .filter(|word| word.starts_with(char::is_uppercase))
}
