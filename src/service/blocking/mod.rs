//! Blocked clients: their places in line, and the fate of their pops.

mod clients;
mod own_pops;
mod patrol;
mod redelivery;
mod waiter;

pub(crate) use clients::BlockedClients;
pub(crate) use own_pops::OpenPop;
pub(crate) use patrol::Patrol;
pub(crate) use waiter::{Waiter, Woken};
