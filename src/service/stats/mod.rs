//! The counters of this node, and its recent past.

mod counters;
mod entries;
mod history;
mod node;
mod percentiles;
mod traffic;

pub(crate) use counters::{Counters, Operations};
pub(crate) use entries::LOG_PAGE_ENTRIES;
pub(crate) use history::{MAX_POINTS, NO_HISTORY, Point, Series, StatsHistory, Timed, growth};
pub(crate) use node::{Log, Stats};
pub(crate) use percentiles::{Percentiles, quantile};
pub(crate) use traffic::{Connected, Traffic, failure};
