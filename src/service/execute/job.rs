//! [`Job`]: the circumstances of some commands, and the steps before and after their evaluation.

use crate::engine::commands::{self, Call, Lookup, Replies, Request, Terms};
use crate::model::Key;
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;

/// Most bytes of an unknown name in an error.
const SHOWN_BYTES: usize = 64;

/// How some commands run.
#[derive(Clone, Copy)]
pub(crate) struct Job<'a> {
    pub(crate) terms: &'a Terms,
    pub(crate) consistency: Consistency,
    /// Its principal is that of the terms.
    pub(crate) context: &'a Context<'a>,
}

/// The keys that the commands declare, and the watched ones.
pub(super) fn keys(calls: &[Call<'_>], terms: &Terms) -> impl Iterator<Item = Key> {
    calls.iter().flat_map(Call::keys).chain(terms.watched.iter().map(|(key, _)| key.clone()))
}

/// The call of a request, if it needs no connection.
pub(crate) fn call(request: Request<'_>) -> Result<Call<'_>, Error> {
    let name = request.word(0);
    if commands::named(name).is_none() {
        let name = String::from_utf8_lossy(name.get(..SHOWN_BYTES).unwrap_or(name));
        let advice =
            commands::advice(request.word(0), None).map(|text| format!(" ({text})")).unwrap_or_default();
        return Err(Error::InvalidArgument(format!("unknown command '{name}'{advice}")));
    }
    let spec = Lookup::default().find(&request)?;
    let reason = match (spec.control, spec.may_block(&request)) {
        (None, false) => return Ok(Call { spec, request }),
        (Some(_), _) => "needs a Redis connection",
        (None, true) => "blocks: use its non-blocking form, or a Redis connection",
    };
    Err(Error::InvalidArgument(format!("the '{}' command {reason}", spec.name.replace('|', " "))))
}

/// Fails with the first error reply. After a write, no error may say that nothing was applied.
pub(crate) fn check(replies: &Replies) -> Result<(), Error> {
    match replies.failure() {
        None => Ok(()),
        Some(failure) if replies.has_written => {
            Err(Error::Unconfirmed(format!("the command failed, but has written too: {}", failure.text())))
        }
        Some(failure) => Err(failure.into()),
    }
}
