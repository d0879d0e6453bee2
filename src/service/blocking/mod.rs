//! Blocked clients: their places in line, and the fate of their pops.

mod redelivery;
mod waiter;

pub(crate) use waiter::Waiter;
