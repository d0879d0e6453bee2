//! [`Exporter`]: the thread that sends telemetry.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread::Builder;
use std::time::Duration;

use opentelemetry::time::now;
use opentelemetry_proto::tonic::collector::metrics::v1::{
    ExportMetricsServiceRequest, ExportMetricsServiceResponse,
};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::transform::common::tonic::{Attributes, ResourceAttributesWithSchema};
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::trace::SpanData;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use super::delivery::Delivery;
use super::delta::delta;
use super::failure::{Failure, excerpt};
use super::messages::{attribute, metrics};
use super::settings::{Batching, Settings};
use crate::platform::telemetry::losses::{Signal, drop_some};
use crate::platform::telemetry::metrics::Sheet;
use crate::platform::telemetry::trace;

/// Delays between attempts to send the same message, before jitter.
const RETRIES: [Duration; 4] =
    [Duration::from_millis(500), Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(4)];

/// The node that reports, and its cluster.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    /// The id of the cluster.
    pub(crate) cluster: String,
    /// The id of the node.
    pub(crate) node: u64,
}

/// Collects the figures of the node. It may block.
pub(crate) type Source = Arc<dyn Fn() -> Sheet + Send + Sync>;

/// Sends telemetry until it is stopped.
pub(crate) struct Exporter {
    stop: CancellationToken,
    ended: Receiver<()>,
}

impl Exporter {
    /// Starts to send the telemetry that `settings` select, and to trace requests.
    ///
    /// # Errors
    /// The system cannot start a thread.
    pub(crate) fn start(settings: Settings, identity: &Identity, source: Source) -> io::Result<Exporter> {
        let stop = CancellationToken::new();
        let resource = resource(&settings, identity);
        let traces = settings.traces.clone().map(Delivery::new);
        let traces =
            traces.map(|delivery| (delivery, trace::begin(settings.sampling.0, settings.batching.queue)));
        let metrics = settings.metrics.clone().map(Delivery::new);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (over, ended) = channel();
        let stopped = stop.clone();
        Builder::new().name("telemetry".to_owned()).spawn(move || {
            runtime.block_on(async {
                let spans = async {
                    if let Some((delivery, spans)) = traces {
                        let route = Route::new(delivery, Signal::Traces, &stopped);
                        send_spans(route, spans, settings.batching, resource.clone()).await;
                    }
                };
                let reports = async {
                    if let Some(delivery) = metrics {
                        let route = Route::new(delivery, Signal::Metrics, &stopped);
                        send_reports(route, source, settings.interval, settings.is_delta, resource.clone())
                            .await;
                    }
                };
                tokio::join!(spans, reports);
            });
            // A name resolver that hangs must not keep the process alive.
            runtime.shutdown_background();
            drop(over);
        })?;
        Ok(Exporter { stop, ended })
    }

    /// Sends the remaining telemetry, for at most `patience`. Blocks.
    pub(crate) fn stop(self, patience: Duration) {
        self.stop.cancel();
        // The thread drops its end of the channel when it ends.
        let _ = self.ended.recv_timeout(patience);
    }
}

/// The attributes of this node. The variables `OTEL_*` override them.
fn resource(settings: &Settings, identity: &Identity) -> Vec<KeyValue> {
    let node = identity.node.to_string();
    let own = [
        ("service.name", "kvorum"),
        ("service.namespace", identity.cluster.as_str()),
        ("service.instance.id", node.as_str()),
        ("service.version", env!("CARGO_PKG_VERSION")),
    ];
    let own = own.into_iter().filter(|(name, _)| !settings.resource.contains_key(*name));
    let given = settings.resource.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    own.chain(given).map(|(name, value)| attribute(name, value)).collect()
}

/// The delivery of one signal, and its state.
struct Route {
    delivery: Delivery,
    signal: Signal,
    stopped: CancellationToken,
    /// Whether the last message was refused.
    is_failing: bool,
    /// Whether the last response reported a partial success.
    is_partial: bool,
    /// The receiver has asked to get no message before this time.
    not_before: Instant,
}

impl Route {
    fn new(delivery: Delivery, signal: Signal, stopped: &CancellationToken) -> Route {
        Route {
            delivery,
            signal,
            stopped: stopped.clone(),
            is_failing: false,
            is_partial: false,
            not_before: Instant::now(),
        }
    }

    /// Sends a message, with retries. `None` if the receiver refused it.
    async fn deliver<A: prost::Message + Default>(&mut self, message: &impl prost::Message) -> Option<A> {
        let mut retries = RETRIES.iter();
        loop {
            if Instant::now() < self.not_before {
                self.stopped.run_until_cancelled(sleep_until(self.not_before)).await?;
            }
            let Failure { reason, retry_after } = match self.delivery.send(message).await {
                Ok(answer) => {
                    if std::mem::take(&mut self.is_failing) {
                        tracing::info!(signal = self.signal.name(), "the receiver accepts telemetry again");
                    }
                    return Some(answer);
                }
                Err(failure) => failure,
            };
            if !std::mem::replace(&mut self.is_failing, true) {
                let signal = self.signal.name();
                tracing::warn!(
                    signal,
                    reason,
                    "the receiver does not accept telemetry; dropping it until the receiver recovers"
                );
            }
            self.not_before = Instant::now() + retry_after?;
            let backoff = jitter(*retries.next()?);
            self.stopped.run_until_cancelled(sleep(retry_after? + backoff)).await?;
        }
    }

    /// Logs the first of a series of partial successes. Returns the number of rejected items.
    fn report_partial(&mut self, rejected: i64, message: &str) -> u64 {
        let was_partial = std::mem::replace(&mut self.is_partial, rejected > 0 || !message.is_empty());
        if self.is_partial && !was_partial {
            let reason = excerpt(message);
            tracing::warn!(
                signal = self.signal.name(),
                rejected,
                reason,
                "the receiver reports a partial success"
            );
        }
        u64::try_from(rejected).unwrap_or(0)
    }
}

/// Between 0.5 and 1.5 times `delay`, so that nodes do not retry in step.
fn jitter(delay: Duration) -> Duration {
    delay.mul_f64(0.5 + f64::from(getrandom::u32().unwrap_or(0)) / f64::from(u32::MAX))
}

/// Sends spans until the queue is closed and empty.
async fn send_spans(
    mut route: Route,
    mut spans: mpsc::Receiver<SpanData>,
    Batching { most, delay, .. }: Batching,
    resource: Vec<KeyValue>,
) {
    let resource = ResourceAttributesWithSchema { attributes: Attributes(resource), schema_url: None };
    let stopped = route.stopped.clone();
    let mut is_open = true;
    while is_open || !spans.is_empty() {
        let mut batch = Vec::new();
        let until = Instant::now() + delay;
        while batch.len() < most {
            let left = most - batch.len();
            tokio::select! {
                biased;
                () = stopped.cancelled(), if is_open => {
                    spans.close();
                    is_open = false;
                }
                received = timeout_at(until, spans.recv_many(&mut batch, left)) => match received {
                    Ok(0) | Err(_) => break,
                    Ok(_) => {}
                },
            }
        }
        if batch.is_empty() {
            continue;
        }
        let count = batch.len() as u64;
        let resource_spans = group_spans_by_resource_and_scope(batch, &resource);
        let answer = route.deliver(&ExportTraceServiceRequest { resource_spans }).await;
        let lost = answer.map_or(count, |answer: ExportTraceServiceResponse| {
            let partial = answer.partial_success.unwrap_or_default();
            route.report_partial(partial.rejected_spans, &partial.error_message)
        });
        drop_some(Signal::Traces, lost.min(count));
    }
}

/// Sends the figures of the node periodically, and once more at the end.
async fn send_reports(
    mut route: Route,
    source: Source,
    every: Duration,
    is_delta: bool,
    resource: Vec<KeyValue>,
) {
    let began = now();
    let mut ticks = interval_at(Instant::now() + every, every);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut is_last = false;
    let mut delivered = Default::default();
    while !is_last {
        tokio::select! {
            _ = ticks.tick() => {}
            () = route.stopped.cancelled() => is_last = true,
        }
        let source = Arc::clone(&source);
        let Ok(sheet) = tokio::task::spawn_blocking(move || source()).await else { continue };
        let report = metrics(&sheet.into_families(), resource.clone(), began, now());
        let resource_metrics = vec![if is_delta { delta(&report, &delivered) } else { report.clone() }];
        let answer = route.deliver(&ExportMetricsServiceRequest { resource_metrics }).await;
        // Deltas count from the last delivered report, so a later report makes up for one that is lost.
        if is_delta && answer.is_some() {
            delivered = report;
        }
        let is_lost = answer.is_none_or(|answer: ExportMetricsServiceResponse| {
            let partial = answer.partial_success.unwrap_or_default();
            route.report_partial(partial.rejected_data_points, &partial.error_message) > 0
        });
        drop_some(Signal::Metrics, u64::from(is_lost));
    }
}
