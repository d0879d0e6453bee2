//! The checks of the fuzz targets, one module a parser. `check` takes any bytes, returns whether the parser
//! accepted them, and panics if a promise is broken.
//!
//! A parser must do more than not crash. Each body also compares two readers of the same bytes, or the data
//! that it read with the data that it writes back.

pub mod acl;
pub mod challenge;
pub mod commands;
pub mod config;
pub mod document;
pub mod entry;
pub mod http;
pub mod rdb;
pub mod resp;
pub mod snapshot;
pub mod wal;
