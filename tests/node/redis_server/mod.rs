//! The program under the name `redis-server`.

mod access;
mod data;
mod directives;
pub(crate) mod server;
