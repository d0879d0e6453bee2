//! The tags of forwarded writes, and the request for a fence. From level 5 on.

use crate::model::{Fence, Tag};

/// One tag for each transaction of a message.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TagsMessage {
    #[prost(fixed64, tag = "1")]
    sender: u64,
    /// 0 stands for a write without a tag.
    #[prost(uint64, repeated, tag = "2")]
    sequences: Vec<u64>,
    #[prost(uint64, repeated, tag = "3")]
    terms: Vec<u64>,
}

/// A [`Fence`].
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct FenceMessage {
    #[prost(fixed64, tag = "1")]
    sender: u64,
    #[prost(uint64, tag = "2")]
    sequence: u64,
}

impl TagsMessage {
    /// `None` if no write has a tag. All tags have one sender.
    pub(crate) fn encode(tags: impl Iterator<Item = Option<Tag>> + Clone) -> Option<TagsMessage> {
        let sender = tags.clone().flatten().next()?.sender;
        let (sequences, terms) = tags.map(|tag| tag.map_or((0, 0), |tag| (tag.sequence, tag.term))).unzip();
        Some(TagsMessage { sender, sequences, terms })
    }

    /// The tag of the transaction with this number.
    pub(crate) fn get(&self, transaction: usize) -> Option<Tag> {
        let sequence = *self.sequences.get(transaction).filter(|sequence| **sequence != 0)?;
        Some(Tag { sender: self.sender, sequence, term: *self.terms.get(transaction)? })
    }
}

impl From<Fence> for FenceMessage {
    fn from(Fence { sender, sequence }: Fence) -> FenceMessage {
        FenceMessage { sender, sequence }
    }
}

impl From<FenceMessage> for Fence {
    fn from(FenceMessage { sender, sequence }: FenceMessage) -> Fence {
        Fence { sender, sequence }
    }
}
