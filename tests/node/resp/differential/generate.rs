//! Sequences of commands, drawn from a seed.

use super::pools::{Luck, coordinate, draw, member};
use super::suites::Suite;
use super::templates::{
    BITMAPS, BLOCKING, CONNECTION, CONSTANTS, HASHES, HYPERLOGLOGS, KEYS, LISTS, OBJECTS, SETS, SORT,
    SORTED_SETS, STREAMS,
};
use crate::harness::link::Words;

/// Templates in a sequence.
const LENGTH: usize = 100;

/// Sizes of new collections. The representation changes at 128 elements, and for Redis' sets of integers at 512.
const SMALL: &[usize] = &[1, 2, 3, 5, 8, 8, 8, 20];
const LARGE: &[usize] = &[126, 127, 127, 128, 128, 128, 129, 129, 129, 130, 140, 520];

/// The keys that start with a collection. The first letter is the type.
const COLLECTIONS: &[&str] = &["h1", "h2", "l1", "l2", "s1", "s2", "z1", "z2", "x1", "x2"];

/// Replacements in commands on a watched key. Only Redis aborts a transaction after a rotation, a trim or an increment
/// that changes nothing.
const REAL_CHANGES: [(&str, &str); 3] =
    [("$l $l", "$l dst"), ("LTRIM $l $i", "LTRIM $l 1"), ("$m $n", "$m 7")];

/// The commands that a test sends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Strings, keys and the connection, which all versions of Redis 7 treat alike.
    Strings,
    /// All data commands, on keys of all types.
    AllTypes,
    /// The templates of one list, on keys of all types.
    Suite(&'static Suite),
}

/// Splits a command at its spaces.
pub(super) fn words(line: &str) -> Words {
    line.split(' ').map(|word| word.as_bytes().to_vec()).collect()
}

/// A source of sequences. It uses every template once before it uses one again.
pub(super) struct Generator {
    scope: Scope,
    luck: Luck,
    unused: Vec<&'static str>,
    commands: Vec<Words>,
}

impl Generator {
    pub(super) fn new(scope: Scope, seed: u64) -> Generator {
        Generator { scope, luck: Luck(seed), unused: Vec::new(), commands: Vec::new() }
    }

    /// The next sequence. It starts by deleting all keys, and leaves no transaction open.
    pub(super) fn sequence(&mut self, in_transactions: bool) -> Vec<Words> {
        let select = self.luck.of(&["SELECT 0", "SELECT 0", "SELECT 1", "SELECT 15"]);
        // Redis 7.2 sends no reply to a wrong password while earlier replies are pending, so this comes first.
        self.script("AUTH x y;FLUSHALL");
        self.script(select);
        self.populate();
        let mut left = LENGTH;
        while left > 0 {
            let start = self.commands.len();
            left = left.saturating_sub(self.step(in_transactions));
            let has = |prefix: &[u8]| {
                self.commands[start..].iter().any(|words| words[0].to_ascii_uppercase().starts_with(prefix))
            };
            let (has_selected, has_flushed) = (has(b"SELECT"), has(b"FLUSH"));
            if has_selected {
                self.step(in_transactions);
                self.script(select);
            }
            if has_flushed {
                self.populate();
            }
        }
        self.script("RESET");
        std::mem::take(&mut self.commands)
    }

    /// Adds a few commands, and returns how many templates it used.
    fn step(&mut self, in_transaction: bool) -> usize {
        match self.luck.below(if in_transaction { 6 } else { 24 }) {
            0 if !matches!(self.scope, Scope::Suite(_)) => self.watch(),
            1 | 2 if self.scope != Scope::Strings => {
                let key = self.luck.of(COLLECTIONS);
                self.fill(key);
                0
            }
            3 if !in_transaction => {
                self.script("SELECT $db");
                0
            }
            _ if in_transaction => self.transaction(),
            _ => {
                self.command();
                1
            }
        }
    }

    fn transaction(&mut self) -> usize {
        let count = self.luck.below(8);
        self.script("MULTI");
        for _ in 0..count {
            self.command();
            let name = self.commands.last().expect("a template has a command")[0].to_ascii_uppercase();
            // In Kvorum these see the state after the whole transaction.
            if matches!(name.as_slice(), b"KEYS" | b"SCAN" | b"RANDOMKEY") {
                break;
            }
        }
        let end = if self.luck.one_in(12) { "DISCARD" } else { "EXEC" };
        self.script(end);
        count
    }

    /// Watches a key and then uses it. The key exists, because in Kvorum any swap of its database changes a missing key.
    fn watch(&mut self) -> usize {
        let (key, templates) = match (self.scope, self.luck.below(5)) {
            (Scope::Strings, _) | (_, 0) => ("a", KEYS),
            (_, 1) => ("h1", HASHES),
            (_, 2) => ("l1", LISTS),
            (_, 3) => ("s1", SETS),
            _ => ("z1", SORTED_SETS),
        };
        self.fill(key);
        self.script(&format!("WATCH {key}"));
        let templates = if self.luck.one_in(4) { KEYS } else { templates };
        let template = self.luck.of(templates).to_owned();
        let template = REAL_CHANGES.iter().fold(template, |template, (from, to)| template.replace(from, to));
        let pool = if templates == KEYS { "$k ".to_owned() } else { format!("${} ", &key[..1]) };
        self.script(&template.replacen(&pool, &format!("{key} "), 1));
        self.script(&format!("MULTI;TYPE {key};EXEC"));
        1
    }

    fn populate(&mut self) {
        self.script("MSET a $v b $v num 10");
        let more = match self.scope {
            Scope::Strings => return,
            Scope::AllTypes => ["lex", "hll1"],
            Scope::Suite(_) => ["p1", "p2"],
        };
        self.script(CONSTANTS);
        for key in COLLECTIONS.iter().chain(&more) {
            self.fill(key);
        }
    }

    /// Replaces a key with a new value of its usual type.
    fn fill(&mut self, key: &str) {
        let name = match key {
            "h1" | "h2" => "HSET",
            "l1" | "l2" => "RPUSH",
            "s1" | "s2" => "SADD",
            "z1" | "z2" | "lex" => "ZADD",
            "hll1" => "PFADD",
            "p1" | "p2" => "GEOADD",
            "x1" | "x2" => return self.fill_stream(key),
            _ => return self.script(&format!("SET {key} $v")),
        };
        let size = match self.luck.one_in(4) {
            // Redis changes to the dense form of a sketch at about 1,700 elements.
            true if name == "PFADD" => self.luck.of(&[200, 2_500]),
            true => self.luck.of(LARGE),
            false if name == "GEOADD" => 40,
            false => self.luck.of(SMALL),
        };
        let are_integers = self.luck.one_in(3);
        let mut command = words(&format!("{name} {key}"));
        for number in 0..size {
            let element = member(number, are_integers);
            let parts = match name {
                "HSET" if number % 2 == 0 => vec![element, number.to_string()],
                "HSET" => vec![element, draw(&mut self.luck, "v")],
                "RPUSH" if number % 2 == 1 => vec![member(self.luck.below(4), are_integers)],
                "ZADD" if key == "lex" => vec!["0".to_owned(), element],
                "ZADD" => vec![(self.luck.below(size) as f64 / 2.0 - 1.0).to_string(), element],
                "GEOADD" => {
                    let pools = if key == "p1" { ["lon", "lat"] } else { ["anylon", "anylat"] };
                    pools.map(|pool| coordinate(&mut self.luck, pool)).into_iter().chain([element]).collect()
                }
                _ => vec![element],
            };
            command.extend(parts.into_iter().map(String::into_bytes));
        }
        self.commands.extend([words(&format!("DEL {key}")), command]);
        if name != "PFADD" && self.luck.one_in(4) {
            self.script(&format!("EXPIREAT {key} 33177117420"));
        }
    }

    /// Replaces a key with a stream that has two groups, one of them with pending entries.
    fn fill_stream(&mut self, key: &str) {
        self.script(&format!("DEL {key};XGROUP CREATE {key} g1 0 MKSTREAM"));
        for number in 1..=self.luck.of(&[0, 1, 3, 5, 5, 8, 8, 60]) {
            self.script(&format!("XADD {key} {}-* $m $v", if number == 6 { 5 } else { number }));
        }
        self.script(&format!("XGROUP CREATE {key} g2 $after"));
        for consumer in ["c1", "c2"] {
            let count = self.luck.of(&[1, 2, 2, 25]);
            self.script(&format!("XREADGROUP GROUP g1 {consumer} COUNT {count} STREAMS {key} >"));
        }
    }

    /// Adds the next template, sometimes with too few or too many arguments.
    fn command(&mut self) {
        if self.unused.is_empty() {
            self.unused = match self.scope {
                Scope::Strings => [KEYS, CONNECTION].concat(),
                Scope::Suite(suite) => suite.templates.to_vec(),
                Scope::AllTypes => [
                    KEYS,
                    HASHES,
                    LISTS,
                    SETS,
                    SORTED_SETS,
                    BLOCKING,
                    SORT,
                    BITMAPS,
                    HYPERLOGLOGS,
                    OBJECTS,
                    STREAMS,
                ]
                .concat(),
            };
        }
        let template = self.unused.swap_remove(self.luck.below(self.unused.len()));
        if SORT.contains(&template) {
            // After a number out of range, SORT in Redis rejects valid numbers until another command has parsed one.
            self.script("ZADD none XX 1 a");
        }
        self.script(template);
        let command = self.commands.last_mut().expect("a template has a command");
        match self.luck.below(40) {
            _ if template.contains(';') => {}
            0 => command.push(b"more".to_vec()),
            1 if !CONNECTION.contains(&template) => command.truncate(1 + self.luck.below(command.len() - 1)),
            2..6 => command[0].make_ascii_lowercase(),
            _ => {}
        }
    }

    fn script(&mut self, template: &str) {
        for template in template.split(';') {
            let command = expand(&mut self.luck, template);
            self.commands.push(command);
        }
    }
}

fn expand(luck: &mut Luck, template: &str) -> Words {
    let mut parts = template.split('|');
    let mut chosen = vec![parts.next().expect("a split has a first part")];
    let options: Vec<&str> = parts.collect();
    if !options.is_empty() {
        (0..luck.of(&[0, 1, 1, 2, 2, 3])).for_each(|_| chosen.push(luck.of(&options)));
    }
    let mut words = Vec::new();
    for text in chosen.iter().flat_map(|part| part.split(' ')) {
        let text = match text.strip_prefix('?') {
            Some(optional) if luck.one_in(4) => optional,
            Some(_) => continue,
            None => text,
        };
        let word = text.strip_prefix('$').map_or_else(|| text.to_owned(), |name| draw(luck, name));
        words.push(word.into_bytes());
    }
    words
}
