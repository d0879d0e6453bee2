//! Traces: follow a request through tasks and nodes.
//!
//! Few requests are traced. For all others only the decision is made, and every function here costs one
//! check.
//!
//! ```text
//! front-end: Sampled --> Span --cover--> [ everything that the request does: current() ]
//! other tasks, other nodes: Span::child(name, context)
//! ```
//!
//! A [`Context`] names a span. It is small, and travels beside an entry or in a message. It exists only for
//! traced requests.
//!
//! Spans are those of `tracing`. tracing-opentelemetry converts them, and adds the warnings and errors that a
//! request logs. The sampler decides once, before the first span exists; other nodes follow that decision.

use std::future::Future;
use std::sync::OnceLock;
use std::time::Duration;

use opentelemetry::propagation::{Extractor, TextMapPropagator};
use opentelemetry::trace::{
    SpanContext, SpanId, SpanKind, Status, TraceContextExt, TraceFlags, TraceId, TraceState, TracerProvider,
};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{
    IdGenerator, RandomIdGenerator, Sampler, SamplingDecision, SdkTracerProvider, ShouldSample, SpanData,
    SpanProcessor,
};
use tokio::sync::mpsc;
use tracing::{Instrument, Level, Metadata, Subscriber};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::registry::LookupSpan;

use super::losses::{Signal, drop_some};

/// Most links of a span to other requests. Further ones are only counted.
const MAX_LINKS: u32 = 32;

/// Bytes of a [`Context`] in a message: the trace, then the span.
const CONTEXT_BYTES: usize = 24;

/// The `tracing` target of the spans that are exported.
pub(super) const TARGET: &str = "kvorum::span";

/// Set once traces have a receiver.
static EXPORT: OnceLock<Export> = OnceLock::new();

/// The choice of the traced requests, and the queue of their finished spans.
struct Export {
    sampler: Sampler,
    finished: mpsc::Sender<SpanData>,
}

tokio::task_local! {
    /// The span of the request that this task serves, if it is traced.
    static CURRENT: Context;
}

/// Names a span of a traced request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Context {
    trace: TraceId,
    span: SpanId,
}

impl Context {
    /// Encodes the context for a message to another node.
    pub(crate) fn to_bytes(self) -> Vec<u8> {
        [&self.trace.to_bytes()[..], &self.span.to_bytes()].concat()
    }

    /// Decodes the context in a message from another node. `None` if the bytes are no context.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Context> {
        let bytes: [u8; CONTEXT_BYTES] = bytes.try_into().ok()?;
        let (trace, span) = bytes.split_first_chunk::<16>()?;
        let span = span.first_chunk::<8>()?;
        let context = Context { trace: TraceId::from_bytes(*trace), span: SpanId::from_bytes(*span) };
        (context.trace != TraceId::INVALID && context.span != SpanId::INVALID).then_some(context)
    }

    fn named(self) -> SpanContext {
        SpanContext::new(self.trace, self.span, TraceFlags::SAMPLED, true, TraceState::default())
    }
}

/// The span of the request that this task serves, if it is traced.
pub(crate) fn current() -> Option<Context> {
    CURRENT.try_with(|context| *context).ok()
}

/// The headers with which a client makes its request a part of a trace (W3C Trace Context).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Parent<'a> {
    /// `traceparent`.
    pub(crate) traceparent: Option<&'a str>,
    /// `tracestate`.
    pub(crate) tracestate: Option<&'a str>,
}

impl Extractor for Parent<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        match key {
            "traceparent" => self.traceparent,
            "tracestate" => self.tracestate,
            _ => None,
        }
    }

    fn keys(&self) -> Vec<&str> {
        vec!["traceparent", "tracestate"]
    }
}

/// The decision to trace some work. It comes before the name, which other work then need not build.
pub(crate) struct Sampled {
    kind: &'static str,
    parent: opentelemetry::Context,
}

impl Sampled {
    /// Asks the sampler about a request. `parent` is called only if requests are traced at all.
    pub(crate) fn request<'a>(parent: impl FnOnce() -> Parent<'a>) -> Option<Sampled> {
        let sampler = &EXPORT.get()?.sampler;
        let headers = parent();
        let extract = |_| TraceContextPropagator::new().extract_with_context(&Default::default(), &headers);
        let parent = headers.traceparent.map(extract).filter(TraceContextExt::has_active_span);
        let trace = match &parent {
            Some(parent) => parent.span().span_context().trace_id(),
            None => RandomIdGenerator::default().new_trace_id(),
        };
        // No sampler of the specification reads the name.
        let decision =
            sampler.should_sample(parent.as_ref(), trace, "", &SpanKind::Server, &[], &[]).decision;
        (decision == SamplingDecision::RecordAndSample)
            .then(|| Sampled { kind: "server", parent: parent.unwrap_or_default() })
    }

    /// A part of a traced request.
    pub(crate) fn child(parent: Context) -> Option<Sampled> {
        EXPORT.get()?;
        let parent = opentelemetry::Context::new().with_remote_span_context(parent.named());
        Some(Sampled { kind: "internal", parent })
    }

    /// `None` if the process has no subscriber with the [`layer`].
    pub(crate) fn begin(self, name: &str) -> Option<Span> {
        let span = tracing::error_span!(target: TARGET, parent: None, "span", otel.name = name, otel.kind = self.kind);
        span.set_parent(self.parent).ok()?;
        Some(Span(Box::new(span)))
    }
}

/// A part of the work for a traced request. It ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Span(Box<tracing::Span>);

impl Span {
    /// Begins a span as a child of `parent`.
    pub(crate) fn child(name: &'static str, parent: Context) -> Option<Span> {
        Span::linked(name, parent, &[])
    }

    /// As [`Span::child`], for work that other requests share.
    pub(crate) fn linked(name: &'static str, parent: Context, others: &[Context]) -> Option<Span> {
        let span = Sampled::child(parent)?.begin(name)?;
        others.iter().for_each(|other| span.0.add_link(other.named()));
        Some(span)
    }

    /// The context that names this span for other tasks and nodes.
    pub(crate) fn context(&self) -> Context {
        let context = self.0.context();
        let span = context.span();
        Context { trace: span.span_context().trace_id(), span: span.span_context().span_id() }
    }

    /// Adds an attribute. Never pass a key or a value of the store.
    pub(crate) fn note(&mut self, name: &'static str, value: impl Into<opentelemetry::Value>) {
        self.0.set_attribute(name, value);
    }

    /// Marks the work as failed, with the code of the error.
    pub(crate) fn fail(&mut self, code: &'static str) {
        self.note("error.type", code);
        self.0.set_status(Status::error(code));
    }

    /// Runs `work` in this span. Its log lines have the ids of trace and span, and [`current`] returns its
    /// context.
    pub(crate) async fn cover<T>(&self, work: impl Future<Output = T>) -> T {
        let context = self.context();
        // The highest level, so that the ids are in every log line.
        let logged = tracing::error_span!("request", trace_id = %context.trace, span_id = %context.span);
        CURRENT.scope(context, work).instrument(logged).instrument(tracing::Span::clone(&self.0)).await
    }
}

/// Consecutive parts of the work for a traced request.
#[derive(Debug)]
pub(crate) struct Stages {
    request: Context,
    stage: Option<Span>,
}

impl Stages {
    /// Begins the first part, if the request of this task is traced.
    pub(crate) fn begin(name: &'static str) -> Option<Box<Stages>> {
        current().map(|request| Stages::of(request, name))
    }

    /// Begins the first part of the work for `request`.
    pub(crate) fn of(request: Context, name: &'static str) -> Box<Stages> {
        Box::new(Stages { request, stage: Span::child(name, request) })
    }

    /// Ends the present part and begins the next.
    pub(crate) fn next(&mut self, name: &'static str) {
        self.stage = None;
        self.stage = Span::child(name, self.request);
    }

    /// The context of the request.
    pub(crate) fn request(&self) -> Context {
        self.request
    }
}

/// Starts tracing. Returns the queue of finished spans.
pub(super) fn begin(sampler: Sampler, queue: usize) -> mpsc::Receiver<SpanData> {
    let (finished, receiver) = mpsc::channel(queue);
    // A process has one exporter.
    let _ = EXPORT.set(Export { sampler, finished });
    receiver
}

/// The part of the process's subscriber that converts spans for OpenTelemetry. It is idle until [`begin`].
pub(super) fn layer<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    let provider = SdkTracerProvider::builder()
        .with_sampler(Sampler::AlwaysOn)
        .with_max_links_per_span(MAX_LINKS)
        .with_span_processor(Queue)
        .build();
    tracing_opentelemetry::layer()
        .with_tracer(provider.tracer(env!("CARGO_PKG_NAME")))
        .with_context_activation(false)
        .with_location(false)
        .with_target(false)
        .with_threads(false)
        .with_tracked_inactivity(false)
        // Without a hint, the subscriber has no maximum level, and each debug line of a library costs a call.
        .with_filter(filter_fn(is_exported).with_max_level_hint(Level::WARN))
}

/// Lines below the level of warnings stay out of traces: the audit trail has names and addresses of users.
fn is_exported(metadata: &Metadata<'_>) -> bool {
    if metadata.is_span() { metadata.target() == TARGET } else { *metadata.level() <= Level::WARN }
}

/// Queues finished spans. Never waits.
#[derive(Debug)]
struct Queue;

impl SpanProcessor for Queue {
    fn on_start(&self, _span: &mut opentelemetry_sdk::trace::Span, _context: &opentelemetry::Context) {}

    fn on_end(&self, span: SpanData) {
        if EXPORT.get().is_none_or(|export| export.finished.try_send(span).is_err()) {
            drop_some(Signal::Traces, 1);
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _timeout: Duration) -> OTelSdkResult {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    /// Goal: a span has the warnings of its request, and no line of a lower level.
    #[tokio::test]
    async fn a_span_has_the_warnings_of_its_request() {
        let _subscriber = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer()));
        let mut finished = begin(Sampler::ParentBased(Box::new(Sampler::AlwaysOff)), 8);
        assert!(Sampled::request(Parent::default).and_then(|sampled| sampled.begin("get")).is_none());
        let traceparent = Some("00-00000000000000000000000000000007-00000000000000ff-01");
        let span = Sampled::request(|| Parent { traceparent, tracestate: None })
            .and_then(|sampled| sampled.begin("set"))
            .expect("the client asks for it");
        let work = async {
            tracing::info!("audit");
            tracing::warn!("the disk is slow");
        };
        span.cover(work).await;
        drop(span);
        let span = finished.try_recv().expect("it has ended");
        assert_eq!((&*span.name, &span.span_kind), ("set", &SpanKind::Server));
        assert_eq!(span.span_context.trace_id(), TraceId::from(7));
        assert_eq!(span.events.iter().map(|event| &*event.name).collect::<Vec<_>>(), ["the disk is slow"]);
    }

    /// Goal: a context survives encoding, and other bytes are refused.
    #[test]
    fn contexts_travel() {
        let context = Context { trace: TraceId::from(7), span: SpanId::from(9) };
        let bytes = context.to_bytes();
        assert_eq!(Context::from_bytes(&bytes), Some(context));
        for wrong in [&bytes[1..], &[0; CONTEXT_BYTES], &[]] {
            assert_eq!(Context::from_bytes(wrong), None);
        }
    }
}
