//! Names for the import's own keys. With several shards, each must be in the hash slot of the key that it serves.

use bytes::Bytes;

use super::layout_hash::LayoutHash;
use super::store::{Info, Store};
use crate::model::{Database, HashSlot, KeyScope, Placement, Rule, Rules};
use crate::tools::import::error::Error;

/// A part of the name of each such key.
pub(crate) const MARK: &str = "kvorum-import:";

/// Far more than the number of hash slots.
const MAX_NAME_ATTEMPTS: u32 = 1 << 20;

/// The placement of keys in the target.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    rules: Rules,
    /// For each hash slot, a number whose digits hash to it. Empty with one shard.
    tags: Vec<u32>,
}

impl Layout {
    pub(crate) fn read(target: &mut Store) -> Result<Layout, Error> {
        Ok(Layout::new(&target.info("placement")?))
    }

    /// Takes the section `placement`.
    pub(crate) fn new(info: &Info) -> Layout {
        if info.number("placement_split") == 0 {
            return Layout::default();
        }
        let rules = (0..).map_while(|number| rule(info.text(&format!("placement_rule{number}"))));
        let mut tags = vec![0; HashSlot::all().count()];
        let mut missing = tags.len();
        for tag in 1.. {
            let known = &mut tags[HashSlot::of(format!("{tag}").as_bytes()).index()];
            if *known == 0 {
                (*known, missing) = (tag, missing - 1);
            }
            if missing == 0 {
                break;
            }
        }
        Layout { rules: Rules::new(rules.collect()), tags }
    }

    pub(crate) fn hash(&self) -> LayoutHash {
        LayoutHash::new(self.rules.list(), &self.tags)
    }

    pub(crate) fn is_split(&self) -> bool {
        !self.tags.is_empty()
    }

    /// An atomic request may use all keys of one slot. With one shard, that is every key.
    pub(crate) fn slot(&self, database: Database, key: &[u8]) -> HashSlot {
        if self.is_split() { self.rules.slot(database, key) } else { HashSlot::TOGETHER }
    }

    /// A name with `label` that the same rule places in the slot of `key`.
    pub(crate) fn beside(&self, database: Database, key: &[u8], label: &str) -> Vec<u8> {
        let own = KeyScope { database: Some(database), prefix: Bytes::copy_from_slice(key) };
        let rule = self.rules.list().iter().find(|rule| rule.scope.covers(&own));
        self.name(rule.map_or(&[][..], |rule| &rule.scope.prefix), label, self.slot(database, key))
    }

    /// As [`Layout::beside`], and the name begins with this prefix of `key`.
    pub(crate) fn beside_with_prefix(
        &self,
        database: Database,
        key: &[u8],
        prefix: &[u8],
        label: &str,
    ) -> Vec<u8> {
        let plain = self.beside(database, key, label);
        if plain.starts_with(prefix) {
            return plain;
        }
        let slot = self.slot(database, key);
        // After an open brace in the prefix, the label counts for the slot too.
        let numbered = (0..MAX_NAME_ATTEMPTS).map(|number| format!("{label}{number:x}"));
        let mut names =
            [label.to_owned()].into_iter().chain(numbered).map(|label| self.name(prefix, &label, slot));
        names.find(|name| self.slot(database, name) == slot).unwrap_or(plain)
    }

    /// A database and a name with `label` in a slot. They depend on nothing but the layout.
    pub(crate) fn in_slot(&self, slot: HashSlot, label: &str) -> (Database, Vec<u8>) {
        self.in_slot_of(&Database::EACH, slot, label)
    }

    /// As [`Layout::in_slot`], for the slot of a key in one of these databases.
    pub(crate) fn in_slot_of(
        &self,
        databases: &[Database],
        slot: HashSlot,
        label: &str,
    ) -> (Database, Vec<u8>) {
        let prefixes =
            [&[][..]].into_iter().chain(self.rules.list().iter().map(|rule| &rule.scope.prefix[..]));
        let mut places = prefixes.flat_map(|prefix| {
            databases.iter().map(move |database| (*database, self.name(prefix, label, slot)))
        });
        let found = places.find(|(database, name)| self.slot(*database, name) == slot);
        found.expect("the slot is that of a key, so the scope of some rule has it")
    }

    fn name(&self, prefix: &[u8], label: &str, slot: HashSlot) -> Vec<u8> {
        let tag = self.tags.get(slot.index()).map(|tag| format!("{{{tag}}}")).unwrap_or_default();
        [prefix, MARK.as_bytes(), label.as_bytes(), tag.as_bytes()].concat()
    }
}

/// Whether a key belongs to an import.
pub(crate) fn is_internal(key: &[u8]) -> bool {
    key.windows(MARK.len()).any(|part| part == MARK.as_bytes())
}

pub(crate) fn from_hex(hex: &str) -> Option<Bytes> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok()).collect()
}

/// Reads `placement=NAME,database=NUMBER,prefix=HEX`. The number is empty for all databases.
fn rule(line: &str) -> Option<Rule> {
    let (name, rest) = line.strip_prefix("placement=")?.split_once(",database=")?;
    let (database, hex) = rest.split_once(",prefix=")?;

    Some(Rule {
        scope: KeyScope { database: Database::parse(database).ok(), prefix: from_hex(hex)? },
        mode: Placement::ALL.into_iter().find(|placement| placement.name() == name)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the positions that released imports have stored stay valid, and only for their own layout.
    #[test]
    fn the_hashes_of_every_release_match() {
        let every_byte: String = (0..=u8::MAX).map(|byte| format!("{byte:02x}")).collect();
        let with_rules = format!(
            "placement_split:1
placement_rule0:placement=together,database=,prefix=713a
placement_rule1:placement=split,database=1,prefix=713a
placement_rule2:placement=spread,database=,prefix=713a61
placement_rule3:placement=split,database=,prefix=713a62
placement_rule4:placement=together,database=2,prefix=
placement_rule5:placement=together,database=,prefix={every_byte}"
        );
        let layouts = [
            ("placement_split:0", [15090699789382481417, 2080108051587880369]),
            ("placement_split:1", [17659453311110745082, 1776485207235682382]),
            (with_rules.as_str(), [2092553846327135132, 9160631493915677074]),
        ];
        for (info, [_, of_0_3]) in layouts {
            let hash = Layout::new(&Info::parse(info)).hash();
            assert_eq!(hash.current, of_0_3, "{info}");
            for (other, stored) in layouts {
                assert_eq!(stored.map(|stored| hash.matches(stored)), [other == info; 2], "{info}");
            }
        }
    }
}
