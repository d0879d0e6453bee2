//! The documents of Upstash's REST protocol, which carries Redis commands and their RESP2 replies in JSON.
//!
//! Its errors are `{"error": "..."}` with the text of Redis, and no problem documents.

mod commands;
mod messages;
mod paths;
mod replies;

pub(super) use commands::{Command, Commands, Received, UnusedBody};
pub(super) use messages::{Channel, Messages};
pub(super) use paths::{PathCommand, normalize};
pub(super) use replies::{ErrorBody, Replies, Reply, SyncToken, error_response};
