//! The causes of events, and positions in the event feed.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use super::outcome::Reason;

/// Why a key changed. The numbers are part of the messages between shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Its value or its deadline was written.
    Put,
    Delete,
    Expire,
    Evict,
    /// All keys were removed. The event has no key.
    Clear,
}

impl Cause {
    pub(crate) const ALL: [Cause; 5] = [Cause::Put, Cause::Delete, Cause::Expire, Cause::Evict, Cause::Clear];

    /// The name that clients see.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Cause::Put => "put",
            Cause::Delete => "delete",
            Cause::Expire => "expire",
            Cause::Evict => "evict",
            Cause::Clear => "clear",
        }
    }
}

impl From<Reason> for Cause {
    fn from(reason: Reason) -> Cause {
        match reason {
            Reason::Deleted => Cause::Delete,
            Reason::Expired => Cause::Expire,
            Reason::Evicted => Cause::Evict,
            Reason::Cleared => Cause::Clear,
        }
    }
}

/// Names a cluster, and one course that its log has taken. A store that goes back in time uses its log indexes again, so an
/// index alone names no event.
///
/// It is the id of the cluster, whose lower half is XORed with a [`Stamp`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct History(u128);

/// Tells the entries of one term and epoch from those of any other. It is 0 below level 11.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stamp(pub(crate) u64);

/// A place between two events, the same on every node of a cluster.
///
/// Its token is `<history in hex>-<index>-<ordinal>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) history: History,
    /// All events of earlier log entries lie before the position.
    pub(crate) index: u64,
    /// So do this many events of the entry at `index`.
    pub(crate) ordinal: usize,
}

/// A position in each shard that owns hash slots.
///
/// Clients get it as an opaque token, which later versions must go on accepting: the tokens of the positions joined by
/// dots, and then `~<layout>` unless that is 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Bookmark {
    pub(crate) first: Position,
    /// The positions in the other shards. The events of an update share them.
    pub(crate) others: Option<Arc<[Position]>>,
    /// The [layout](super::Catalog::layout) in which it holds.
    pub(crate) layout: u64,
}

/// A text is not the token of a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid position: use the position of an event, a progress mark or a scan unchanged")]
pub(crate) struct InvalidPosition;

impl History {
    pub(crate) fn new(cluster: u128, stamp: Stamp) -> History {
        History(cluster ^ u128::from(stamp.0))
    }

    /// `None` if it belongs to another cluster.
    pub(crate) fn stamp_in(self, cluster: u128) -> Option<Stamp> {
        u64::try_from(self.0 ^ cluster).ok().map(Stamp)
    }

    pub(crate) fn is_of(self, cluster: u128) -> bool {
        self.stamp_in(cluster).is_some()
    }
}

impl Position {
    /// The position before the first event of the entry at `index`.
    pub(crate) fn before(history: History, index: u64) -> Position {
        Position { history, index, ordinal: 0 }
    }

    /// Whether both are positions of one cluster.
    pub(crate) fn shares_shard(self, other: Position) -> bool {
        self.history.is_of(other.history.0)
    }

    /// The index after the last entry of which some part lies before the position.
    pub(crate) fn seen_end(self) -> u64 {
        self.index.saturating_add(u64::from(self.ordinal > 0))
    }

    /// The position after the first `count` of the `total` events of this position's entry.
    pub(crate) fn after(self, count: usize, total: usize) -> Position {
        if count < total {
            Position { ordinal: count, ..self }
        } else {
            Position::before(self.history, self.index + 1)
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}-{}-{}", self.history.0, self.index, self.ordinal)
    }
}

impl FromStr for Position {
    type Err = InvalidPosition;

    fn from_str(token: &str) -> Result<Position, InvalidPosition> {
        let parse = || {
            let (history, rest) = token.split_once('-')?;
            let (index, ordinal) = rest.split_once('-')?;
            let history = History(u128::from_str_radix(history, 16).ok()?);
            Some(Position { history, index: index.parse().ok()?, ordinal: ordinal.parse().ok()? })
        };
        parse().filter(|position| position.to_string() == token).ok_or(InvalidPosition)
    }
}

impl Bookmark {
    /// `None` without positions.
    pub(crate) fn new(layout: u64, positions: &[Position]) -> Option<Bookmark> {
        let (first, others) = positions.split_first()?;
        Some(Bookmark { first: *first, others: (!others.is_empty()).then(|| others.into()), layout })
    }

    pub(crate) fn positions(&self) -> impl Iterator<Item = Position> {
        std::iter::once(self.first).chain(self.others.iter().flat_map(|others| others.iter().copied()))
    }

    /// Whether this has a position at or after `position`, in the same shard.
    pub(crate) fn has_reached(&self, position: Position) -> bool {
        let place = |one: Position| (one.index, one.ordinal);
        self.positions().any(|own| own.shares_shard(position) && place(own) >= place(position))
    }

    /// The earlier position of the two in each of these shards.
    pub(crate) fn at_most(&self, end: &Bookmark) -> Bookmark {
        let earlier = |own: Position| match end.positions().find(|end| end.shares_shard(own)) {
            Some(last) if !end.has_reached(own) => last,
            _ => own,
        };
        let others = self.others.as_ref().map(|others| others.iter().copied().map(earlier).collect());
        Bookmark { first: earlier(self.first), others, layout: self.layout }
    }
}

impl From<Position> for Bookmark {
    fn from(first: Position) -> Bookmark {
        Bookmark { first, others: None, layout: 0 }
    }
}

impl fmt::Display for Bookmark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.first.fmt(f)?;
        self.positions().skip(1).try_for_each(|position| write!(f, ".{position}"))?;
        if self.layout > 0 { write!(f, "~{}", self.layout) } else { Ok(()) }
    }
}

impl FromStr for Bookmark {
    type Err = InvalidPosition;

    fn from_str(token: &str) -> Result<Bookmark, InvalidPosition> {
        let (positions, layout) = token.split_once('~').unwrap_or((token, "0"));
        let positions = positions.split('.').map(str::parse).collect::<Result<Vec<_>, _>>()?;
        let bookmark = Bookmark::new(layout.parse().map_err(|_| InvalidPosition)?, &positions);
        bookmark.filter(|bookmark| bookmark.to_string() == token).ok_or(InvalidPosition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the token never changes, and only its exact spelling is accepted.
    #[test]
    fn tokens_have_one_spelling() {
        let token = "000000000000000000000000000000ab-17-2";
        assert_eq!(
            token.parse(),
            Ok(Position { history: History::new(0xab, Stamp(0)), index: 17, ordinal: 2 })
        );
        for wrong in ["", "17", "ab-17-2", &token.replace("17", "+17"), &token[..35], &format!("{token}-1")] {
            assert_eq!(wrong.parse::<Position>(), Err(InvalidPosition), "{wrong}");
        }
    }
}
