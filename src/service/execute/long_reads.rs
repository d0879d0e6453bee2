//! [`LongReads`]: keeps long reads off the thread of the other clients.
//!
//! Handing the other clients to a second thread takes longer than most reads. So each read first runs in place, within small
//! limits for its work and its replies. Commands count their work before they do it, so a long read gives up early. A read
//! has no effect, so it then simply runs again.

use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use crate::engine::commands::{Call, Pace, Replies, Status, Terms, evaluate};
use crate::engine::store::View;
use crate::raft::run_long;
use crate::service::error::Error;

/// The work of one command or transaction in place, and the replies of all.
const BRIEF_BYTES: usize = 512 << 10;

/// A pipeline pauses after this much work, so that other connections get their turn.
const TURN_BYTES: u64 = 4 << 20;

/// Each long read may take the spare memory of the node.
const MAX_LONG_READS: usize = 2;

pub(crate) struct LongReads(Semaphore);

impl LongReads {
    pub(crate) fn new() -> LongReads {
        LongReads(Semaphore::new(MAX_LONG_READS))
    }

    /// Runs reads on a view that has their keys. Fails with [`Error::Overloaded`] if other long reads last until the deadline.
    pub(super) async fn evaluate(
        &self,
        view: &mut View<'_>,
        calls: &[Call<'_>],
        terms: &mut Terms,
        deadline: Instant,
    ) -> Result<Replies, Error> {
        let turn_end = view.spent_bytes() + TURN_BYTES;
        let pace = move |view: &View<'_>| match Instant::now() < deadline {
            true if view.spent_bytes() < turn_end => Pace::Go,
            true => Pace::Yield,
            false => Pace::Stop,
        };
        let granted = terms.reply_bytes;
        (view.brief_bytes, terms.reply_bytes) = (Some(BRIEF_BYTES as u64), granted.min(BRIEF_BYTES));
        let replies = evaluate(view, None, calls, terms, &pace);
        (view.brief_bytes, terms.reply_bytes) = (None, granted);
        if replies.status != Status::Partial || replies.len() > 0 || replies.misrouted.is_some() {
            return Ok(replies);
        }
        let _permit = timeout_at(deadline, self.0.acquire()).await.map_err(|_| Error::Overloaded)?;
        Ok(run_long(|| evaluate(view, None, calls, terms, &pace)))
    }
}
