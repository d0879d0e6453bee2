//! Routes queries and transactions. Each goes to one shard as a whole.

use std::sync::Arc;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::commands::Target;
use crate::model::{
    AccountChange, Answer, Command, Found, Key, Mode, Outcome, Phase, Principal, Query, ShardId, Transaction,
};
use crate::raft::message::{ShardCall, ShardReply, Work};
use crate::raft::{Consistency, KeyScan, Read, Reply};
use crate::service::error::Error;
use crate::service::execute::{cover_reads, keys_of};
use crate::service::kv::Kv;
use crate::service::shards::{consistency_code, reply_of};

impl Kv {
    /// Reads on behalf of `principal`. This node does not note the use of the keys; another shard does if `is_use`.
    pub(crate) async fn peek(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
        is_use: bool,
    ) -> Result<Read, Error> {
        if let Some(scan) = KeyScan::from_query(query).filter(|_| self.node.is_sharded()) {
            let (page, now) =
                Box::pin(self.route(deadline)?.list(principal, &scan, consistency, deadline)).await?;
            return Ok(Read { answer: Answer::Page(page.into()), now });
        }
        let call = || {
            let mut work = Work::encode_read(*principal, query);
            (work.consistency, work.is_use) = (consistency_code(consistency), is_use);
            ShardCall::Read(work)
        };
        let here = || self.read_here(principal, query, consistency, deadline);
        self.on_owner(|| keys_of([query]), deadline, here, call, |reply| only(decode(reply)?)).await
    }

    /// Writes, with reads in between, if the permissions suffice.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if the keys belong to several shards, or if an atomic transaction has several slots.
    pub(crate) async fn write(
        &self,
        mut transaction: Transaction,
        reads: Vec<(usize, Query)>,
        deadline: Instant,
    ) -> Result<Reply, Error> {
        if self.node.is_sharded() {
            match transaction.commands.first() {
                Some(Command::Account(_)) => {
                    return Box::pin(self.write_account(transaction, deadline)).await;
                }
                Some(Command::Configure(_)) => {
                    return Box::pin(self.write_here(Arc::new(transaction), reads, deadline)).await;
                }
                _ if transaction.commands.contains(&Command::Clear) => return Err(Error::CrossSlot),
                _ => {}
            }
            let rules = self.rules();
            cover_reads(&mut transaction, &reads, &rules);
            transaction.validate().map_err(|error| Error::InvalidArgument(error.to_string()))?;
            let target = Target::of_keys(&rules, transaction.keys().map(Key::placed));
            if transaction.mode != Mode::Each && target == Target::CrossSlot && self.is_split() {
                return Err(Error::CrossSlot);
            }
        }
        let transaction = Arc::new(transaction);
        let here = || self.write_here(Arc::clone(&transaction), reads.clone(), deadline);
        let call = || ShardCall::Write(Work::encode(&transaction, &reads));
        self.on_owner(|| transaction.keys().collect(), deadline, here, call, decode).await
    }

    /// Accounts change in the log of shard 0. A change that takes rights away succeeds only when every shard has it.
    /// Otherwise its outcome is unknown, and the shard copies it once it reaches shard 0 again.
    async fn write_account(&self, transaction: Transaction, deadline: Instant) -> Result<Reply, Error> {
        let only_grants = match transaction.commands.first() {
            Some(Command::Account(AccountChange::Issue(_) | AccountChange::Renew { .. })) => true,
            // The first user ends anonymous access.
            Some(Command::Account(AccountChange::AddUser { .. })) => self.node.has_users(),
            _ => false,
        };
        let map = self.shards.map()?;
        let call = ShardCall::Write(Work::encode(&transaction, &[]));
        let reply = decode(self.call_shard(map.shard(ShardId::FIRST)?, call, deadline).await?)?;
        if !matches!(reply.outcomes.first(), Some(Outcome::Accounted(_))) {
            return Ok(reply);
        }
        // The response may have brought more shards. One that is joining copies the accounts before it gets keys.
        let map = self.shards.map()?;
        let others = map
            .catalog
            .shards
            .iter()
            .filter(|shard| shard.id != ShardId::FIRST && shard.phase != Phase::Joining);
        let copies = others.map(|shard| async {
            self.shards.copy_accounts_to(shard, deadline).await.err().map(|_| shard.id.to_string())
        });
        let missing: Vec<_> = join_all(copies).await.into_iter().flatten().collect();
        if missing.is_empty() || only_grants {
            return Ok(reply);
        }
        Err(Error::Unconfirmed(format!(
            "the change is stored, but shard {} has not confirmed it: it takes effect there once the shard is reachable",
            missing.join(", ")
        )))
    }
}

fn decode(reply: ShardReply) -> Result<Reply, Error> {
    let mut reply = reply_of!(reply, Reply)?.decode().ok_or(Error::UnknownOutcome)?;
    reply.answers.iter_mut().for_each(disown);
    Ok(reply)
}

fn only(mut reply: Reply) -> Result<Read, Error> {
    let answer = reply.answers.pop().ok_or_else(|| Error::unexpected("the answer of another shard"))?;
    Ok(Read { answer, now: reply.now })
}

/// The slots of another store mean nothing here.
fn disown(answer: &mut Answer) {
    match answer {
        Answer::Value(Some(found)) | Answer::Collection(found) => found.slot = Found::ELSEWHERE,
        Answer::Many(answers) => answers.iter_mut().for_each(disown),
        _ => {}
    }
}
