//! The table of placement rules.

use crate::api::ui::words::line;
use crate::model::{Placement, Rule};

pub(super) struct RuleRow {
    /// `None` if the rule covers all keys of its databases.
    pub(super) prefix: Option<String>,
    pub(super) database: Option<u8>,
    pub(super) mode: &'static str,
    pub(super) effect: &'static str,
}

impl RuleRow {
    pub(super) fn new(Rule { scope, mode: placement }: &Rule) -> RuleRow {
        RuleRow {
            prefix: (!scope.prefix.is_empty()).then(|| line(&scope.prefix)),
            database: scope.database.map(|database| database.number()),
            mode: placement.name(),
            effect: match placement {
                Placement::Together => "On shard 0. An atomic request may use any of these keys.",
                Placement::Split => "By hash slot. MSET and MULTI are atomic within each shard.",
                Placement::Spread => "By hash slot. An atomic request needs one hash slot.",
            },
        }
    }
}
