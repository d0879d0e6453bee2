//! The documents of eviction rules.

use poem_openapi::types::Base64;
use poem_openapi::{Enum, Object};

use super::keys::text_or_base64;
use super::placement::scope;
use crate::api::http::codec::{Refusal, Text};
use crate::model::{Class, Database, KeyScope, RuleTarget};
use crate::service::{ClassStats, EvictionView};

/// The eviction rules, and the keys of each class on all shards.
#[derive(Debug, Object)]
#[oai(rename = "EvictionState")]
pub(crate) struct EvictionBody {
    /// The rules. The first that matches a key applies, and other keys are `normal`.
    rules: Vec<RuleBody>,
    classes: ClassesBody,
    /// True while some keys may still have the class of earlier rules.
    changing: bool,
}

/// An eviction rule. With only a class, it covers all keys.
#[derive(Debug, Object)]
#[oai(rename = "EvictionRule", skip_serializing_if_is_none)]
struct RuleBody {
    /// `never`, `last` or `normal`.
    class: String,
    /// Database of the keys. Omitted for all databases.
    database: Option<u8>,
    /// Prefix of the keys. Omitted for all keys.
    prefix: Option<String>,
    /// Base64-encoded prefix, if it is not valid UTF-8.
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// True for the rule for collections, otherwise omitted.
    collections: Option<bool>,
}

/// The totals of each class.
#[derive(Debug, Object)]
#[oai(rename = "EvictionClasses")]
struct ClassesBody {
    normal: TotalsBody,
    last: TotalsBody,
    never: TotalsBody,
}

/// The totals of a class.
#[derive(Debug, Object)]
#[oai(rename = "ClassTotals")]
struct TotalsBody {
    /// Number of keys.
    keys: u64,
    /// Their accounted bytes.
    bytes: u64,
    /// Number of keys that were evicted with this class.
    evictions: u64,
}

/// `never` keys are not evicted, but still expire. `last` keys are evicted only while they take more than half of the
/// space that `never` keys leave, or no `normal` key can be evicted. `none` removes the rule.
#[derive(Clone, Copy, Debug, Enum)]
#[oai(rename = "EvictionClass", rename_all = "lowercase")]
enum Mode {
    Never,
    Last,
    Normal,
    None,
}

/// An eviction rule to set or remove. With only a class, it covers all keys.
#[derive(Debug, Object)]
#[oai(rename = "EvictionChange", deny_unknown_fields)]
pub(crate) struct EvictionChangeBody {
    class: Mode,
    /// Database of the keys, from 0 to 15. Defaults to all databases.
    database: Option<u64>,
    /// Prefix of the keys, at most 256 bytes. It is not a pattern.
    prefix: Option<Text>,
    /// Base64-encoded prefix, instead of `prefix`.
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// Covers the keys that are not strings, have no TTL and match no other rule. Excludes a database and a prefix.
    #[oai(default)]
    collections: bool,
}

impl EvictionChangeBody {
    /// `None` removes the rule.
    pub(crate) fn class(&self) -> Option<Class> {
        match self.class {
            Mode::Never => Some(Class::Never),
            Mode::Last => Some(Class::Last),
            Mode::Normal => Some(Class::Normal),
            Mode::None => None,
        }
    }

    pub(crate) fn target(self) -> Result<RuleTarget, Refusal> {
        if !self.collections {
            return scope(self.database, self.prefix, self.prefix_base64).map(RuleTarget::Scope);
        }
        if self.database.is_some() || self.prefix.is_some() || self.prefix_base64.is_some() {
            return Err(Refusal::invalid("a rule for collections takes no database and no prefix"));
        }
        Ok(RuleTarget::Collections)
    }
}

impl RuleBody {
    fn new(target: RuleTarget, class: Class) -> RuleBody {
        let (scope, collections) = match target {
            RuleTarget::Scope(scope) => (scope, None),
            RuleTarget::Collections => (KeyScope::default(), Some(true)),
        };
        let (prefix, prefix_base64) = text_or_base64(&scope.prefix);
        RuleBody {
            class: class.name().to_owned(),
            database: scope.database.map(Database::number),
            prefix: prefix.filter(|prefix| !prefix.is_empty()),
            prefix_base64,
            collections,
        }
    }
}

impl From<EvictionView> for EvictionBody {
    fn from(view: EvictionView) -> EvictionBody {
        let [normal, last, never] =
            view.classes.map(|ClassStats { keys, bytes, evictions }| TotalsBody { keys, bytes, evictions });
        EvictionBody {
            rules: view.rules.list().map(|(target, class)| RuleBody::new(target, class)).collect(),
            classes: ClassesBody { normal, last, never },
            changing: view.is_changing,
        }
    }
}
