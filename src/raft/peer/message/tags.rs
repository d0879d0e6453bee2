//! The tags of forwarded writes, and the request for a fence.

use bytes::Bytes;
use prost::Message;

use super::query::QueryMessage;
use crate::model::{Fence, Query, Tag};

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
    /// Empty if all tags are those of `sender`. A member also relays the tags of other shards.
    #[prost(fixed64, repeated, tag = "4")]
    senders: Vec<u64>,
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
    /// `None` if no write has a tag.
    pub(crate) fn encode(tags: impl Iterator<Item = Option<Tag>> + Clone) -> Option<TagsMessage> {
        let sender = tags.clone().flatten().next()?.sender;
        let has_others = tags.clone().flatten().any(|tag| tag.sender != sender);
        let senders =
            tags.clone().filter(|_| has_others).map(|tag| tag.map_or(0, |tag| tag.sender)).collect();
        let (sequences, terms) = tags.map(|tag| tag.map_or((0, 0), |tag| (tag.sequence, tag.term))).unzip();
        Some(TagsMessage { sender, sequences, terms, senders })
    }

    /// The tag of the transaction with this number.
    pub(crate) fn get(&self, transaction: usize) -> Option<Tag> {
        let sequence = *self.sequences.get(transaction).filter(|sequence| **sequence != 0)?;
        let sender = self.senders.get(transaction).copied().unwrap_or(self.sender);
        Some(Tag { sender, sequence, term: *self.terms.get(transaction)? })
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

/// The reads within the transaction of another shard, as its log entry carries them.
#[derive(Clone, PartialEq, Message)]
struct ReadsMessage {
    #[prost(uint32, tag = "1")]
    position: u32,
    /// For each query, the number of commands before it.
    #[prost(uint32, repeated, tag = "2")]
    before: Vec<u32>,
    #[prost(message, repeated, tag = "3")]
    queries: Vec<QueryMessage>,
}

pub(crate) fn encode_reads(position: usize, reads: &[(usize, Query)]) -> Bytes {
    let (before, queries) =
        reads.iter().map(|(before, query)| (*before as u32, QueryMessage::from(query))).unzip();
    ReadsMessage { position: position as u32, before, queries }.encode_to_vec().into()
}

pub(crate) fn decode_reads(bytes: &Bytes) -> Option<(usize, Vec<(usize, Query)>)> {
    let ReadsMessage { position, before, queries } = ReadsMessage::decode(bytes.as_ref()).ok()?;
    let reads =
        before.into_iter().zip(queries).map(|(before, query)| Some((before as usize, query.query()?)));
    Some((position as usize, reads.collect::<Option<_>>()?))
}
