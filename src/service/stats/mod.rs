//! The counters of this node, and its recent past.

mod counters;
mod entries;
mod history;
mod node;
mod percentiles;
mod traffic;

pub(crate) use counters::Counters;
pub use counters::Operations;
pub(crate) use entries::LOG_PAGE_ENTRIES;
pub use history::{MAX_POINTS, Point, Series, StatsHistory};
pub(crate) use history::{NO_HISTORY, Timed, growth};
pub use node::{Log, Stats};
pub use percentiles::Percentiles;
pub(crate) use percentiles::quantile;
pub use traffic::{Connected, Traffic, failure};
