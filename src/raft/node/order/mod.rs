//! Pages in the order of keys, from a store that has no order.
//!
//! ```text
//! a scan, or the index of a protected prefix --> names --+--> between two entries: the last events, and the keys
//! the feed, from before the scan -----------------------'
//! ```
//!
//! Invariant: a page has exactly the keys of its range at its position. Such a key either has not changed since the scan
//! began, or has an event. A folder that was emptied during the scan may still appear.

mod changes;
mod index;
mod page;
#[cfg(test)]
mod tests;
