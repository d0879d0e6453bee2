//! The hash that identifies a layout in the stored position of an import.
//!
//! This is a stored format. The hashed text looks like `Debug` output, because 0.2 and 0.3 made it that way. It must not
//! follow later changes of the types.

use super::value::stable_text_hash;
use crate::model::{Placement, Rule};

/// The hashes of one layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LayoutHash {
    /// Imports store this one since 0.3.
    pub(crate) current: u64,
    of_0_2: u64,
}

impl LayoutHash {
    /// `rules` has the most specific rule first.
    pub(super) fn new(rules: &[Rule], tags: &[u32]) -> LayoutHash {
        let tags = list(tags.iter().map(u32::to_string));
        let hash = |rules: String| stable_text_hash(&format!("Layout {{ rules: {rules}, tags: {tags} }}"));
        let rules_of_0_2 = list(rules.iter().map(|rule| rule_text(rule, "Rule", "placement")));
        let scoped_rules = list(rules.iter().map(|rule| rule_text(rule, "ScopedRule", "mode")));
        LayoutHash {
            current: hash(format!("ScopedRules {{ list: {scoped_rules}, index: {} }}", index_text(rules))),
            of_0_2: hash(format!("Rules({rules_of_0_2})")),
        }
    }

    /// Whether an import of any release has stored this hash for the layout.
    pub(crate) fn matches(self, stored: u64) -> bool {
        stored == self.current || stored == self.of_0_2
    }
}

/// The rules by prefix, each with the position of the last earlier rule whose prefix it begins with.
fn index_text(rules: &[Rule]) -> String {
    let mut sorted = Vec::from_iter(rules);
    sorted.sort_by_key(|rule| (&rule.scope.prefix, rule.scope.database));
    list(sorted.iter().enumerate().map(|(at, rule)| {
        let parent =
            sorted[..at].iter().rposition(|other| rule.scope.prefix.starts_with(&other.scope.prefix));
        let parent = parent.map_or("None".to_owned(), |parent| format!("Some({parent})"));
        format!("Indexed {{ rule: {}, parent: {parent} }}", rule_text(rule, "ScopedRule", "mode"))
    }))
}

fn rule_text(Rule { scope, mode }: &Rule, type_name: &str, mode_field: &str) -> String {
    let database =
        scope.database.map_or("None".to_owned(), |one| format!("Some(Database({}))", one.number()));
    let prefix: String = scope.prefix.iter().map(|byte| escaped(*byte)).collect();
    let mode = match mode {
        Placement::Spread => "Spread",
        Placement::Together => "Together",
        Placement::Split => "Split",
    };
    format!(
        "{type_name} {{ scope: KeyScope {{ database: {database}, prefix: b\"{prefix}\" }}, {mode_field}: {mode} }}"
    )
}

fn escaped(byte: u8) -> String {
    match byte {
        b'\0' => "\\0".to_owned(),
        b'\'' => "'".to_owned(),
        _ => byte.escape_ascii().to_string(),
    }
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(items).join(", "))
}
