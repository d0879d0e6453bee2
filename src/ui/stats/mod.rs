//! The statistics page: the latest figures in tiles, and charts of them over time.
//!
//! ```text
//! CHARTS   all lines, and how to compute each from a point of the node's history
//! page     tiles, and a place for each chart; tables for browsers without scripts
//! series   the values of all lines for `assets/charts.js`; `live` adds those of each second
//! ```

mod charts;
mod latest;
mod page;
mod series;

pub(super) use charts::values;
pub(super) use latest::Latest;
pub(super) use page::show;
pub(super) use series::{leader, series};
