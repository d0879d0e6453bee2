//! Collects commands on keys, so that the service runs them together.
//!
//! If the service rejects a batch as a whole, it runs in smaller parts, until each command or transaction has its own reply.

use tokio::time::Instant;

use super::{evaluate, exec_reply};
use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Output, Replies, Terms, Transactions, error_code};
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
    transactions: Transactions,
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
    Rejected(Box<Batch<'a>>),
    /// They follow this many that did run.
    Later(Box<Batch<'a>>, usize),
}

impl<'a> Batch<'a> {
    /// An empty batch that expects this many commands.
    pub(super) fn new(commands: usize) -> Batch<'a> {
        let calls = Vec::with_capacity(commands.min(FIRST_READS));
        Batch {
            calls,
            transactions: Transactions::default(),
            keys: 0,
            bytes: 0,
            reads: 0,
            max_reads: FIRST_READS,
        }
    }

    pub(super) fn of(calls: &[Call<'a>]) -> Batch<'a> {
        Batch { calls: calls.to_vec(), ..Batch::new(0) }
    }

    /// About `length` of its commands, from the unit at `start` on. It has whole units, and at least one.
    pub(super) fn part(&self, start: usize, length: usize) -> Batch<'a> {
        let (end, transactions) = self.transactions.part(start..self.len().min(start + length.max(1)));
        Batch { transactions, ..Batch::of(self.calls.get(start..end).unwrap_or_default()) }
    }

    pub(super) fn add_transaction(&mut self, calls: Vec<Call<'a>>) {
        self.transactions.push(self.len()..self.len() + calls.len());
        calls.into_iter().for_each(|call| self.add(call));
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

    pub(super) fn len(&self) -> usize {
        self.calls.len()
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
        let batch = std::mem::replace(self, Batch { max_reads, ..Batch::new(0) });
        if let Some(last) = batch.calls.last() {
            let is_exec = batch.transactions.ranges().last().is_some_and(|range| range.end == batch.len());
            session.client.calls(if is_exec { *exec_reply::EXEC } else { last.spec }, begun);
        }
        let mut terms = batch.terms(session, output);
        let result = evaluate::execute(session, &batch.calls, &mut terms, begun).await;
        if result.as_ref().is_err_and(|error| batch.may_pass_in_parts(error)) {
            return Rest::Rejected(Box::new(batch));
        }
        match batch.write(session, result, begun, output) {
            done if done < batch.len() => Rest::Later(Box::new(batch.part(done, batch.len())), done),
            _ => Rest::None,
        }
    }

    fn is_one_unit(&self) -> bool {
        self.len() == 1 || self.transactions.ranges().first() == Some(&(0..self.len()))
    }

    /// A single transaction goes as such, so that it can have a plan, and can reach another shard.
    fn terms(&self, session: &Session, output: &Output) -> Terms {
        if !self.transactions.is_empty() && self.is_one_unit() {
            return Terms { is_atomic: true, ..evaluate::terms(session, output.protocol) };
        }
        Terms { transactions: self.transactions.clone(), ..evaluate::tail_terms(session, output.protocol) }
    }

    /// By itself, a unit may find room, be small enough, use only keys that are open to the user, or need no key that others
    /// keep changing. On a full disk, the service divides only a batch without transactions.
    fn may_pass_in_parts(&self, error: &Error) -> bool {
        match error {
            _ if self.is_one_unit() => false,
            Error::OutOfMemory(_) | Error::InvalidArgument(_) | Error::Forbidden | Error::Conflict(_) => true,
            Error::OutOfDisk => !self.transactions.is_empty(),
            _ => false,
        }
    }

    /// Writes and counts the replies. Returns the number of commands that have one.
    fn write(
        &self,
        session: &mut Session,
        result: Result<Executed, Error>,
        begun: Instant,
        output: &mut Output,
    ) -> usize {
        let Batch { calls, transactions, .. } = self;
        if !transactions.is_empty() {
            let result =
                result.map(Executed::into_replies).inspect(|replies| note_writes(session, calls, replies));
            return exec_reply::write(
                session,
                (calls, transactions),
                result.map_err(Into::into),
                begun,
                output,
            );
        }
        // For each command up to the last that has failed, the start of its error.
        let mut starts = Vec::new();
        match result {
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
                count(session, calls, &replies, begun);
                replies.write(output);
                return done;
            }
            Err(error) => {
                let (failure, first) = (exec_reply::out_of_memory(session, error.into()), output.end());
                calls.iter().for_each(|_| output.fail(&failure));
                // All commands end as the first one does.
                starts = vec![Some(first); calls.len()];
            }
        }
        let errors = (0..).map(|at| output.error_code((*starts.get(at)?)?));
        record(session, calls, errors, begun);
        calls.len()
    }
}

/// Counts the commands that have replies.
pub(super) fn count(session: &mut Session, calls: &[Call<'_>], replies: &Replies, begun: Instant) {
    note_writes(session, calls, replies);
    record(session, calls, replies.iter().map(error_code), begun);
}

fn note_writes(session: &mut Session, calls: &[Call<'_>], replies: &Replies) {
    // A script can write, and then return any error.
    session.pipeline.has_written |= replies.has_written;
    if session.is_undo() {
        session.count_undone(calls, replies);
    }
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
