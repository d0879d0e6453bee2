//! Metrics: the table of their names, and the `Sheet` that collects the figures of a node for a scrape.
//!
//! ```text
//! counters and histograms of every floor --(at each scrape)--> Sheet --> text for Prometheus
//! ```
//!
//! Each floor counts in atomics of its own and knows no format. So a request costs a few additions, and a
//! node without scrapes costs nothing else.

mod histogram;
mod sheet;
mod table;

pub(crate) use histogram::{DURATION_BOUNDS_US, Distribution, Histogram};
pub(crate) use sheet::Sheet;
pub use table::*;
