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

/// A place between two events, the same on every node of a cluster.
///
/// Its token is `<cluster in hex>-<index>-<ordinal>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) cluster: u128,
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

impl Position {
    /// The position before the first event of the entry at `index`.
    pub(crate) fn before(cluster: u128, index: u64) -> Position {
        Position { cluster, index, ordinal: 0 }
    }

    /// The position after the first `count` of the `total` events of this position's entry.
    pub(crate) fn after(self, count: usize, total: usize) -> Position {
        if count < total {
            Position { ordinal: count, ..self }
        } else {
            Position::before(self.cluster, self.index + 1)
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}-{}-{}", self.cluster, self.index, self.ordinal)
    }
}

impl FromStr for Position {
    type Err = InvalidPosition;

    fn from_str(token: &str) -> Result<Position, InvalidPosition> {
        let parse = || {
            let (cluster, rest) = token.split_once('-')?;
            let (index, ordinal) = rest.split_once('-')?;
            let cluster = u128::from_str_radix(cluster, 16).ok()?;
            Some(Position { cluster, index: index.parse().ok()?, ordinal: ordinal.parse().ok()? })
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
        self.positions().any(|own| own.cluster == position.cluster && place(own) >= place(position))
    }

    /// The earlier position of the two in each of these shards.
    pub(crate) fn at_most(&self, end: &Bookmark) -> Bookmark {
        let earlier = |own: Position| match end.positions().find(|end| end.cluster == own.cluster) {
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
        assert_eq!(token.parse(), Ok(Position { cluster: 0xab, index: 17, ordinal: 2 }));
        for wrong in ["", "17", "ab-17-2", &token.replace("17", "+17"), &token[..35], &format!("{token}-1")] {
            assert_eq!(wrong.parse::<Position>(), Err(InvalidPosition), "{wrong}");
        }
    }
}
