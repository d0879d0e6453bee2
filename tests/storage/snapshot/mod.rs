//! Tests of snapshots through their public interface, most of them on the faulty disk.
//!
//! | module | holds |
//! |---|---|
//! | `accounts` | users, sessions and tokens, and the part of them that another cluster gets |
//! | `crash` | power cuts and errors at every disk operation of taking and retaining, no room |
//! | `damage` | every flipped bit, every truncation, transplanted parts, falling back, received snapshots |
//! | `format` | the golden file (`UPDATE_GOLDEN=1` writes it anew), stores of every shape, names |
//! | `live` | writes, touches, FLUSHALL and more while a snapshot is taken |

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests")]

mod accounts;
mod crash;
mod damage;
mod format;
mod live;
pub(crate) mod support;
