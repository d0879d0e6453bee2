//! The program under the name `redis-server`.

mod access;
mod bundle;
mod commands;
mod data;
mod directives;
mod dumps;
mod reload;
pub(crate) mod server;
mod sizes;
mod temporary;
mod users;
