//! Telemetry of the process: structured logs on standard error, metrics, and traces.
//!
//! ```text
//! logs      lines on standard error
//! metrics   figures, collected for each scrape            -+
//! trace     spans of a few requests                       +--> otlp: a receiver elsewhere
//! ```
//!
//! Invariants: telemetry never holds a key or a value of the store (`Key` does not print its bytes). Nothing
//! is logged for each request at level info. No request waits for telemetry.

mod deployment;
mod logs;
mod losses;
pub mod metrics;
pub(crate) mod network;
pub(crate) mod otlp;
pub(crate) mod trace;

pub(crate) use deployment::Deployment;
pub use logs::Config;
pub(crate) use logs::{Format, set_level, start};
pub(crate) use losses::{Signal, dropped};
