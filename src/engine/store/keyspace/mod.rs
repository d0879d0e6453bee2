//! The keys of a store in memory: records in cells, found by key, slot, recency or deadline.
//!
//! ```text
//!            key                                   slots: 0 1 2 3 ..
//!             | SipHash-1-3                                 | address
//!   index  [12 addresses + tags] --address--> record in a cell of a page <-- lru links, deadlines (by slot)
//! ```
//!
//! [`Keyspace`] alone changes these structures, and changes them together.

mod cells;
mod classes;
mod databases;
mod deadlines;
mod defragment;
mod entries;
mod fields;
mod heap;
mod index;
mod layout;
mod long;
mod lru;
mod paged;
mod payload;
mod prefetch;
mod ranks;
mod record;
mod slots;
mod tallies;

pub(crate) use cells::Address;
pub(crate) use databases::{Databases, Place};
pub(crate) use entries::{Keyspace, Pool, Totals, cost_of};
pub(crate) use layout::Stamp;
pub(crate) use long::Revision;
pub(crate) use payload::{HashedString, InPlace, Payload, Shared};
pub(crate) use prefetch::WINDOW;
pub(crate) use record::Record;
pub(crate) use tallies::SlotTally;
