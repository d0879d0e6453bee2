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
//!
//! The exporter is our own, with the messages of `opentelemetry-proto`, because `opentelemetry-otlp` does not fit:
//!
//! * It exports only what the SDK's instruments have recorded. Our layers count in atomics, and the SDK has no
//!   instrument that reads a finished histogram, so each request would have to record twice. Here a scrape and
//!   a push read the same [`Sheet`](super::metrics::Sheet), and so they agree.
//! * The SDK's batch processor gives no count of the spans that it drops.
//! * A certificate that is renewed must apply without a restart, and a wrong variable must not stop a node.

mod delivery;
mod delta;
mod exporter;
mod failure;
mod messages;
mod settings;
mod variables;

pub(crate) use exporter::{Exporter, Identity};
pub(crate) use settings::{Settings, Switch};
