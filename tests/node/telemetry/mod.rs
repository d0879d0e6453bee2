//! The telemetry that nodes give other programs: metrics, traces and their export.

mod conventions;
mod counts;
mod export;
mod protocol;
mod receiver;
mod scrape;
