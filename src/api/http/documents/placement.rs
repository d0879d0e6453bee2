//! The documents of placement rules.

use poem_openapi::types::Base64;
use poem_openapi::{Enum, Object};

use super::keys::text_or_base64;
use crate::api::http::codec::{Refusal, Text};
use crate::model::{Database, KeyScope, Placement, Rule};

/// A placement rule. Without a database and a prefix, it covers all keys.
#[derive(Debug, Object)]
#[oai(rename = "PlacementRule", skip_serializing_if_is_none)]
pub(super) struct RuleBody {
    /// `together` (on shard 0), `split` or `spread` (both by hash slot).
    mode: String,
    /// Database of the keys. Omitted for all databases.
    database: Option<u8>,
    /// Prefix of the keys. Omitted for all keys.
    prefix: Option<String>,
    /// Base64-encoded prefix, if it is not valid UTF-8.
    prefix_base64: Option<Base64<Vec<u8>>>,
}

/// All placement rules.
#[derive(Debug, Object)]
#[oai(rename = "PlacementRules")]
pub(crate) struct RulesBody {
    /// The rules after the change, the most specific first.
    rules: Vec<RuleBody>,
}

/// `together` keeps the keys on shard 0, where an atomic request may use any of them. `spread` places them by hash
/// slot. `split` does too, and also divides `MSET`, `MULTI` and blocking pops among the shards. `none` removes the rule.
#[derive(Clone, Copy, Debug, Enum)]
#[oai(rename = "PlacementMode", rename_all = "lowercase")]
enum Mode {
    Together,
    Split,
    Spread,
    None,
}

/// A placement rule to set or remove. Without a database and a prefix, it covers all keys.
#[derive(Debug, Object)]
#[oai(rename = "PlacementChange", deny_unknown_fields)]
pub(crate) struct PlacementBody {
    mode: Mode,
    /// Database of the keys, from 0 to 15. Defaults to all databases.
    database: Option<u64>,
    /// Prefix of the keys, at most 256 bytes. It is not a pattern.
    prefix: Option<Text>,
    /// Base64-encoded prefix, instead of `prefix`.
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// Only check that the rule can be changed.
    #[oai(default)]
    pub(crate) dry_run: bool,
}

impl PlacementBody {
    /// The keys of the rule, and their placement. `None` removes the rule.
    pub(crate) fn change(self) -> Result<(KeyScope, Option<Placement>), Refusal> {
        let placement = match self.mode {
            Mode::Together => Some(Placement::Together),
            Mode::Split => Some(Placement::Split),
            Mode::Spread => Some(Placement::Spread),
            Mode::None => None,
        };
        Ok((scope(self.database, self.prefix, self.prefix_base64)?, placement))
    }
}

/// The keys that the fields of a placement or eviction rule name.
pub(super) fn scope(
    database: Option<u64>,
    prefix: Option<Text>,
    prefix_base64: Option<Base64<Vec<u8>>>,
) -> Result<KeyScope, Refusal> {
    let prefix = match (prefix, prefix_base64) {
        (None, None) => Vec::new(),
        (Some(Text(text)), None) => text.into_bytes(),
        (None, Some(Base64(bytes))) => bytes,
        _ => return Err(Refusal::invalid("at most one of prefix and prefix_base64 is allowed")),
    };
    Ok(KeyScope { database: database.map(Database::new).transpose()?, prefix: prefix.into() })
}

impl From<Rule> for RuleBody {
    fn from(Rule { scope, mode: placement }: Rule) -> RuleBody {
        let (prefix, prefix_base64) = text_or_base64(&scope.prefix);
        RuleBody {
            mode: placement.name().to_owned(),
            database: scope.database.map(Database::number),
            prefix: prefix.filter(|prefix| !prefix.is_empty()),
            prefix_base64,
        }
    }
}

impl From<Vec<Rule>> for RulesBody {
    fn from(rules: Vec<Rule>) -> RulesBody {
        RulesBody { rules: rules.into_iter().map(RuleBody::from).collect() }
    }
}
