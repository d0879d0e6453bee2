//! Tracks the keys that are wrong because a command has failed.
//!
//! The failure passes to each key that is computed from a wrong one. It ends when the key is deleted or replaced.

use std::collections::BTreeMap;

use crate::engine::commands::offline::{self, Effect};
use crate::tools::import::server::value::{is, is_any, number};

/// A database and a key.
pub(crate) type Place = (u64, Vec<u8>);

/// The wrong keys, each with its first error.
#[derive(Default)]
pub(crate) struct Failures(pub(crate) BTreeMap<Place, String>);

impl Failures {
    /// Follows a command, with its error if it has failed. Returns the keys that it should have deleted, but has not.
    pub(crate) fn track(&mut self, database: u64, words: &[Vec<u8>], error: Option<&str>) -> Vec<Place> {
        if self.0.is_empty() && error.is_none() {
            return Vec::new();
        }
        self.track_databases(database, words);
        let effects = effects(database, words);
        let mut inputs = effects.iter().filter(|(_, effect)| *effect != Effect::Replaces);
        let cause = inputs.find_map(|(place, _)| self.0.get(place).cloned());
        let cause = cause.or_else(|| Some(format!("{}: {}", words[0].escape_ascii(), error?)));
        let mut left = Vec::new();
        for (place, effect) in effects {
            match (effect, &cause) {
                (Effect::Reads, _) => {}
                (Effect::Deletes, _) => {
                    self.0.remove(&place);
                    left.extend(error.map(|_| place));
                }
                (_, Some(cause)) => _ = self.0.insert(place, cause.clone()),
                (_, None) => _ = self.0.remove(&place),
            }
        }
        left
    }

    fn track_databases(&mut self, database: u64, words: &[Vec<u8>]) {
        if is_any(words, "flushall flushdb") {
            self.0.retain(|(own, _), _| is(words, "flushdb") && *own != database);
        } else if is(words, "swapdb")
            && let [_, one, other] = words
            && let Some((one, other)) = number(one).zip(number(other))
        {
            let swap = |own| {
                if own == one {
                    other
                } else if own == other {
                    one
                } else {
                    own
                }
            };
            let all = std::mem::take(&mut self.0).into_iter();
            self.0 = all.map(|((own, key), error)| ((swap(own), key), error)).collect();
        }
    }
}

/// The database that MOVE or COPY names.
pub(crate) fn destination(words: &[Vec<u8>]) -> Option<u64> {
    let at = match is(words, "copy") {
        true => (3..words.len()).find(|at| is(&words[*at..], "db"))? + 1,
        false => is(words, "move").then_some(2)?,
    };
    number(words.get(at)?)
}

fn effects(database: u64, words: &[Vec<u8>]) -> Vec<(Place, Effect)> {
    // Commands that Kvorum lacks, such as those of modules, have their key first.
    let guess = |_| Vec::from_iter(words.get(1).map(|key| (key.clone(), Effect::Changes)));
    let mut keys = offline::effects(words).unwrap_or_else(guess);
    let other = destination(words);
    if other.is_some() && is(words, "move") {
        keys.push((words[1].clone(), Effect::Replaces));
    }
    let place =
        |(key, effect)| ((other.filter(|_| effect == Effect::Replaces).unwrap_or(database), key), effect);
    keys.into_iter().map(place).collect()
}
