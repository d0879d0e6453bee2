//! Geo commands. A geo index is a sorted set whose scores are geohashes, the same as in Redis.
//!
//! ```text
//! point     positions, and the distance between them
//! cell      geohashes: the cells of a grid over the earth
//! area      circles and boxes, and the cells that cover them
//! members   adds members, and reads them by name
//! query     the arguments of a search
//! search    GEOSEARCH and the GEORADIUS family
//! ```

mod area;
mod cell;
mod members;
mod point;
mod query;
mod search;

pub(super) use members::COMMANDS;
pub(super) use search::COMMANDS as SEARCH_COMMANDS;
