//! The Stats page: totals in tiles and charts over time, of the cluster or of one node.
//!
//! ```text
//! view     the selected range and node
//! CHARTS   all lines, and how to compute each from a point
//! page     tiles, and a place for each chart; tables for browsers without scripts
//! series   the values of all lines for `assets/charts.js`; `live` adds those of each second
//! ```

mod charts;
mod latest;
mod page;
mod series;
mod view;

pub(super) use charts::values;
pub(super) use latest::Latest;
pub(super) use page::show;
pub(super) use series::{leader, series};
pub(super) use view::View;
