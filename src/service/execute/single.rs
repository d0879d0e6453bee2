//! Single Redis commands, for front-ends that have no Redis connection.

use bytes::Bytes;

use crate::commands::{self, Call, Lookup, Protocol, Replies, Request, Requests, Terms, Token, Tokens};
use crate::model::{Database, Principal};
use crate::raft::Consistency;
use crate::service::caller::{Caller, Origin};
use crate::service::error::Error;
use crate::service::kv::Kv;

/// Most bytes of an unknown name in an error.
const SHOWN_BYTES: usize = 64;

const SET_REDELIVERY: [&[u8]; 3] = [b"config", b"set", b"redeliver-pops"];

impl Kv {
    /// Runs one data command that does not block, and returns its reply in RESP3. `consistency` applies if it only reads.
    ///
    /// # Errors
    /// An error reply becomes the error of its code, or [`Error::Unconfirmed`] if the command has written before.
    pub(crate) async fn command(
        &self,
        principal: &Principal,
        database: Database,
        words: &[&[u8]],
        consistency: Consistency,
    ) -> Result<Bytes, Error> {
        if let [name @ .., value] = words
            && name.len() == SET_REDELIVERY.len()
            && name.iter().zip(SET_REDELIVERY).all(|(word, wanted)| word.eq_ignore_ascii_case(wanted))
        {
            // The released settings of the API cannot grow, so this is its way to that one.
            let is_on = Kv::parse_switch(value).map_err(|why| Error::InvalidArgument(why.to_owned()))?;
            let caller = Caller { principal: *principal, origin: Origin::current() };
            Box::pin(self.set_redelivery(&caller, is_on)).await?;
            return Ok(Bytes::from_static(b"+OK\r\n"));
        }
        self.run(principal, database, &Requests::of(words), consistency).await
    }

    /// As [`Kv::command`], but the reply is in RESP2, and may be an error reply.
    pub(crate) async fn command_reply(
        &self,
        principal: &Principal,
        database: Database,
        requests: &Requests,
        consistency: Consistency,
    ) -> Result<Bytes, Error> {
        Ok(self.replies(principal, database, requests, (consistency, Protocol::Two)).await?.bytes)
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
        let replies = self.run(principal, database, &requests, Consistency::Linearizable).await?;
        match Tokens(&replies).next() {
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
    ) -> Result<Bytes, Error> {
        let replies = self.replies(principal, database, requests, (consistency, Protocol::Three)).await?;
        check(&replies)?;
        Ok(replies.bytes)
    }

    async fn replies(
        &self,
        principal: &Principal,
        database: Database,
        requests: &Requests,
        (consistency, protocol): (Consistency, Protocol),
    ) -> Result<Replies, Error> {
        self.admits(principal)?;
        let calls = requests.iter().map(|request| call(request.in_database(database)));
        let calls = calls.collect::<Result<Vec<_>, _>>()?;
        self.require_database(database).await?;
        let terms = Terms {
            principal: *principal,
            protocol,
            is_atomic: calls.len() > 1,
            is_touching: true,
            ..Terms::default()
        };
        let operation = calls.last().map_or("", |call| call.spec.name);
        Ok(self.execute(operation, &calls, terms, consistency).await?.into_replies())
    }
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
