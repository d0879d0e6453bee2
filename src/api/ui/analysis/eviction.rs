//! The eviction classes and rules on the Memory page.

use std::time::Duration;

use tokio::time::timeout;

use super::selection::Selection;
use crate::api::ui::context::Context;
use crate::api::ui::fields::{Fields, link};
use crate::api::ui::health::Tone;
use crate::api::ui::keys::protecting;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{line, number, size};
use crate::model::{Class, Database, KeyScope, RuleTarget};
use crate::service::{Consistency, Error, Kv};

/// How long the page waits for the totals of all shards.
const TOTALS_TIMEOUT: Duration = Duration::from_secs(2);

const FORM_PATH: &str = "/analysis/rule";

/// The value of the field `keys` for the rule for collections. Other values are a database, or empty for all.
const COLLECTIONS: &str = "collections";

pub(super) struct Eviction {
    /// The result of a change.
    pub(super) notice: Option<Notice>,
    /// Empty if a shard does not report them.
    pub(super) totals: Vec<Totals>,
    pub(super) is_changing: bool,
    pub(super) rules: Vec<RuleRow>,
    /// The command that protects the analyzed prefix.
    pub(super) protect: Option<String>,
    /// The address of the forms. It keeps the selection.
    pub(super) action: String,
    /// The form as it was typed, if it was rejected.
    pub(super) typed: Fields,
}

pub(super) struct Totals {
    pub(super) class: &'static str,
    pub(super) keys: String,
    pub(super) size: String,
    pub(super) evictions: String,
}

pub(super) struct RuleRow {
    pub(super) prefix: Option<String>,
    pub(super) database: Option<Database>,
    pub(super) is_for_collections: bool,
    pub(super) class: &'static str,
    /// The fields that remove the rule, as a query: a form cannot send a binary prefix.
    pub(super) removal: String,
}

impl Eviction {
    /// Falls back to this node's rules if a shard does not respond. `None` if this node cannot verify the login.
    pub(super) async fn read(
        context: &Context,
        visit: &Visit,
        selection: &Selection,
        notice: Option<Notice>,
    ) -> Option<Eviction> {
        let kv = context.kv().ok().filter(|kv| kv.knows(&visit.principal).is_ok())?;
        let view = match context.consistency() {
            Consistency::Stale => None,
            _ => timeout(TOTALS_TIMEOUT, kv.eviction.view(&visit.principal)).await.ok().and_then(Result::ok),
        };
        let rules = view.as_ref().map_or_else(|| kv.eviction.known_rules(), |view| view.rules.clone());
        let totals =
            view.iter().flat_map(|view| view.classes.iter().zip(Class::ALL)).map(|(stats, class)| Totals {
                class: class.name(),
                keys: number(stats.keys),
                size: size(stats.bytes),
                evictions: number(stats.evictions),
            });
        let action = selection.analysis(FORM_PATH, &selection.prefix, false);
        Some(Eviction {
            totals: totals.collect(),
            is_changing: view.is_some_and(|view| view.is_changing),
            rules: rules.list().map(|(target, class)| RuleRow::new(target, class)).collect(),
            protect: protecting(selection.database, &selection.prefix),
            typed: visit.typed(&action, notice.as_ref()),
            action,
            notice,
        })
    }

    /// The values and titles of the field `keys`.
    pub(super) fn choices(&self) -> Vec<(String, String)> {
        let all = [("", "All databases"), (COLLECTIONS, "Collections without a TTL")];
        let each = Database::all().map(|database| (database.to_string(), format!("Database {database}")));
        all.into_iter().map(|(value, title)| (value.to_owned(), title.to_owned())).chain(each).collect()
    }

    pub(super) fn is_chosen(&self, field: &str, value: &str) -> bool {
        self.typed.text(field) == Some(value)
    }
}

impl RuleRow {
    fn new(target: RuleTarget, class: Class) -> RuleRow {
        let (keys, KeyScope { database, prefix }) = match target {
            RuleTarget::Collections => (COLLECTIONS.to_owned(), KeyScope::default()),
            RuleTarget::Scope(scope) => {
                (scope.database.map(|one| one.to_string()).unwrap_or_default(), scope)
            }
        };
        let query = link("", &[("class", b"none"), ("keys", keys.as_bytes()), ("prefix", &prefix)]);
        RuleRow {
            prefix: (!prefix.is_empty()).then(|| line(&prefix)),
            database,
            is_for_collections: keys == COLLECTIONS,
            class: class.name(),
            removal: query.trim_start_matches('?').to_owned(),
        }
    }
}

/// Sets or removes the rule of a form.
pub(super) async fn change(kv: &Kv, visit: &Visit) -> Result<Notice, Error> {
    let form = visit.form.bytes("remove").map_or_else(|| visit.form.clone(), Fields::parse);
    let class = match form.shown("class") {
        "none" => None,
        name => Some(Class::named(name).ok_or_else(|| invalid("the class must be never, last or normal"))?),
    };
    kv.eviction.set_rule(&visit.caller, &target(&form)?, class).await?;
    Ok(match class {
        None => Notice::new(Tone::Good, "Rule removed", ""),
        Some(_) if form.shown("prefix").ends_with('*') => {
            Notice::warning("Rule saved", "A prefix is not a pattern, so the * must be a part of each key.")
        }
        Some(_) => Notice::new(Tone::Good, "Rule saved", ""),
    })
}

fn target(form: &Fields) -> Result<RuleTarget, Error> {
    let prefix = form.bytes("prefix").unwrap_or_default().to_vec();
    let database = match &*String::from_utf8_lossy(form.bytes("keys").unwrap_or_default()) {
        COLLECTIONS if prefix.is_empty() => return Ok(RuleTarget::Collections),
        COLLECTIONS => return Err(invalid("a rule for collections takes no prefix")),
        "" => None,
        number => Some(Database::new(number.parse().unwrap_or(u64::MAX))?),
    };
    Ok(RuleTarget::Scope(KeyScope { database, prefix: prefix.into() }))
}

fn invalid(reason: &str) -> Error {
    Error::InvalidArgument(reason.to_owned())
}
