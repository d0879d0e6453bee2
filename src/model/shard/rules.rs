//! Placement rules: which keys stay together on shard 0, and which are spread by their hash slots.

use std::cmp::Reverse;
use std::sync::Arc;

use bytes::Bytes;

use super::slots::HashSlot;
use crate::model::database::Database;

/// Where keys live, and which atomic requests they allow. The numbers are part of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placement {
    /// By hash slot. An atomic request needs one hash slot.
    Spread = 0,
    /// On shard 0. An atomic request may use any such keys.
    Together = 1,
    /// By hash slot. MSET and simple transactions are divided among the shards.
    Split = 2,
}

/// The keys with a prefix, in one database or in all.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct KeyScope {
    pub(crate) database: Option<Database>,
    pub(crate) prefix: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rule {
    pub(crate) scope: KeyScope,
    pub(crate) placement: Placement,
}

/// All rules, the most specific first: a longer prefix wins, and then a database. Other keys are spread.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rules(Arc<[Rule]>);

impl Placement {
    pub(crate) const ALL: [Placement; 3] = [Placement::Spread, Placement::Together, Placement::Split];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Placement::Spread => "spread",
            Placement::Together => "together",
            Placement::Split => "split",
        }
    }
}

impl KeyScope {
    /// The narrowest scope with the keys of `scope` and this one. A prefix ends at its first colon.
    pub(crate) fn widen(scope: Option<KeyScope>, database: Database, key: &[u8]) -> KeyScope {
        match scope {
            None => {
                let length = key.iter().position(|byte| *byte == b':').map_or(0, |at| at + 1);
                KeyScope { database: Some(database), prefix: Bytes::copy_from_slice(&key[..length]) }
            }
            Some(KeyScope { database: known, prefix }) => KeyScope {
                database: known.filter(|known| *known == database),
                prefix: if key.starts_with(&prefix) { prefix } else { Bytes::new() },
            },
        }
    }

    /// Whether it has all keys of `other`.
    pub(crate) fn covers(&self, other: &KeyScope) -> bool {
        self.database.is_none_or(|own| other.database == Some(own)) && other.prefix.starts_with(&self.prefix)
    }

    fn has_database(&self, database: Database) -> bool {
        self.database.is_none_or(|own| own == database)
    }
}

impl Rules {
    /// The scopes must differ.
    pub(crate) fn new(mut rules: Vec<Rule>) -> Rules {
        rules.sort_by_key(|Rule { scope, .. }| {
            (Reverse(scope.prefix.len()), scope.database.is_none(), scope.clone())
        });
        Rules(rules.into())
    }

    pub(crate) fn list(&self) -> &[Rule] {
        &self.0
    }

    /// These rules with another one for `scope`, or without one.
    pub(crate) fn with(&self, scope: &KeyScope, placement: Option<Placement>) -> Rules {
        let others = self.0.iter().filter(|rule| rule.scope != *scope).cloned();
        Rules::new(
            others.chain(placement.map(|placement| Rule { scope: scope.clone(), placement })).collect(),
        )
    }

    pub(crate) fn placement(&self, database: Database, key: &[u8]) -> Placement {
        let rule = self.in_database(database).find(|rule| key.starts_with(&rule.scope.prefix));
        rule.map_or(Placement::Spread, |rule| rule.placement)
    }

    /// The hash slot of a key, or [`HashSlot::TOGETHER`].
    pub(crate) fn slot(&self, database: Database, key: &[u8]) -> HashSlot {
        if self.is_together(database, key) { HashSlot::TOGETHER } else { HashSlot::of(key) }
    }

    pub(crate) fn is_together(&self, database: Database, key: &[u8]) -> bool {
        self.placement(database, key) == Placement::Together
    }

    pub(crate) fn keeps_any_together(&self) -> bool {
        self.0.iter().any(|rule| rule.placement == Placement::Together)
    }

    /// Whether `is_wanted` holds for the placement of every key with a prefix.
    pub(crate) fn all(
        &self,
        database: Database,
        prefix: &[u8],
        is_wanted: impl Fn(Placement) -> bool,
    ) -> bool {
        let longer = self.in_database(database).map(|rule| &rule.scope.prefix[..]);
        let mut starts = longer.filter(|longer| longer.starts_with(prefix)).chain([prefix]);
        starts.all(|start| is_wanted(self.placement(database, start)))
    }

    /// Whether `is_wanted` holds for the placement of every key of a scope.
    pub(crate) fn all_in(&self, scope: &KeyScope, is_wanted: impl Fn(Placement) -> bool) -> bool {
        let mut databases = Database::all().filter(|database| scope.has_database(*database));
        databases.all(|database| self.all(database, &scope.prefix, &is_wanted))
    }

    /// Whether both give every key of a database the same slot.
    pub(crate) fn agree_on(&self, other: &Rules, database: Database) -> bool {
        let rules = self.in_database(database).chain(other.in_database(database));
        rules
            .map(|rule| &rule.scope.prefix)
            .all(|key| self.is_together(database, key) == other.is_together(database, key))
    }

    /// Whether a key has the same slot in both databases.
    pub(crate) fn place_alike(&self, first: Database, second: Database) -> bool {
        let mut prefixes = self.0.iter().map(|rule| &rule.scope.prefix);
        prefixes.all(|key| self.is_together(first, key) == self.is_together(second, key))
    }

    fn in_database(&self, database: Database) -> impl Iterator<Item = &Rule> {
        self.0.iter().filter(move |rule| rule.scope.has_database(database))
    }
}

#[cfg(test)]
mod tests {
    use super::Placement::{Split, Spread, Together};
    use super::*;

    fn database(number: u8) -> Database {
        Database::new(number).unwrap()
    }

    fn rules(all: &[(Option<u8>, &'static str, Placement)]) -> Rules {
        all.iter().fold(Rules::default(), |rules, (number, prefix, placement)| {
            rules.with(
                &KeyScope { database: number.map(database), prefix: (*prefix).into() },
                Some(*placement),
            )
        })
    }

    /// Goal: a longer prefix wins, then a database, in whatever order the rules were set.
    #[test]
    fn the_most_specific_rule_wins() {
        let mut all =
            [(None, "", Together), (Some(2), "", Spread), (None, "c:", Split), (Some(2), "c:", Together)];
        for _ in 0..all.len() {
            all.rotate_left(1);
            let found = [(0, "k"), (2, "k"), (0, "c:1"), (2, "c:1"), (2, "c")]
                .map(|(number, key)| rules(&all).placement(database(number), key.as_bytes()));
            assert_eq!(found, [Together, Spread, Split, Together, Spread]);
        }
    }

    /// Goal: a rule inside a prefix counts for the prefix, unless another rule overrides it.
    #[test]
    fn a_prefix_is_judged_by_all_its_keys() {
        let rules = rules(&[(None, "", Together), (None, "c:", Spread), (Some(2), "c:", Together)]);
        let found = [(0, ""), (0, "c"), (0, "d"), (0, "c:1"), (2, "")]
            .map(|(number, prefix)| rules.all(database(number), prefix.as_bytes(), |one| one == Together));
        assert_eq!(found, [false, false, true, false, true]);
        let plain = self::rules(&[(None, "", Together)]);
        assert_eq!([0, 2].map(|number| rules.agree_on(&plain, database(number))), [false, true]);
    }
}
