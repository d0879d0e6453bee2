//! The dashboard: pages for people, on the port of the HTTP API. It translates between a browser and
//! [`service::Kv`](crate::service::Kv), nothing else.
//!
//! ```text
//! http (connections, allowed sites) --all but the API--> pages --+- accounts login, sessions, tokens, users, audit
//!                                                                +- keys     look, write, delete
//!                                                                +- console  Redis commands
//!                                                                +- events   the live view of keys and channels
//!                                                                +- stats    figures and charts
//!                                                                +- analysis memory by prefix, type and TTL
//!                                                                +- cluster  members, settings
//!                                                                +- slow     slow requests
//!                                                                +- live     events for open pages
//!                                                                +- assets   styles, scripts, icon
//! browser: HTML works by itself; `assets/*.js` fetch the same pages and replace parts of the open one
//! ```
//!
//! Invariants: every page works without scripts. A page loads nothing from elsewhere and runs no script but those of
//! `assets`: its Content-Security-Policy says so. Only a `POST` writes. A page shows an error where it happened, in the
//! words of [`service::Error`](crate::service::Error).
//!
//! `http` refuses requests of other sites' pages before they come here, so forms need no secret of their own.
//!
//! It deliberately knows no other front-end. If a page needs more than the service offers, the service gets an
//! operation. Only the console gets a function from `app`, for commands such as INFO.

mod accounts;
mod analysis;
mod assets;
mod changes;
mod cluster;
mod console;
mod context;
mod events;
mod fields;
mod frame;
mod health;
mod keys;
mod life;
mod live;
mod long_keys;
mod notice;
mod pages;
mod slots;
mod slow;
mod stats;
mod visit;
mod words;

pub(crate) use context::Redis;
pub(crate) use pages::Pages;
