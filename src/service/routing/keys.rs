//! Routes queries and transactions. Each goes to one shard as a whole.

use std::future::Future;
use std::sync::Arc;

use super::retry::{Attempt, Routed};
use super::route::{Route, Router};
use crate::engine::store::KeyScan;
use crate::model::{AccountChange, Answer, Command, Found, Key, Outcome, Phase, Query, ShardId, Transaction};
use crate::platform::boxed::{boxed, join_all};
use crate::raft::{Consistency, Read, Reply};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::execute::{cover_reads, keys_of};
use crate::service::message::{ShardCall, ShardReply, Work};
use crate::service::shards::{consistency_code, reply_of};

/// A request whose keys belong to one shard. The fields are the arguments of [`Router::on_owner`].
struct OnOwner<'k, H, C, D> {
    keys: Vec<&'k Key>,
    here: H,
    call: C,
    decode: D,
}

impl<T, F, H, C, D> Routed for OnOwner<'_, H, C, D>
where
    F: Future<Output = Result<T, Error>>,
    H: Fn() -> F,
    C: Fn() -> ShardCall,
    D: Fn(ShardReply) -> Result<T, Error>,
{
    type Output = T;

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<T>, Error> {
        let shard = route.shard_of(&self.keys)?;
        let shards = &route.router.shards;
        if shards.is_own(shard) {
            return Attempt::of((self.here)().await);
        }
        Attempt::of(shards.call(route.context, shard, (self.call)()).await.and_then(&self.decode))
    }
}

impl Router {
    /// Runs a request on the shard of its keys: `here` on this one, or else as a `call` whose reply needs to `decode`.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if the keys belong to several shards.
    pub(crate) async fn on_owner<'k, T, F: Future<Output = Result<T, Error>>>(
        &self,
        context: &Context<'_>,
        keys: impl FnOnce() -> Vec<&'k Key>,
        here: impl Fn() -> F,
        call: impl Fn() -> ShardCall,
        decode: impl Fn(ShardReply) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if !self.node.is_sharded() {
            return here().await;
        }
        // Boxed, so that the future stays small without shards.
        Box::pin(async {
            let keys = keys();
            self.route(context)?.run(&mut OnOwner { keys, here, call, decode }).await
        })
        .await
    }

    /// Reads on the shard of the keys. This node does not note the use of the keys; another shard does if `is_use`.
    pub(crate) async fn peek(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
        is_use: bool,
    ) -> Result<Read, Error> {
        if let Some(scan) = KeyScan::from_query(query).filter(|_| self.node.is_sharded()) {
            let (page, now) = boxed(self.route(context)?.list(&scan, consistency)).await?;
            return Ok(Read { answer: Answer::Page(page.into()), now });
        }
        let call = || {
            let mut work = Work::encode_read(*context.principal, query);
            (work.consistency, work.is_use) = (consistency_code(consistency), is_use);
            ShardCall::Read(work)
        };
        let here = || self.executor.read_here(context, query, consistency);
        self.on_owner(context, || keys_of([query]), here, call, |reply| only(decode(reply)?)).await
    }

    /// How often the node that serves this node's reads of a key has read it in the last second. `None` if it is missing.
    pub(crate) async fn uses(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
    ) -> Result<Option<u64>, Error> {
        let call = || {
            let mut work = Work::encode_read(*context.principal, query);
            work.consistency = consistency_code(consistency);
            work.wants_uses = true;
            ShardCall::Read(work)
        };
        let here = || async move {
            let read = self.executor.read_here(context, query, consistency).await?;
            Ok(self.executor.uses(&read.answer))
        };
        let count = |reply| match reply {
            ShardReply::Count(uses) => Ok(Some(uses)),
            reply => decode(reply).map(|_| None),
        };
        self.on_owner(context, || keys_of([query]), here, call, count).await
    }

    /// Writes, with reads in between, if the permissions suffice.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if the keys belong to several shards, or if an atomic transaction has several slots.
    pub(crate) async fn write(
        &self,
        context: &Context<'_>,
        mut transaction: Transaction,
        reads: Vec<(usize, Query)>,
    ) -> Result<Reply, Error> {
        boxed(async move {
            if self.node.is_sharded() {
                match transaction.commands.first() {
                    Some(Command::Account(_)) => {
                        return boxed(self.write_account(context, transaction)).await;
                    }
                    Some(Command::Configure(_)) => {
                        return self.executor.write_here(context, Arc::new(transaction), reads).await;
                    }
                    _ => {}
                }
                cover_reads(&mut transaction, &reads, &self.shards.rules());
                self.shards.check_transaction(&transaction)?;
            }
            let transaction = Arc::new(transaction);
            let here = || self.executor.write_here(context, Arc::clone(&transaction), reads.clone());
            let call = || ShardCall::Write(Work::encode(&transaction, &reads));
            self.on_owner(context, || transaction.keys().collect(), here, call, decode).await
        })
        .await
    }

    /// Accounts change in the log of shard 0. A change that takes rights away succeeds only when every shard has it.
    /// Otherwise its outcome is unknown, and the shard copies it once it reaches shard 0 again.
    async fn write_account(&self, context: &Context<'_>, transaction: Transaction) -> Result<Reply, Error> {
        let only_grants = match transaction.commands.first() {
            Some(Command::Account(AccountChange::Issue(_) | AccountChange::Renew { .. })) => true,
            // The first user ends anonymous access.
            Some(Command::Account(AccountChange::AddUser { .. })) => self.node.has_users(),
            _ => false,
        };
        let map = self.shards.map()?;
        let first = map.shard(ShardId::FIRST)?;
        let reply = if self.shards.is_own(first) {
            self.executor.write_here(context, Arc::new(transaction), Vec::new()).await?
        } else {
            decode(
                self.shards.call(context, first, ShardCall::Write(Work::encode(&transaction, &[]))).await?,
            )?
        };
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
            self.shards.copy_accounts_to(shard, context.deadline).await.err().map(|_| shard.id.to_string())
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
