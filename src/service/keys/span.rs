//! The span of Redis commands, by OpenTelemetry's semantic conventions.

use futures_util::future::Either;

use crate::engine::commands::Call;
use crate::model::Database;
use crate::platform::telemetry::trace::{Sampled, Span};
use crate::service::error::Error;
use crate::service::stats::failure;

/// Commands that run together.
pub(crate) struct Traced<'a> {
    pub(crate) calls: &'a [Call<'a>],
    pub(crate) is_atomic: bool,
    pub(crate) database: Database,
}

impl Traced<'_> {
    /// Runs `work` in a span, if it is sampled.
    pub(crate) fn cover<T, W: Future<Output = Result<T, Error>>>(
        self,
        sampled: Option<Sampled>,
        work: W,
    ) -> impl Future<Output = Result<T, Error>> + use<T, W> {
        let Some(mut span) = sampled.and_then(|sampled| self.begin(sampled)) else {
            return Either::Left(work);
        };
        Either::Right(Box::pin(async move {
            let done = span.cover(work).await;
            if let Some(code) = done.as_ref().err().and_then(failure) {
                span.fail(code.name());
            }
            done
        }))
    }

    #[cold]
    fn begin(&self, sampled: Sampled) -> Option<Span> {
        let name = self.name();
        let mut span = sampled.begin(&name)?;
        span.note("db.system.name", "redis");
        span.note("db.operation.name", name);
        span.note("db.namespace", self.database.to_string());
        if self.calls.len() > 1 {
            span.note("db.operation.batch.size", self.calls.len() as i64);
        }
        Some(span)
    }

    /// Such as `GET`, `PIPELINE GET` for several of a kind, and `PIPELINE` for a mixture.
    fn name(&self) -> String {
        let group = match self.calls {
            _ if self.is_atomic => Some("MULTI"),
            [_] => None,
            _ => Some("PIPELINE"),
        };
        let first = self.calls.first().map(|call| call.spec.name);
        let common = first.filter(|first| self.calls.iter().all(|call| call.spec.name == *first));
        group.into_iter().chain(common).collect::<Vec<_>>().join(" ").replace('|', " ").to_uppercase()
    }
}
