//! [`Outage`]: the causes of `Error::Unavailable` that pass with a failover.
//!
//! The public `Error` cannot gain variants. So each cause has a sentinel: one string, known by its address. An error
//! with the same words is no outage, and the words may change freely.

use std::sync::LazyLock;

/// On the heap, because the compiler may copy or merge a literal.
static SENTINELS: LazyLock<[String; Outage::ALL.len()]> =
    LazyLock::new(|| Outage::ALL.map(|outage| outage.text().to_owned()));

/// Why this node cannot serve a request that another node may serve. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outage {
    /// The node has lost its majority as the leader, or has had no leader for the quorum timeout.
    CutOff,
    NoWrites,
    NoReads,
    ReadTimeout,
}

impl Outage {
    pub(super) const ALL: [Outage; 4] =
        [Outage::CutOff, Outage::NoWrites, Outage::NoReads, Outage::ReadTimeout];

    pub(super) fn sentinel(self) -> &'static str {
        &SENTINELS[self as usize]
    }

    fn text(self) -> &'static str {
        match self {
            Outage::CutOff => "this node cannot reach a majority of the cluster",
            Outage::NoWrites => "the node is not accepting writes",
            Outage::NoReads => "the node is not serving reads",
            Outage::ReadTimeout => "the read timed out",
        }
    }
}
