//! The envelope of every message: its sender and its receiver.

/// A random id of 128 bits.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Id {
    #[prost(fixed64, tag = "1")]
    high: u64,
    #[prost(fixed64, tag = "2")]
    low: u64,
}

impl From<u128> for Id {
    fn from(id: u128) -> Id {
        Id { high: (id >> 64) as u64, low: id as u64 }
    }
}

impl From<Id> for u128 {
    fn from(id: Id) -> u128 {
        u128::from(id.high) << 64 | u128::from(id.low)
    }
}

/// A sender or receiver.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct MemberId {
    /// Id of the member in the cluster; 0 before it has one.
    #[prost(uint64, tag = "1")]
    pub(crate) node: u64,
    /// Names its data directory, and stays the same as long as that exists.
    #[prost(message, required, tag = "2")]
    pub(crate) incarnation: Id,
}

/// The sender and the receiver of a message.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Envelope {
    /// The cluster; 0 before there is one.
    #[prost(message, required, tag = "1")]
    pub(crate) cluster: Id,
    #[prost(uint32, tag = "2")]
    pub(crate) group: u32,
    /// The level in force at the sender.
    #[prost(uint32, tag = "3")]
    pub(crate) level: u32,
    #[prost(message, required, tag = "4")]
    pub(crate) from: MemberId,
    #[prost(message, required, tag = "5")]
    pub(crate) to: MemberId,
    /// A random number that names the process. It reveals a copied data directory.
    #[prost(message, required, tag = "6")]
    pub(crate) boot: Id,
}

/// The first message on a framed connection. Tag 3 is retired.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Opening {
    /// The path of the method.
    #[prost(string, tag = "1")]
    pub(crate) method: String,
    #[prost(message, required, tag = "2")]
    pub(crate) envelope: Envelope,
}

/// The response to an [`Opening`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Opened {
    /// The name of the reason for a rejection; empty if there is none.
    #[prost(string, tag = "1")]
    pub(crate) refused: String,
}
