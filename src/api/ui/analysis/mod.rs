//! The Memory page: the bytes and keys of a database by prefix, type and TTL, and its largest keys.
//!
//! ```text
//! selection  the database, prefix and delimiter
//! report     the charts of an analysis
//! eviction   the totals of the classes, and the rules with their forms
//! page       the form, and the report of the first step; without scripts, of all steps on request
//! steps      events with the report after each step, for `assets/analysis.js`; closing the stream cancels it
//! ```

mod eviction;
mod page;
mod report;
mod selection;
mod steps;

pub(super) use page::{set_rule, show};
pub(super) use steps::steps;
