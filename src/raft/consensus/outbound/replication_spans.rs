//! Trace spans of entries on their way to a member.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::platform::telemetry::trace::Span;
use crate::raft::log::EntryTraces;
use crate::raft::peer::message::Append;

/// Keeps the spans of one stream of appends. The answers come in the order of the appends.
pub(super) struct ReplicationSpans {
    traces: Arc<EntryTraces>,
    peer: u64,
    /// For each append without an answer, the spans of its traced entries.
    under_way: Mutex<VecDeque<Vec<Span>>>,
}

impl ReplicationSpans {
    pub(super) fn new(traces: &Arc<EntryTraces>, peer: u64) -> Arc<ReplicationSpans> {
        Arc::new(ReplicationSpans { traces: Arc::clone(traces), peer, under_way: Mutex::default() })
    }

    /// Starts the spans of an append that is sent, and adds their contexts to it, so that the member can
    /// continue the traces.
    pub(super) fn sent(&self, append: &mut Append) {
        let traced = append.entries.iter_mut().filter_map(|entry| {
            let mut span = Span::child("replicate", self.traces.find(entry.id.index)?)?;
            span.note("kvorum.peer", i64::try_from(self.peer).unwrap_or(i64::MAX));
            entry.trace = span.context().to_bytes();
            Some(span)
        });
        self.under_way.lock().push_back(traced.collect());
    }

    /// Ends the spans of the oldest append, which was answered.
    pub(super) fn answered(&self) {
        drop(self.under_way.lock().pop_front());
    }
}
