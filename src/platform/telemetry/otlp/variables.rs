//! [`Variables`]: the values of `OTEL_*`, by the rules of OpenTelemetry's "Environment Variable Specification".
//!
//! A platform sets these variables for all of its programs. So a value that Kvorum cannot use gives a warning and
//! counts as unset. A warning never contains the value, which may hold credentials.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::time::Duration;

use crate::platform::text::percent;

/// The variables that are not empty, and the warnings about them.
pub(super) struct Variables<'a> {
    values: BTreeMap<&'a str, &'a OsStr>,
    warnings: RefCell<BTreeSet<String>>,
}

impl<'a> Variables<'a> {
    pub(super) fn new(environment: &'a [(OsString, OsString)]) -> Variables<'a> {
        let set = environment.iter().filter(|(_, value)| value.to_str().map(str::trim) != Some(""));
        let values = set.filter_map(|(name, value)| Some((name.to_str()?, value.as_os_str()))).collect();
        Variables { values, warnings: RefCell::default() }
    }

    pub(super) fn into_warnings(self) -> Vec<String> {
        self.warnings.into_inner().into_iter().collect()
    }

    pub(super) fn warn(&self, warning: String) {
        self.warnings.borrow_mut().insert(warning);
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    /// The value as `parse` reads it. `expected` describes the valid values in the warning.
    pub(super) fn parsed<T>(
        &self,
        name: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Option<T> {
        let value = self.values.get(name)?.to_str().map(str::trim).and_then(parse);
        if value.is_none() {
            self.warn(format!("{name} is ignored: expected {expected}"));
        }
        value
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.parsed(name, "UTF-8 text", |text| Some(text.to_owned()))
    }

    /// One of several names, in any case.
    pub(super) fn choice<T: Clone>(&self, name: &str, choices: &[(&str, T)]) -> Option<T> {
        let names: Vec<_> = choices.iter().map(|(name, _)| *name).collect();
        self.parsed(name, &names.join(" or "), |text| {
            choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, value)| value.clone())
        })
    }

    pub(super) fn is_true(&self, name: &str) -> bool {
        self.choice(name, &[("true", true), ("false", false)]).unwrap_or(false)
    }

    pub(super) fn millis(&self, name: &str, minimum: u32) -> Option<Duration> {
        let expected = format!("milliseconds from {minimum} to {}", u32::MAX);
        let millis =
            self.parsed(name, &expected, |text| text.parse::<u32>().ok().filter(|ms| *ms >= minimum))?;
        Some(Duration::from_millis(millis.into()))
    }
}

/// Parses `name=value,other=value`, with values that may be percent-encoded. `None` if the text is invalid.
pub(super) fn pairs(text: &str) -> Option<Vec<(String, String)>> {
    let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    let pair = |entry: &str| {
        let (name, value) = entry.split_once('=')?;
        let name = name.trim();
        (!name.is_empty()).then(|| Some((name.to_owned(), percent::decode_text(value.trim())?)))?
    };
    entries.map(pair).collect()
}
