//! The order in which keys appear in the target, for an import and an undo. A worker that finds a queue must find its jobs.

use std::collections::BTreeSet;

use crate::engine::rdb::{Item, Visit};
use crate::model::Kind;

/// The place of a key in that order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Turn {
    /// Strings and hashes, which hold the jobs.
    #[default]
    Data,
    /// Sets hold the dependencies of jobs, so they precede the schedules and the queues.
    Set,
    SortedSet,
    Stream,
    List,
    /// The key that wakes the workers of BullMQ. They take it once, and then look into the queues beside it.
    Marker,
}

impl Turn {
    pub(crate) fn of(kind: Kind, key: &[u8]) -> Turn {
        match kind {
            Kind::String | Kind::Hash => Turn::Data,
            Kind::Set => Turn::Set,
            Kind::SortedSet if key.ends_with(b":marker") => Turn::Marker,
            Kind::SortedSet => Turn::SortedSet,
            Kind::Stream => Turn::Stream,
            Kind::List => Turn::List,
        }
    }
}

/// Visits the items of a file in that order. It reads the file once for each turn that has keys, and so needs no memory for them.
pub(crate) fn in_turns<E>(
    read: &dyn Fn(&mut Visit<'_>) -> Result<(), E>,
    visit: &mut Visit<'_>,
) -> Result<(), E> {
    let mut turns = BTreeSet::from([Turn::Data]);
    while let Some(current) = turns.pop_first() {
        // A key that fails after some pieces keeps their turn.
        let mut open = Turn::Data;
        read(&mut |item| {
            let turn = match &item {
                Item::Piece(head, piece) | Item::Last(head, piece) => Turn::of(piece.kind, &head.key),
                _ => open,
            };
            open = if matches!(item, Item::Piece(..)) { turn } else { Turn::Data };
            turns.extend((turn > current).then_some(turn));
            if turn == current { visit(item) } else { Ok(()) }
        })?;
    }
    Ok(())
}
