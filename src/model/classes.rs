//! Eviction rules: the class of each key. From level 6 on.
//!
//! ```text
//! rules   version u64, class of collections or 255, rule ..      little endian, the most specific rule first
//! rule    class, database or 255, length u16, prefix
//! ```

use std::fmt;

use bytes::{Buf, Bytes};

use super::scope::{KeyScope, ScopedRule, ScopedRules};
use super::{Database, Kind, Recency};

const NONE: u8 = 255;

const SYNTAX: &str =
    "expected never, last or normal, and then `collections`, or `database=N`, `prefix=TEXT` or both";

/// When a key may be evicted. The numbers are part of the log and of snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Class {
    /// By the policy.
    #[default]
    Normal = 0,
    /// Only while such keys take more than half of the space that `Never` leaves, or no normal key can go.
    Last = 1,
    Never = 2,
}

/// The keys that a write may evict. If that is not enough, it fails. The numbers are part of peer messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Victims {
    #[default]
    Any = 0,
    /// Only those of the normal class.
    Normal = 1,
    None = 2,
    /// None, and the write leaves a tenth of each limit free.
    Spare = 3,
}

/// The sizes at which containers hold a store below its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ceiling {
    /// Above this, normal keys go.
    pub(crate) normal_bytes: u64,
    /// Above this, `last` keys go too, once no normal key can. It is not lower than the other.
    pub(crate) last_bytes: u64,
}

impl Ceiling {
    /// Whether `last` keys make space for a write. Otherwise a store without normal keys rejects it.
    pub(crate) fn lets_last_keys_go(self) -> bool {
        self.last_bytes == self.normal_bytes
    }
}

/// The keys of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RuleTarget {
    Scope(KeyScope),
    /// Any key that is no string, has no deadline, and is in no scope.
    Collections,
}

/// The eviction rules of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EvictionRules {
    /// Counts the changes, so that rules that were changed and changed back differ from their former selves.
    version: u64,
    scoped: ScopedRules<Class>,
    collections: Option<Class>,
}

impl Class {
    pub(crate) const ALL: [Class; 3] = [Class::Normal, Class::Last, Class::Never];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Class::Normal => "normal",
            Class::Last => "last",
            Class::Never => "never",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Class> {
        Class::ALL.into_iter().find(|class| class.name().eq_ignore_ascii_case(name))
    }

    pub(crate) fn from_code(code: u8) -> Option<Class> {
        Class::ALL.get(usize::from(code)).copied()
    }

    /// The class of an entry. A loader rejects the fourth code.
    pub(crate) fn of(recency: Recency) -> Class {
        Class::from_code(recency.class_code()).unwrap_or(Class::Never)
    }

    /// This class and those that are evicted sooner.
    pub(crate) fn and_lower(self) -> impl Iterator<Item = Class> + Clone {
        Class::ALL.into_iter().take(self as usize + 1)
    }
}

impl Victims {
    pub(crate) const ALL: [Victims; 4] = [Victims::Any, Victims::Normal, Victims::None, Victims::Spare];

    /// The argument of CLIENT EVICTION.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Victims::Any => "ANY",
            Victims::Normal => "NORMAL",
            Victims::None => "NONE",
            Victims::Spare => "SPARE",
        }
    }
}

impl fmt::Display for RuleTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RuleTarget::Collections => f.write_str("collections"),
            RuleTarget::Scope(scope) => scope.fmt(f),
        }
    }
}

impl EvictionRules {
    pub(crate) fn class(&self, database: Database, key: &[u8], kind: Kind, has_deadline: bool) -> Class {
        let by_type = self.collections.filter(|_| kind != Kind::String && !has_deadline);
        self.scoped.find(database, key).or(by_type).unwrap_or_default()
    }

    /// The prefix of the rule that applies to a key. It is empty without one.
    pub(crate) fn prefix(&self, database: Database, key: &[u8]) -> &[u8] {
        self.scope(database, key).map_or(&[], |scope| &scope.prefix)
    }

    /// The scope of the rule that applies to a key.
    pub(crate) fn scope(&self, database: Database, key: &[u8]) -> Option<&KeyScope> {
        self.scoped.rule(database, key).map(|rule| &rule.scope)
    }

    /// The scope of the rule that applies to all keys with a prefix, if one does.
    pub(crate) fn sole_scope(&self, database: Database, prefix: &[u8]) -> Option<&KeyScope> {
        let is_narrower = |other: &Bytes| other.len() > prefix.len() && other.starts_with(prefix);
        let is_divided = self.scoped.in_database(database).any(|rule| is_narrower(&rule.scope.prefix));
        self.scope(database, prefix).filter(|_| !is_divided)
    }

    /// Whether a rule for a database or a prefix protects a key.
    pub(crate) fn protects(&self, database: Database, key: &[u8]) -> bool {
        self.scoped.find(database, key).is_some_and(|class| class != Class::Normal)
    }

    /// The prefix of the rule that applies to `prefix`, if all keys with `prefix` are protected.
    pub(crate) fn protected_prefix(&self, database: Database, prefix: &[u8]) -> Option<Bytes> {
        let is_protected = self.applying(database, prefix).all(|rule| rule.mode != Class::Normal);
        self.scope(database, prefix).filter(|_| is_protected).map(|scope| scope.prefix.clone())
    }

    /// The scopes of the rules that protect some key with `prefix`.
    pub(crate) fn protecting(&self, database: Database, prefix: &[u8]) -> impl Iterator<Item = &KeyScope> {
        self.applying(database, prefix).filter(|rule| rule.mode != Class::Normal).map(|rule| &rule.scope)
    }

    /// The rules that apply to some key with `prefix`. A rule for the database hides one with the same prefix for all.
    fn applying(&self, database: Database, prefix: &[u8]) -> impl Iterator<Item = &ScopedRule<Class>> {
        let narrower = self.scoped.in_database(database).filter(move |ScopedRule { scope, .. }| {
            scope.prefix.len() > prefix.len()
                && scope.prefix.starts_with(prefix)
                && self.scope(database, &scope.prefix) == Some(scope)
        });
        self.scoped.rule(database, prefix).into_iter().chain(narrower)
    }

    /// All rules, in the order in which they apply.
    pub(crate) fn list(&self) -> impl Iterator<Item = (RuleTarget, Class)> {
        let scoped = self.scoped.list().iter().map(|rule| (RuleTarget::Scope(rule.scope.clone()), rule.mode));
        scoped.chain(self.collections.map(|class| (RuleTarget::Collections, class)))
    }

    /// These rules with another one for `target`, or without one. Fails beyond the limits.
    pub(crate) fn with(&self, target: &RuleTarget, class: Option<Class>) -> Result<EvictionRules, String> {
        let mut rules = self.clone();
        match target {
            RuleTarget::Collections => rules.collections = class,
            RuleTarget::Scope(scope) => {
                scope.check()?;
                rules.scoped = self.scoped.with(scope, class);
                rules.scoped.check_count("eviction")?;
            }
        }
        rules.version += u64::from(rules != *self);
        Ok(rules)
    }

    /// Whether every key of a database is `never`.
    pub(crate) fn never_evicts(&self, database: Database) -> bool {
        self.prefixes().all(|prefix| self.scoped.find(database, prefix) == Some(Class::Never))
    }

    /// Whether any key has the same class in both databases.
    pub(crate) fn agree_on(&self, first: Database, second: Database) -> bool {
        let classes = |database, key: &[u8]| {
            [Kind::String, Kind::List].map(|kind| self.class(database, key, kind, false))
        };
        // Where a key has two rules, the more specific one names its database, and its prefix has the same two rules.
        let scopes = self.scoped.list().iter().map(|rule| &rule.scope);
        scopes
            .filter(|scope| scope.database == Some(first) || scope.database == Some(second))
            .all(|scope| classes(first, &scope.prefix) == classes(second, &scope.prefix))
    }

    /// Each key has the same rule as one of these.
    fn prefixes(&self) -> impl Iterator<Item = &[u8]> {
        self.scoped.list().iter().map(|rule| &rule.scope.prefix[..]).chain([&[][..]])
    }

    /// Reads rules as the configuration has them: `last collections, never database=0 prefix=lock:`.
    pub(crate) fn parse(text: &str) -> Result<EvictionRules, String> {
        let mut rules = EvictionRules::default();
        for item in text.split([',', '\n', '\r']).map(str::trim).filter(|item| !item.is_empty()) {
            let (target, class) = parse_rule(item).map_err(|why| format!("rule {item:?}: {why}"))?;
            if rules.list().any(|(known, other)| known == target && other != class) {
                return Err(format!("rule {item:?}: an earlier rule gives these keys another class"));
            }
            rules = rules.with(&target, Some(class))?;
        }
        Ok(rules)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = self.version.to_le_bytes().to_vec();
        out.push(self.collections.map_or(NONE, |class| class as u8));
        for ScopedRule { scope, mode } in self.scoped.list() {
            out.extend([*mode as u8, scope.database.map_or(NONE, Database::number)]);
            out.extend((scope.prefix.len() as u16).to_le_bytes());
            out.extend_from_slice(&scope.prefix);
        }
        out
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Option<EvictionRules> {
        let version = bytes.try_get_u64_le().ok()?;
        let collections = match bytes.try_get_u8().ok()? {
            NONE => None,
            code => Some(Class::from_code(code)?),
        };
        let mut list = Vec::new();
        while let Ok(code) = bytes.try_get_u8() {
            let database = match bytes.try_get_u8().ok()? {
                NONE => None,
                number => Some(Database::new(number).ok()?),
            };
            let length = usize::from(bytes.try_get_u16_le().ok()?);
            let prefix = Bytes::copy_from_slice(bytes.split_off(..length)?);
            list.push(ScopedRule { scope: KeyScope { database, prefix }, mode: Class::from_code(code)? });
        }
        let scoped = ScopedRules::new(list.clone());
        (scoped.list() == list).then_some(EvictionRules { version, scoped, collections })
    }
}

fn parse_rule(item: &str) -> Result<(RuleTarget, Class), String> {
    let words: Vec<_> = item.split_whitespace().collect();
    let [class, rest @ ..] = &words[..] else { return Err(SYNTAX.to_owned()) };
    let class = Class::named(class).filter(|_| !rest.is_empty()).ok_or(SYNTAX)?;
    if rest == ["collections"] {
        return Ok((RuleTarget::Collections, class));
    }
    let mut scope = KeyScope::default();
    for word in rest {
        match word.split_once('=') {
            Some(("database", number)) if scope.database.is_none() => {
                let number: u64 = number.parse().map_err(|_| SYNTAX)?;
                scope.database = Some(Database::new(number).map_err(|error| error.to_string())?);
            }
            // Such a rule would silently protect nothing.
            Some(("prefix", prefix))
                if prefix.starts_with(['"', '\'', '\u{2018}', '\u{201c}']) || prefix.ends_with('*') =>
            {
                return Err("a prefix takes no quotes and no `*`".to_owned());
            }
            Some(("prefix", prefix)) if scope.prefix.is_empty() && !prefix.is_empty() => {
                scope.prefix = prefix.to_owned().into()
            }
            _ => return Err(SYNTAX.to_owned()),
        }
    }
    Ok((RuleTarget::Scope(scope), class))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_rule_gives_the_class() {
        let rules =
            EvictionRules::parse("last collections,\r\n never database=0, normal prefix=cache:,").unwrap();
        let [first, second, third, ..] = Database::EACH;
        assert_eq!(rules.class(first, b"lock", Kind::String, true), Class::Never);
        assert_eq!(rules.class(first, b"cache:1", Kind::Hash, false), Class::Normal);
        assert_eq!(rules.class(second, b"jobs", Kind::List, false), Class::Last);
        assert_eq!(rules.class(second, b"jobs", Kind::List, true), Class::Normal);
        assert!(rules.agree_on(second, third) && !rules.agree_on(first, second));
        assert!(!rules.never_evicts(first));
        assert!(EvictionRules::parse("never database=0").unwrap().never_evicts(first));
    }

    #[test]
    fn malformed_rules_are_named() {
        for text in [
            "never",
            "soon collections",
            "last prefix=",
            "last prefix=a:*",
            "last prefix='a'",
            "last database=16",
            "last collections database=1",
            "last prefix=a, never prefix=a",
        ] {
            assert!(EvictionRules::parse(text).unwrap_err().starts_with("rule \""), "{text}");
        }
    }

    #[test]
    fn the_encoding_never_changes() {
        let rules = EvictionRules::parse("last collections, never database=3, normal prefix=ab").unwrap();
        let bytes = b"\x03\0\0\0\0\0\0\0\x01\0\xff\x02\0ab\x02\x03\0\0";
        assert_eq!(rules.encode(), bytes);
        assert_eq!(EvictionRules::decode(bytes), Some(rules));
        assert_eq!(EvictionRules::decode(&bytes[..14]), None);
    }
}
