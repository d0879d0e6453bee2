//! [`Parked`]: this node's side of an attempt that the leader keeps until elements arrive.
//!
//! Its outcome comes as that of any write: from the leader, or from this node's log.

use std::sync::Arc;

use crate::engine::commands::{Replies, Turn};
use crate::raft::WriteError;
use crate::raft::peer::message::decode_replies;
use crate::raft::pending::{Lines, RoundReceiver};
use crate::raft::replica::{Settlement, Tagged};

pub(crate) struct Parked {
    turn: Turn,
    /// Set if this node has parked it, as the leader.
    lines: Option<Arc<Lines>>,
    later: Option<RoundReceiver>,
    /// A sole voter has none.
    tagged: Option<Tagged>,
}

/// The outcome of a parked attempt.
pub(crate) enum Unparked {
    Served(Box<Replies>),
    /// It has not run, and never will. The client has to make a new one.
    Called,
    /// It may have run.
    Unknown,
}

impl Parked {
    pub(super) fn new(
        turn: Turn,
        here: Option<(Arc<Lines>, RoundReceiver)>,
        tagged: Option<Tagged>,
    ) -> Parked {
        let (lines, later) = here.unzip();
        Parked { turn, lines, later, tagged }
    }

    /// Whether this node has parked it. Another one runs it only if the store holds its pop.
    pub(crate) fn is_here(&self) -> bool {
        self.lines.is_some()
    }

    /// Waits for the outcome. Cancel safe.
    pub(crate) async fn outcome(&mut self) -> Unparked {
        if let Some(later) = &mut self.later {
            let response = tokio::select! {
                biased;
                response = later => response,
                Some(outcome) = from_log(&mut self.tagged) => return outcome,
            };
            self.later = None;
            match response {
                Ok(Ok(evaluated)) => return Unparked::Served(Box::new(evaluated.replies)),
                Err(_) | Ok(Err(WriteError::UnknownOutcome)) => {
                    self.tagged.iter().for_each(Tagged::note_lost_response)
                }
                Ok(Err(_)) => return Unparked::Called,
            }
        }
        from_log(&mut self.tagged).await.unwrap_or(Unparked::Unknown)
    }

    /// Takes it out of this node's lines. Returns `false` if another node has it, or if it has left them already.
    pub(crate) fn withdraw(&mut self) -> bool {
        let Some(lines) = self.lines.as_ref().filter(|_| self.later.is_some()) else { return false };
        let is_withdrawn = lines.change(|lines| {
            lines.place(&self.turn).is_some_and(|place| place.way.is_some())
                && lines.remove(&self.turn).is_some()
        });
        self.later.take_if(|_| is_withdrawn);
        is_withdrawn
    }
}

impl Drop for Parked {
    fn drop(&mut self) {
        self.withdraw();
    }
}

/// `None` if the log does not tell the outcome.
async fn from_log(tagged: &mut Option<Tagged>) -> Option<Unparked> {
    match tagged.as_mut()?.settlement().await? {
        Settlement::Evaluated(bytes) => {
            let replies = decode_replies(bytes)?;
            Some(if replies.len() == 0 { Unparked::Called } else { Unparked::Served(Box::new(replies)) })
        }
        Settlement::NotApplied => Some(Unparked::Called),
        Settlement::Transacted(_) => None,
    }
}
