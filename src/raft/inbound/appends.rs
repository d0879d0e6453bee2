//! Entries from the leader, on their way into this node's log.
//!
//! ```text
//! stream --(space in the log)--> openraft, in order --(on disk)--> answers, in the same order
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, stream};
use openraft::EntryPayload;
use openraft::errors::Fatal;
use openraft::raft::{AppendEntriesRequest, AppendResult};
use tokio::sync::mpsc;
use tokio::time::Duration;
use tonic::{Code, Status};

use super::member::MemberHandles;
use crate::model::{WriteKind, codec};
use crate::platform::telemetry::trace::Context;
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::convert;
use crate::raft::log::HardState;
use crate::raft::peer::{Answers, Messages, Window, message};
use crate::raft::types::{TypeConfig, entry_codec};
use crate::storage::wal::{Admission, Grant, Urgency, Wal, append_bytes};

/// Appends that one stream of openraft accepts while their entries are not on disk. This is its
/// PIPELINE_BUFFER_SIZE.
const MAX_STREAM_APPENDS: usize = 64;

/// How often a waiting append checks whether the log has space.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(2);

impl MemberHandles {
    /// Accepts entries. The answers come in order, each once its entries are on disk.
    pub(super) fn append(
        self: &Arc<Self>,
        appends: Messages<message::Append>,
    ) -> BoxStream<'static, Result<message::Appended, Status>> {
        let window = Window::new(self.max_unflushed_bytes);
        let taken = window.clone();
        let member = Arc::clone(self);
        let (receipts, mut received) = mpsc::channel(MAX_STREAM_APPENDS);
        let requests = appends
            // The stream ends with a broken connection, an entry that cannot be read, or a full disk.
            .then(move |append| {
                let taken = taken.clone();
                let receipts = receipts.clone();
                let member = Arc::clone(&member);
                async move {
                    let MemberHandles { wal, replica, hard_state, health, was_rejected, .. } = &*member;
                    let append = append.ok()?;
                    member.note(&append);
                    let grant = reserve_space(wal, &append, replica.applied_index()).await;
                    // A log that closes has no space either.
                    let is_refused = grant.is_none() && !health.is_closing();
                    if is_refused {
                        note_refusal(wal, was_rejected);
                    }
                    let grant = grant?;
                    if grant.is_some() {
                        was_rejected.store(false, Ordering::Relaxed);
                    }
                    for entry in append.entries.iter().filter(|entry| !entry.trace.is_empty()) {
                        if let Some(context) = Context::from_bytes(&entry.trace) {
                            replica.traces().note(entry.id.index, context);
                        }
                    }
                    let bytes = prost::Message::encoded_len(&append);
                    if wal.syncs_appends()
                        && let Some(receipt) = receipt(hard_state, &append)
                    {
                        // Without a receipt, the leader waits for the response.
                        _ = receipts.try_send(Ok(receipt));
                    }
                    let request = convert::append_request(append).ok()?;
                    let first = request.entries.iter().find_map(|entry| match &entry.payload {
                        EntryPayload::Normal(proposal) => Some(proposal),
                        _ => None,
                    });
                    // Entries of raft itself are small, and the log has a reserve for them.
                    if let (Some(first), Some(grant)) = (first, grant) {
                        first.hold(grant);
                    }
                    taken.send(bytes).await.then_some(request)
                }
            })
            .take_while(|request| std::future::ready(request.is_some()))
            .filter_map(std::future::ready);
        // The window bounds this channel: one item stands for many appends.
        let (parts, mut part) = mpsc::unbounded_channel();
        feed_raft(self.raft.clone(), requests.boxed(), parts);
        let results = stream::poll_fn(move |context| part.poll_recv(context)).flatten();
        let mut responses = self.acknowledge(results.boxed(), window);
        stream::poll_fn(move |context| match received.poll_recv(context) {
            Poll::Ready(Some(receipt)) => Poll::Ready(Some(receipt)),
            _ => responses.poll_next_unpin(context),
        })
        .boxed()
    }

    /// Turns the results of openraft into responses.
    fn acknowledge(&self, results: Results, window: Window) -> Messages<message::Appended> {
        let hard_state = Arc::clone(&self.hard_state);
        let results = results.inspect(move |result| {
            if let Ok(Ok(Some(stored))) = result {
                hard_state.note_acknowledged(*stored);
            }
        });
        let answers = stream::unfold(Some((results, Answers(window))), |under_way| async move {
            let (mut results, window) = under_way?;
            let result = results.next().await?;
            window.0.answered();
            // The first error ends the stream: the next appends do not continue the log.
            let goes_on = matches!(result, Ok(Ok(_)));
            let answer = match result {
                Ok(result) => Ok(convert::appended(&result, None)),
                Err(fatal) => Err(Status::new(Code::Unavailable, fatal.to_string())),
            };
            Some((answer, goes_on.then_some((results, window))))
        });
        answers.boxed()
    }
}

/// An entry that needs a segment of its own may be the first sign of a full disk.
fn note_refusal(wal: &Wal, was_rejected: &AtomicBool) {
    wal.note_refusal();
    if !was_rejected.swap(true, Ordering::Relaxed) {
        tracing::warn!("this node rejects entries from the leader: its disk is full");
    }
}

/// The receipt for an append that wants one. Lease reads allow for its entries from now on.
fn receipt(hard_state: &HardState, append: &message::Append) -> Option<message::Appended> {
    let last =
        append.entries.last().filter(|last| append.wants_receipt && last.id.term == append.vote.term)?;
    hard_state.note_acknowledged(convert::from_log_id(last.id));
    Some(message::Appended { received: Some(last.id.index), ..message::Appended::default() })
}

type Appends = BoxStream<'static, AppendEntriesRequest<TypeConfig>>;
type Results = BoxStream<'static, Result<AppendResult<TypeConfig>, Fatal<TypeConfig>>>;

/// Passes appends to the core in order, without waiting until earlier ones are on disk. The appends carry
/// commits, and reads wait for those.
///
/// A stream of openraft accepts a limited number of appends, so another stream follows. Each stream reads the
/// next append only once the core has the last one. The next stream begins when the former one asks for more
/// than its limit. So the order is kept.
fn feed_raft(raft: Raft, appends: Appends, results: mpsc::UnboundedSender<Results>) {
    let next = raft.clone();
    let further = results.clone();
    let some = stream::unfold((appends, MAX_STREAM_APPENDS), move |(mut appends, left)| {
        let raft = next.clone();
        let results = further.clone();
        async move {
            if left == 0 {
                feed_raft(raft, appends, results);
                return None;
            }
            appends.next().await.map(|append| (append, (appends, left - 1)))
        }
    });
    // After a broken connection no task reads the results.
    let _ = results.send(raft.stream_append(some).boxed());
}

/// Reserves space in the log for the entries of an append; `None` if there is none and none will come soon. Entries before
/// `applied` need no space, because the node has them already.
///
/// The last space of a full disk is a reserve, of which each entry gets the share of its kind. Raft needs entries in order,
/// so the first entry of a new leader may have to wait for ordinary ones.
async fn reserve_space(wal: &Wal, append: &message::Append, applied: u64) -> Option<Option<Grant>> {
    let entries = &append.entries[append.entries.partition_point(|entry| entry.id.index < applied)..];
    if entries.is_empty() {
        return Some(None);
    }
    if let Some(grant) = admit(wal, entries, Urgency::Ordinary).await {
        return Some(Some(grant));
    }
    // Each entry must fit behind those before it. The end of a run of one urgency decides for that run.
    let urgencies: Vec<Urgency> = entries.iter().map(|entry| urgency(&entry.payload)).collect();
    let mut count = 0;
    let mut grant = None;
    for run in urgencies.chunk_by(|one, next| one == next) {
        count += run.len();
        drop(grant.take());
        grant = Some(admit(wal, &entries[..count], run[0]).await?);
    }
    Some(grant)
}

async fn admit(wal: &Wal, entries: &[message::Entry], urgency: Urgency) -> Option<Grant> {
    let bytes = append_bytes(entries.len(), entries.iter().map(|entry| entry.payload.len()).sum());
    loop {
        match wal.admit(bytes, urgency) {
            Admission::Granted(grant) => return Some(grant),
            Admission::Later => tokio::time::sleep(SPACE_CHECK_INTERVAL).await,
            Admission::Refused => return None,
        }
    }
}

fn urgency(payload: &Bytes) -> Urgency {
    if entry_codec::is_of_raft(payload) {
        return Urgency::Needed;
    }
    let Ok((entry, round)) = codec::decode_any(payload) else { return Urgency::Ordinary };
    let of_round = round.map(|round| WriteKind::of_mutations(&round.mutations));
    match entry.transactions.iter().map(WriteKind::of_transaction).chain(of_round).max() {
        Some(WriteKind::Raise) => Urgency::Needed,
        Some(WriteKind::Other) => Urgency::Ordinary,
        _ => Urgency::Removal,
    }
}
