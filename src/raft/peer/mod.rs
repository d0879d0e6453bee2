//! The protocol between members, which the sending and the receiving side share: messages, connections, TLS,
//! secret, identity.
//!
//! ```text
//! outbound -- link -- multiplex ~~~~ transport (TCP or TLS) ~~~~ inbound
//!             dialer, challenge: both ends of a new connection prove the secret
//!             revocable: the connection ends when that secret is withdrawn
//!             guard: checks the envelope before a message is read
//! ```
//!
//! The messages are Kvorum's own types, not those of openraft, so that different versions understand each
//! other.

mod backoff;
pub mod challenge;
mod channels;
mod dialer;
mod error;
mod framed;
mod guard;
mod link;
pub(crate) mod message;
mod multiplex;
mod pieces;
mod revocable;
mod secret;
mod tls;
pub(crate) mod transport;
mod unproven;
mod window;

pub(crate) use backoff::{PeerBackoff, Purpose};
pub(crate) use channels::{ENVELOPE_HEADER, KEEP_ALIVE_TIMEOUT};
pub(crate) use error::{CallError, UNKNOWN_REQUEST, refused};
pub(crate) use framed::{FRAMED, Framed, MAX_MESSAGE_BYTES, Messages};
pub(crate) use guard::{Guard, LocalIdentity, Rejection};
pub(crate) use link::{APPEND_PATH, CALL_PATH, CONVERSE_PATH, INSTALL_PATH, Link, SHARD_GROUP};
pub(crate) use pieces::Joiner;
pub(crate) use secret::Secret;
pub(crate) use tls::Tls;
pub(crate) use unproven::{Guarded, PROOF_TIMEOUT, Proof, UnprovenLimit};
pub(crate) use window::{Answers, Window};
