//! The telemetry that nodes give other programs: metrics are correct, and a page names each of them.

mod conventions;
mod counts;
mod export;
mod page;
mod protocol;
mod receiver;
mod scrape;
