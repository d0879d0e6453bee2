//! The two kinds of work that a follower sends to the leader: transactions, and batches of commands.

use std::sync::Arc;

use crate::engine::commands::{Batch, Replies};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{Level, LogEntry, Query, Timestamp, Transaction, codec};
use crate::raft::peer::message::{BatchMessage, Forward, Forwarded, Parts, QueryMessage, ReadAt, ReplyParts};
use crate::raft::{Reply, WriteError};

/// Work for the leader.
pub(crate) trait Forwardable: Sized + Send + 'static {
    type Reply: Send + 'static;
    /// The frames of its result so far.
    type Parts: Default + Send;

    /// Its commands and its bytes. `None` if it is too large.
    fn measure(&self) -> Option<(usize, usize)>;

    /// The message for several, without their deadlines and traces.
    fn message(all: Vec<Self>, level: Level) -> Forward;

    /// Takes the next frame, and returns the result after the last one.
    fn receive(parts: &mut Self::Parts, frame: Forwarded) -> Option<Result<Self::Reply, WriteError>>;
}

/// A transaction with the queries within it.
pub(crate) struct Write {
    pub(crate) transaction: Arc<Transaction>,
    pub(crate) reads: Vec<(usize, Query)>,
}

impl Forwardable for Write {
    type Reply = Reply;
    type Parts = Parts;

    fn measure(&self) -> Option<(usize, usize)> {
        self.transaction.validate().ok().map(|()| (self.transaction.commands.len(), self.transaction.size()))
    }

    fn message(all: Vec<Write>, level: Level) -> Forward {
        let (mut transactions, mut reads) = (Vec::with_capacity(all.len()), Vec::new());
        for (n, write) in all.into_iter().enumerate() {
            reads.extend(write.reads.iter().map(|(before, query)| ReadAt {
                transaction: n as u32,
                before: *before as u32,
                query: QueryMessage::from(query),
            }));
            transactions.push(write.transaction);
        }
        let entry = codec::encode(&LogEntry { level, at: Timestamp(0), touches: Vec::new(), transactions });
        Forward { entry, reads, ..Forward::default() }
    }

    fn receive(parts: &mut Parts, frame: Forwarded) -> Option<Result<Reply, WriteError>> {
        parts.take(frame)
    }
}

impl Forwardable for Arc<Batch> {
    type Reply = Replies;
    type Parts = ReplyParts;

    fn measure(&self) -> Option<(usize, usize)> {
        Some((self.len(), self.size())).filter(|(_, bytes)| *bytes <= MAX_ROUND_BYTES)
    }

    fn message(all: Vec<Arc<Batch>>, level: Level) -> Forward {
        let (transactions, batches) = all.iter().map(|batch| BatchMessage::encode(batch)).unzip();
        let entry = codec::encode(&LogEntry::<Transaction> {
            level,
            at: Timestamp(0),
            touches: Vec::new(),
            transactions,
        });
        Forward { entry, batches, ..Forward::default() }
    }

    fn receive(parts: &mut ReplyParts, frame: Forwarded) -> Option<Result<Replies, WriteError>> {
        parts.take(frame)
    }
}
