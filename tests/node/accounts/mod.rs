//! Accounts on real nodes: they hold on every node, their limits hold on every way to a key, and attacks
//! fail.
//!
//! Attacks that need no account are elsewhere: slow and malformed requests in `tests/node/http/limits.rs`, pages of other sites
//! without a login in `tests/node/http/sites.rs`.

mod acl;
mod attacks;
mod authors;
mod backups;
mod blocking;
mod declared;
mod everywhere;
mod first_admin;
mod grants;
mod guessing;
pub(crate) mod holder;
mod leaks;
mod monitor;
mod origins;
mod pages;
mod patterns;
mod pools;
mod prefix;
mod proxies;
mod proxy_protocol;
mod stats;
mod watch;
