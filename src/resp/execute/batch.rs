//! Collects commands on keys, so that the service runs them together.
//!
//! If the service rejects a batch as a whole, it runs in smaller parts, until each command has its own reply.

use tokio::time::Instant;

use super::evaluate;
use crate::commands::{Call, Failure, Output, Replies, error_code};
use crate::resp::session::Session;
use crate::service::{Error, Executed};

/// Commands, or keys of commands such as DEL, that fill a batch.
const MAX_KEYS: usize = 4_096;

/// Bytes of requests that fill a batch.
const MAX_BYTES: usize = 4 << 20;

/// Reads of strings that fill the first batch of a pipeline, so that few large values are in memory at a time. Each
/// further batch takes twice as many.
const FIRST_READS: usize = 128;

/// Commands that wait to run.
pub(super) struct Batch<'a> {
    calls: Vec<Call<'a>>,
    keys: usize,
    bytes: usize,
    reads: usize,
    /// Reads that fill the batch.
    max_reads: usize,
}

/// The commands of a batch that have neither an effect nor a reply yet.
pub(super) enum Rest<'a> {
    None,
    /// They were rejected together, and have to run in smaller parts.
    Rejected(Vec<Call<'a>>),
    /// They follow this many that did run.
    Later(Vec<Call<'a>>, usize),
}

impl<'a> Batch<'a> {
    /// An empty batch that expects this many commands.
    pub(super) fn new(commands: usize) -> Batch<'a> {
        let calls = Vec::with_capacity(commands.min(FIRST_READS));
        Batch { calls, keys: 0, bytes: 0, reads: 0, max_reads: FIRST_READS }
    }

    pub(super) fn of(calls: &[Call<'a>]) -> Batch<'a> {
        Batch { calls: calls.to_vec(), ..Batch::new(0) }
    }

    pub(super) fn add(&mut self, call: Call<'a>) {
        let keys = if call.spec.is_divisible() { call.key_names().count() } else { 1 };
        self.keys += keys;
        self.bytes += call.size();
        if call.spec.planner.is_some() && !call.spec.writes() {
            self.reads += keys;
        }
        self.calls.push(call);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn may_write(&self) -> bool {
        self.calls.iter().any(|call| call.spec.may_write())
    }

    pub(super) fn is_full(&self) -> bool {
        self.reads >= self.max_reads || self.keys >= MAX_KEYS || self.bytes >= MAX_BYTES
    }

    /// Runs the commands, which have `begun` just now, and writes their replies.
    pub(super) async fn run(
        &mut self,
        session: &mut Session,
        output: &mut Output,
        begun: Instant,
    ) -> Rest<'a> {
        let max_reads =
            if self.reads >= self.max_reads { MAX_KEYS.min(2 * self.max_reads) } else { self.max_reads };
        let mut calls = std::mem::replace(self, Batch { max_reads, ..Batch::new(0) }).calls;
        if let Some(last) = calls.last() {
            session.client.calls(last.spec, begun);
        }
        let mut terms = evaluate::tail_terms(session, output.protocol);
        // For each command up to the last that has failed, the start of its error.
        let mut starts = Vec::new();
        match evaluate::execute(session, &calls, &mut terms, begun).await {
            Ok(Executed::Planned(planned)) => {
                let mut done = 0;
                planned.write(output, |output, start| {
                    if output.error_code(start).is_some() {
                        starts.resize(done, None);
                        starts.push(Some(start));
                    }
                    done += 1;
                });
            }
            Ok(Executed::Evaluated(replies)) => {
                let done = replies.len();
                count(session, &calls, &replies, begun);
                replies.write(output);
                return if done < calls.len() {
                    Rest::Later(calls.split_off(done), done)
                } else {
                    Rest::None
                };
            }
            // By itself, a command may find room, be small enough, use only keys that are open to the user, or need no
            // key that others keep changing.
            Err(
                Error::OutOfMemory(_) | Error::InvalidArgument(_) | Error::Forbidden | Error::Conflict(_),
            ) if calls.len() > 1 => {
                return Rest::Rejected(calls);
            }
            Err(error) => {
                let failure = match error {
                    Error::OutOfMemory(_) => out_of_memory(session, error.into()),
                    _ => error.into(),
                };
                let first = output.end();
                calls.iter().for_each(|_| output.fail(&failure));
                // All commands end as the first one does.
                starts = vec![Some(first); calls.len()];
            }
        }
        let errors = (0..).map(|at| output.error_code((*starts.get(at)?)?));
        record(session, &calls, errors, begun);
        Rest::None
    }
}

/// The reply to a write that has found no memory. It names the container if that of this node is the cause.
pub(super) fn out_of_memory(session: &Session, failure: Failure) -> Failure {
    let is_container_full = session.shared.gate.kv().is_ok_and(|kv| kv.is_container_full());
    if is_container_full { Failure::CONTAINER_FULL } else { failure }
}

/// Counts the commands that have replies.
pub(super) fn count(session: &mut Session, calls: &[Call<'_>], replies: &Replies, begun: Instant) {
    // A script can write, and then return any error.
    session.pipeline.has_written |= replies.has_written;
    if session.is_undo() {
        session.count_undone(calls, replies);
    }
    record(session, calls, replies.iter().map(error_code), begun);
}

/// Counts the commands for which `errors` has an item: the first word of their error, if any.
fn record<'a>(
    session: &mut Session,
    calls: &[Call<'_>],
    errors: impl Iterator<Item = Option<&'a [u8]>>,
    begun: Instant,
) {
    let mut ended = calls.iter().map(|call| call.spec).zip(errors);
    match calls {
        [_] => session.called(ended.next().as_slice(), begun),
        _ => session.called(&Vec::from_iter(ended), begun),
    }
}
