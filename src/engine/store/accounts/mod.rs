//! Users, sessions and tokens: part of the replicated state, beside the keys.
//!
//! ```text
//! rights(principal, now) ── the rights of a principal in this state ──> reads, commands
//! change(..)             ── a command of the log ──> users, credentials and the indexes by name, owner and end
//! records()              ── as they are now, in O(1) ──> snapshot ──> restore ──> equal accounts
//! ```
//!
//! Invariants: ids are never given twice. A principal that is not in the state may do nothing, so a revocation counts
//! from its log entry on, on every node. As long as there is a user, one of them is an admin.

mod change;
mod copy;
mod ledger;
mod rights;
mod table;

pub(crate) use ledger::{AccountTotals, Accounts};
pub(crate) use rights::{Permit, Rights};
pub(crate) use table::Records;
