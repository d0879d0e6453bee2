//! Single Redis commands, for front-ends that have no Redis connection.

use super::code::Code;
use super::command_reply::{Token, Tokens};
use super::error::Error;
use super::kv::Kv;
use crate::commands::{self, Call, Failure, Lookup, Protocol, Replies, Request, Requests, Terms};
use crate::model::{Database, Level, Principal};
use crate::raft::{Consistency, Fault};

/// Most bytes of an unknown name in an error.
const SHOWN_BYTES: usize = 64;

impl Kv {
    /// Runs one data command that does not block. `consistency` applies if it only reads.
    ///
    /// # Errors
    /// An error reply becomes the error of its code, or else [`Error::InvalidArgument`] with its text.
    pub(crate) async fn command(
        &self,
        principal: &Principal,
        database: Database,
        words: &[&[u8]],
        consistency: Consistency,
    ) -> Result<Tokens, Error> {
        self.run(principal, database, &Requests::of(words), consistency).await
    }

    /// Removes every key of a database. Returns how many there were.
    pub(crate) async fn clear_database(
        &self,
        principal: &Principal,
        database: Database,
    ) -> Result<u64, Error> {
        if database == Database::DEFAULT {
            return self.clear(principal).await;
        }
        if self.node.is_sharded() {
            return Box::pin(self.clear_shards(principal, database)).await;
        }
        let requests = Requests { ends: vec![1, 2], ..Requests::of(&[b"dbsize", b"flushdb"]) };
        let mut replies = self.run(principal, database, &requests, Consistency::Linearizable).await?;
        match replies.next() {
            Some(Token::Integer(keys)) => Ok(keys as u64),
            _ => Err(Error::unexpected("the reply to a clear")),
        }
    }

    /// Fails if the cluster's feature level does not have the database.
    pub(crate) async fn require_database(&self, database: Database) -> Result<(), Error> {
        if database == Database::DEFAULT {
            return Ok(());
        }
        // Boxed, so that the future of every read stays small.
        Box::pin(self.require_types("a database other than 0")).await
    }

    /// Runs the requests as one transaction, and returns their replies. Fails with the first error reply.
    async fn run(
        &self,
        principal: &Principal,
        database: Database,
        requests: &Requests,
        consistency: Consistency,
    ) -> Result<Tokens, Error> {
        self.admits(principal)?;
        let calls = requests.iter().map(|request| call(request.in_database(database)));
        let calls = calls.collect::<Result<Vec<_>, _>>()?;
        calls
            .iter()
            .filter(|call| call.spec.joins_keys())
            .try_for_each(|call| self.check_slots(call.key_names()))?;
        self.require_database(database).await?;
        let terms = Terms {
            principal: *principal,
            protocol: Protocol::Three,
            is_atomic: calls.len() > 1,
            is_touching: true,
            ..Terms::default()
        };
        let operation = calls.last().map_or("", |call| call.spec.name);
        let replies = self.execute(operation, &calls, terms, consistency).await?;
        check(&replies)?;
        Ok(Tokens(replies.bytes))
    }
}

/// The call of a request, if it needs no connection.
pub(super) fn call(request: Request<'_>) -> Result<Call<'_>, Error> {
    let name = request.word(0);
    if commands::named(name).is_none() {
        let name = String::from_utf8_lossy(name.get(..SHOWN_BYTES).unwrap_or(name));
        return Err(Error::InvalidArgument(format!("unknown command '{name}'")));
    }
    let spec = Lookup::default().find(&request).map_err(|failure| error(failure.text()))?;
    let reason = match (spec.control, spec.may_block(&request)) {
        (None, false) => return Ok(Call { spec, request }),
        (Some(_), _) => "needs a Redis connection",
        (None, true) => "blocks: use its non-blocking form, or a Redis connection",
    };
    Err(Error::InvalidArgument(format!("the '{}' command {reason}", spec.name.replace('|', " "))))
}

/// Fails with the first error reply.
pub(super) fn check(replies: &Replies) -> Result<(), Error> {
    let failure = replies.iter().find_map(|reply| reply.strip_prefix(b"-"));
    failure.map_or(Ok(()), |text| Err(error(&String::from_utf8_lossy(text.trim_ascii_end()))))
}

/// The error that the text of an error reply stands for.
pub(super) fn error(text: &str) -> Error {
    let word = text.split(' ').next().unwrap_or_default();
    let detail = text.strip_prefix("ERR ").unwrap_or(text).to_owned();
    match Code::from_reply(word.as_bytes()) {
        Code::WrongType => Error::WrongType,
        Code::CrossSlot => Error::CrossSlot,
        Code::Unauthenticated => Error::Unauthenticated,
        Code::Forbidden => Error::Forbidden,
        Code::OutOfMemory => Error::OutOfMemory,
        _ if text == Failure::INTERNAL.text() => Error::Internal,
        _ if text.ends_with(&Level::TYPES.requirement("")) => Error::Conflict(detail.into()),
        _ => Error::InvalidArgument(detail),
    }
}

/// The error that a fault of a view stands for.
pub(super) fn fault(fault: Fault) -> Error {
    if matches!(fault, Fault::Misrouted(_)) { Error::Misrouted } else { error(Failure::from(fault).text()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_replies_keep_their_meaning() {
        let failures = [
            (Failure::WRONG_TYPE, Error::WrongType),
            (Failure::NO_LOGIN, Error::Unauthenticated),
            (Failure::NO_ACCESS, Error::Forbidden),
            (Failure::OUT_OF_MEMORY, Error::OutOfMemory),
            (Failure::INTERNAL, Error::Internal),
            (Failure::level("this"), Error::Conflict(Level::TYPES.requirement("this").into())),
            (Failure::SYNTAX, Error::InvalidArgument("syntax error".to_owned())),
        ];
        for (failure, wanted) in failures {
            assert_eq!(error(failure.text()), wanted);
        }
    }
}
