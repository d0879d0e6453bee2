//! Placement rules: which keys stay together on shard 0, and which are spread by their hash slots.

use super::slots::HashSlot;
use crate::model::database::Database;
use crate::model::scope::{KeyScope, ScopedRule, ScopedRules};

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

pub(crate) type Rule = ScopedRule<Placement>;

/// The placement rules. Other keys are spread.
pub(crate) type Rules = ScopedRules<Placement>;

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

impl Rules {
    pub(crate) fn placement(&self, database: Database, key: &[u8]) -> Placement {
        self.find(database, key).unwrap_or(Placement::Spread)
    }

    /// The hash slot of a key, or [`HashSlot::TOGETHER`].
    pub(crate) fn slot(&self, database: Database, key: &[u8]) -> HashSlot {
        if self.is_together(database, key) { HashSlot::TOGETHER } else { HashSlot::of(key) }
    }

    pub(crate) fn is_together(&self, database: Database, key: &[u8]) -> bool {
        self.placement(database, key) == Placement::Together
    }

    pub(crate) fn keeps_any_together(&self) -> bool {
        self.list().iter().any(|rule| rule.mode == Placement::Together)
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

    /// Whether these rules keep some key together that `other` spreads.
    pub(crate) fn gather_from(&self, other: &Rules) -> bool {
        Database::all().any(|database| {
            let rules = self.in_database(database).chain(other.in_database(database));
            rules
                .map(|rule| &rule.scope.prefix)
                .any(|key| self.is_together(database, key) && !other.is_together(database, key))
        })
    }

    /// Whether a key has the same slot in both databases.
    pub(crate) fn place_alike(&self, first: Database, second: Database) -> bool {
        let mut prefixes = self.list().iter().map(|rule| &rule.scope.prefix);
        prefixes.all(|key| self.is_together(first, key) == self.is_together(second, key))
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

    /// Goal: a change of rules gathers keys, spreads them, or does neither, also by an exception inside a prefix.
    #[test]
    fn a_change_has_a_direction() {
        let (none, all) = (Rules::default(), rules(&[(None, "", Together)]));
        let split = rules(&[(None, "c:", Split)]);
        let most = rules(&[(None, "", Together), (Some(2), "c:", Spread)]);
        let found = [(&none, &all), (&all, &most), (&none, &split)]
            .map(|(old, new)| (new.gather_from(old), old.gather_from(new)));
        assert_eq!(found, [(true, false), (false, true), (false, false)]);
    }
}
