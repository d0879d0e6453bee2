//! Entries from the leader, on their way into this node's log.
//!
//! ```text
//! stream --(space in the log)--> openraft, in order --(on disk)--> answers, in the same order
//! ```

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;

use futures_util::stream::BoxStream;
use futures_util::{StreamExt, stream};
use openraft::EntryPayload;
use openraft::errors::Fatal;
use openraft::raft::{AppendEntriesRequest, AppendResult};
use tokio::sync::mpsc;
use tokio::time::Duration;
use tonic::{Code, Status};

use super::dispatcher::{MemberHandles, note};
use crate::model::codec;
use crate::raft::apply::Raft;
use crate::raft::log::HardState;
use crate::raft::outbound::convert;
use crate::raft::peer::message;
use crate::raft::peer::{Answers, Messages, Window};
use crate::raft::types::{TypeConfig, entry_codec};
use crate::telemetry::trace::Context;
use crate::wal::{Admission, Grant, Urgency, Wal, append_bytes};

/// Appends that one stream of openraft accepts while their entries are not on disk. This is its
/// PIPELINE_BUFFER_SIZE.
const MAX_STREAM_APPENDS: usize = 64;

/// How often a waiting append checks whether the log has space.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// Longest entry without transactions. Longer entries are not decoded to find out.
const MAX_EMPTY_ENTRY_BYTES: usize = 16 << 10;

impl MemberHandles {
    /// Accepts entries. The answers come in order, each once its entries are on disk.
    pub(super) fn append(
        &self,
        appends: Messages<message::Append>,
    ) -> BoxStream<'static, Result<message::Appended, Status>> {
        let window = Window::new(self.max_unflushed_bytes);
        let taken = window.clone();
        let barrier = Arc::clone(&self.barrier);
        let wal = self.wal.clone();
        let was_refused = Arc::clone(&self.refuses_entries);
        let closing = Arc::clone(&self.closing);
        let (receipts, mut received) = mpsc::channel(MAX_STREAM_APPENDS);
        let requests = appends
            // The stream ends with a broken connection, an entry that cannot be read, or a full disk.
            .then(move |append| {
                let taken = taken.clone();
                let receipts = receipts.clone();
                let barrier = Arc::clone(&barrier);
                let wal = wal.clone();
                let was_refused = Arc::clone(&was_refused);
                let closing = Arc::clone(&closing);
                async move {
                    let append = append.ok()?;
                    note(&barrier, &append);
                    let grant = reserve_space(&wal, &append).await;
                    // A log that closes has no space either.
                    let is_refused = grant.is_none() && !closing.load(Ordering::Relaxed);
                    if is_refused && !was_refused.swap(true, Ordering::Relaxed) {
                        tracing::warn!("this node rejects entries from the leader: its disk is full");
                    }
                    let grant = grant?;
                    if grant.is_some() {
                        was_refused.store(false, Ordering::Relaxed);
                    }
                    for entry in append.entries.iter().filter(|entry| !entry.trace.is_empty()) {
                        if let Some(context) = Context::from_bytes(&entry.trace) {
                            barrier.replica.traces().note(entry.id.index, context);
                        }
                    }
                    let bytes = prost::Message::encoded_len(&append);
                    if wal.syncs_appends()
                        && let Some(receipt) = receipt(&barrier.hard_state, &append)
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
        let hard_state = Arc::clone(&self.barrier.hard_state);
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

/// Reserves space in the log for an append; `None` if there is none and none will come soon. An append
/// without entries needs no space.
///
/// The last space of a full disk is a reserve for entries that the cluster itself needs. Ordinary entries get
/// the space above the reserve. Raft needs entries in order, so the first entry of a new leader may have to
/// wait for them.
async fn reserve_space(wal: &Wal, append: &message::Append) -> Option<Option<Grant>> {
    if append.entries.is_empty() {
        return Some(None);
    }
    let payload_bytes = append.entries.iter().map(|entry| entry.payload.len()).sum();
    let bytes = append_bytes(append.entries.len(), payload_bytes);
    let mut urgency = Urgency::Ordinary;
    loop {
        match wal.admit(bytes, urgency) {
            Admission::Granted(grant) => return Some(Some(grant)),
            Admission::Later => tokio::time::sleep(SPACE_CHECK_INTERVAL).await,
            Admission::Refused if urgency == Urgency::Ordinary && is_needed(append) => {
                urgency = Urgency::Needed;
            }
            Admission::Refused => return None,
        }
    }
}

/// Whether the reserve may be used for all these entries: none has a transaction.
fn is_needed(append: &message::Append) -> bool {
    append.entries.iter().all(|entry| {
        entry_codec::is_of_raft(&entry.payload)
            || entry.payload.len() <= MAX_EMPTY_ENTRY_BYTES
                && codec::decode(&entry.payload).is_ok_and(|entry| entry.transactions.is_empty())
    })
}
