//! Rules for the keys of a database or with a prefix. Placement and eviction share their order and their limits.

use std::cmp::Reverse;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use super::Database;
use super::limits::{MAX_RULE_PREFIX_BYTES, MAX_RULES};

/// The keys with a prefix, in one database or in all.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct KeyScope {
    pub(crate) database: Option<Database>,
    pub(crate) prefix: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScopedRule<T> {
    pub(crate) scope: KeyScope,
    pub(crate) mode: T,
}

/// Rules of which the most specific applies: a longer prefix wins, and then a database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScopedRules<T> {
    /// The most specific first.
    list: Arc<[ScopedRule<T>]>,
    /// The same rules by prefix, and those for all databases first.
    index: Arc<[Indexed<T>]>,
}

#[derive(Debug, PartialEq, Eq)]
struct Indexed<T> {
    rule: ScopedRule<T>,
    /// The last earlier rule with whose prefix this one begins.
    parent: Option<usize>,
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

    /// Whether its prefix begins with that of `other`, in a database that both have.
    pub(crate) fn is_within(&self, other: &KeyScope) -> bool {
        self.prefix.starts_with(&other.prefix) && self.database.is_none_or(|own| other.has_database(own))
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        if self.prefix.len() > MAX_RULE_PREFIX_BYTES {
            return Err(format!("the prefix of a rule may have at most {MAX_RULE_PREFIX_BYTES} bytes"));
        }
        Ok(())
    }

    pub(crate) fn has_database(&self, database: Database) -> bool {
        self.database.is_none_or(|own| own == database)
    }
}

impl fmt::Display for KeyScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let database = self.database.map_or("all".to_owned(), |database| database.to_string());
        write!(f, "database {database}, prefix \"{}\"", self.prefix.escape_ascii())
    }
}

impl<T> Default for ScopedRules<T> {
    fn default() -> Self {
        ScopedRules { list: Arc::default(), index: Arc::default() }
    }
}

impl<T: Copy> ScopedRules<T> {
    /// The scopes must differ.
    pub(crate) fn new(mut rules: Vec<ScopedRule<T>>) -> Self {
        rules.sort_unstable_by_key(|ScopedRule { scope, .. }| (scope.prefix.clone(), scope.database));
        let mut index: Vec<Indexed<T>> = Vec::with_capacity(rules.len());
        for rule in &rules {
            let parent = enclosing(&index, &rule.scope.prefix).next();
            index.push(Indexed { rule: rule.clone(), parent });
        }
        rules.sort_unstable_by_key(|ScopedRule { scope, .. }| {
            (Reverse(scope.prefix.len()), scope.database.is_none(), scope.clone())
        });
        ScopedRules { list: rules.into(), index: index.into() }
    }

    /// All rules, the most specific first.
    pub(crate) fn list(&self) -> &[ScopedRule<T>] {
        &self.list
    }

    /// These rules with another one for `scope`, or without one.
    pub(crate) fn with(&self, scope: &KeyScope, mode: Option<T>) -> Self {
        let others = self.list.iter().filter(|rule| rule.scope != *scope).cloned();
        Self::new(others.chain(mode.map(|mode| ScopedRule { scope: scope.clone(), mode })).collect())
    }

    /// `kind` names the rules in the error.
    pub(crate) fn check_count(&self, kind: &str) -> Result<(), String> {
        if self.list.len() > MAX_RULES {
            return Err(format!("the maximum of {MAX_RULES} {kind} rules is reached"));
        }
        Ok(())
    }

    /// The mode of the rule that applies to a key.
    pub(crate) fn find(&self, database: Database, key: &[u8]) -> Option<T> {
        self.rule(database, key).map(|rule| rule.mode)
    }

    pub(super) fn rule(&self, database: Database, key: &[u8]) -> Option<&ScopedRule<T>> {
        let before = &self.index[..self.index.partition_point(|entry| entry.rule.scope.prefix <= *key)];
        let mut rules = enclosing(before, key).map(|at| &before[at].rule);
        rules.find(|rule| rule.scope.has_database(database))
    }

    pub(super) fn in_database(&self, database: Database) -> impl Iterator<Item = &ScopedRule<T>> {
        self.list.iter().filter(move |rule| rule.scope.has_database(database))
    }
}

/// The rules with whose prefix `key` begins, the most specific first. `before` has all rules that sort at or before the key.
/// Whatever sorts between a prefix and the key has that prefix too, so the parents of the last one include them all.
fn enclosing<T>(before: &[Indexed<T>], key: &[u8]) -> impl Iterator<Item = usize> {
    std::iter::successors(before.len().checked_sub(1), |at| before[*at].parent)
        .filter(|at| key.starts_with(&before[*at].rule.scope.prefix))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_index_finds_the_first_rule_of_the_list(
            scopes in prop::collection::btree_set((prop::option::of(0..2_usize), "[ab]{0,3}"), 0..16),
            key in "[ab]{0,4}",
        ) {
            let rules = scopes.into_iter().enumerate().map(|(mode, (database, prefix))| {
                let database = database.map(|number| Database::EACH[number]);
                ScopedRule { scope: KeyScope { database, prefix: prefix.into() }, mode }
            });
            let rules = ScopedRules::new(rules.collect());
            for database in Database::all().take(3) {
                let first = rules.in_database(database).find(|rule| key.as_bytes().starts_with(&rule.scope.prefix));
                prop_assert_eq!(rules.find(database, key.as_bytes()), first.map(|rule| rule.mode));
            }
        }
    }
}
