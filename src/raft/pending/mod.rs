//! Transactions on their way to raft: their admission, their packing, and the callers that wait for outcomes.
//!
//! ```text
//! transaction -> budget (bytes on this node) -> packing (parcels, in order) -> Proposal (bytes, callers)
//! ```

pub(crate) mod budget;
mod client;
mod held;
mod lines;
mod packing;
mod proposals;
mod repeat;
mod wakeup;

pub(crate) use budget::{Budget, BudgetShare};
pub(crate) use client::{CLIENT_CHECK_INTERVAL, Liveness, WriteOptions, wait_or_withdraw};
pub(crate) use held::{Evaluated, Held, RoundReceiver, RoundSender};
pub(crate) use lines::{Lines, State as LineState, Way};
pub(crate) use packing::{InFlight, InFlightSlot, Packing, ParcelKind, Ticket};
pub(crate) use proposals::{Batch, Caller, Pending, Proposal, Reply, ReplySender, WriteResult};
pub(crate) use wakeup::{Wakeup, gather};
