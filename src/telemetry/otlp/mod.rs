//! Sends traces and metrics to an OTLP receiver, over gRPC or HTTP.
//!
//! ```text
//! spans --(bounded queue; if full, dropped and counted)--> exporter thread --> receiver
//! Sheet <---------------(collected periodically)-----------^
//! ```
//!
//! Invariants: no request waits for the exporter. Answers of the receiver are limited in length and time.
//! Lost telemetry is counted ([`dropped`](super::dropped)).
//!
//! The standard variables `OTEL_*` name the receiver, so a platform can set them for all of its programs.

mod delivery;
mod delta;
mod exporter;
mod failure;
mod messages;
mod settings;
mod variables;

pub use exporter::{Exporter, Identity, Source};
pub use settings::{Settings, Switch};
