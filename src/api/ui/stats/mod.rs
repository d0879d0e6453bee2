//! The Stats page: totals in tiles and charts over time, of all shards, one shard or one node.
//!
//! ```text
//! view     the selected range and nodes
//! roster   the names of shards and nodes
//! CHARTS   all lines, and how to compute each from a point
//! page     tiles, and a place for each chart; tables for browsers without scripts
//! series   the values of all lines for `assets/charts.js`; `live` adds those of each second
//! ```

mod charts;
mod compact;
mod latest;
mod page;
mod roster;
mod series;
mod view;

pub(super) use charts::values;
pub(super) use compact::{compact, confirm};
pub(super) use latest::Latest;
pub(super) use page::show;
pub(super) use roster::Roster;
pub(super) use series::series;
pub(super) use view::View;
