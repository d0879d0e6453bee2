//! Routes queries and transactions. Each goes to one shard as a whole.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;

use super::route::is_one_slot;
use crate::model::{
    Answer, Check, Command, Condition, Found, HashSlot, Key, Mode, Principal, Query, Shard, Transaction,
};
use crate::raft::message::{ShardCall, ShardReply, Work};
use crate::raft::{Consistency, KeyScan, Read, Reply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::{consistency_code, reply_of};

impl Kv {
    /// Reads on the shard of the keys. With `is_use`, another shard notes their use.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if they belong to several shards.
    pub(in crate::service) async fn read_routed(
        &self,
        (principal, query): (&Principal, &Query),
        consistency: Consistency,
        deadline: Instant,
        is_use: bool,
    ) -> Result<Read, Error> {
        if let Some(scan) = KeyScan::from_query(query) {
            let (page, now) = self.list_routed(principal, &scan, consistency, deadline).await?;
            return Ok(Read { answer: Answer::Page(page.into()), now });
        }
        let (mut route, keys) = (self.route(deadline)?, keys_of([query]));
        loop {
            let shard = route.shard_of(keys.iter().map(|key| key.as_bytes()))?;
            let read = if self.shards.is_own(shard) {
                self.read_here(principal, query, consistency, deadline).await
            } else {
                let mut work = Work::encode_read(*principal, query);
                (work.consistency, work.is_use) = (consistency_code(consistency), is_use);
                self.shards.call(shard, ShardCall::Read(work), deadline).await.and_then(decode).and_then(only)
            };
            match read {
                Err(Error::Misrouted) => route.retry().await?,
                other => return other,
            }
        }
    }

    /// Writes on the shard of the keys.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if they belong to several shards, or if an atomic transaction has several hash slots.
    pub(in crate::service) async fn write_routed(
        &self,
        mut transaction: Transaction,
        reads: Vec<(usize, Query)>,
        deadline: Instant,
    ) -> Result<Reply, Error> {
        match transaction.commands.first() {
            Some(Command::Account(_)) => return self.write_account(transaction, deadline).await,
            Some(Command::Configure(_)) => {
                return self.write_here(Arc::new(transaction), reads, deadline).await;
            }
            _ if transaction.commands.contains(&Command::Clear) => return Err(Error::CrossSlot),
            _ => {}
        }
        let mut route = self.route(deadline)?;
        cover_reads(&mut transaction, &reads);
        let transaction = Arc::new(transaction);
        let keys = || transaction.keys().map(Key::as_bytes);
        if transaction.mode != Mode::Each && route.map.is_split() && !is_one_slot(keys()) {
            return Err(Error::CrossSlot);
        }
        loop {
            match self.write_at(route.shard_of(keys())?, &transaction, &reads, deadline).await {
                Err(Error::Misrouted) => route.retry().await?,
                other => return other,
            }
        }
    }

    /// Writes on this very shard.
    pub(in crate::service) async fn write_at(
        &self,
        shard: &Shard,
        transaction: &Arc<Transaction>,
        reads: &[(usize, Query)],
        deadline: Instant,
    ) -> Result<Reply, Error> {
        if self.shards.is_own(shard) {
            return self.write_here(Arc::clone(transaction), reads.to_vec(), deadline).await;
        }
        transaction.validate().map_err(|error| Error::InvalidArgument(error.to_string()))?;
        decode(self.shards.call(shard, ShardCall::Write(Work::encode(transaction, reads)), deadline).await?)
    }
}

/// The keys that queries name.
pub(super) fn keys_of<'a>(queries: impl IntoIterator<Item = &'a Query>) -> Vec<&'a Key> {
    let mut keys = Vec::new();
    for query in queries {
        query.all_keys(&mut |key| {
            keys.push(key);
            true
        });
    }
    keys
}

/// The log has no reads. So a transaction gets a check that always holds for each hash slot that it only reads, and a
/// shard that does not serve that one rejects the commands too.
pub(super) fn cover_reads(transaction: &mut Transaction, reads: &[(usize, Query)]) {
    let keys = keys_of(reads.iter().map(|(_, query)| query));
    let mut slots: BTreeMap<_, _> = keys.into_iter().map(|key| (HashSlot::of(key.as_bytes()), key)).collect();
    if !slots.is_empty() {
        transaction.keys().for_each(|key| _ = slots.remove(&HashSlot::of(key.as_bytes())));
        let check = |key: &Key| Check { key: key.clone(), condition: Condition::Always };
        transaction.checks.extend(slots.into_values().map(check));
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
