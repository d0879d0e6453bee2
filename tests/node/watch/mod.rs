//! Watch over HTTP. Grants are in `accounts`, the command in `cli`, and stalled watchers in `memory`.

mod dashboard;
mod events;
mod lifetime;
mod manual;
mod ordered;
mod pages;
mod positions;
mod protected;
mod renewals;
pub(crate) mod support;
