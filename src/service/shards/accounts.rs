//! Accounts change in the log of shard 0, and every other shard copies them into its own.

use tokio::time::Instant;

use super::directory::Shards;
use super::wire::reply_of;
use crate::model::codec::{decode_account, encode_account};
use crate::model::{AccountRecord, AccountsCopy, Operation, Shard, ShardId};
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{AccountsReply, AccountsRequest, ShardCall};

/// The maximum number of records in one log entry.
const MAX_COPIED_RECORDS: usize = 256;

impl Shards {
    /// Makes a shard copy the accounts now.
    pub(crate) async fn copy_accounts_to(&self, shard: &Shard, deadline: Instant) -> Result<(), Error> {
        if self.is_own(shard) {
            return self.copy_accounts(deadline).await;
        }
        self.call(&Context::of_node(deadline), shard, ShardCall::CopyAccounts(())).await.map(drop)
    }

    /// Brings the accounts of this shard to a state that shard 0 had after the call.
    pub(crate) async fn copy_accounts(&self, deadline: Instant) -> Result<(), Error> {
        let _alone =
            tokio::time::timeout_at(deadline, self.copying.lock()).await.map_err(|_| Error::Overloaded)?;
        self.copy(None, deadline, || self.compare_accounts(deadline)).await
    }

    async fn compare_accounts(&self, deadline: Instant) -> Result<(Vec<Operation>, ()), Error> {
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let own = self.node.inspect(|store| {
            Some((store.shard()?.copies, store.accounts().part_hashes(), store.accounts().records()))
        });
        let (mut number, hashes, present) = own.flatten().ok_or(Error::NoLeader)?;
        let map = self.map()?;
        let context = Context::of_node(deadline);
        let reply =
            self.call(&context, map.shard(ShardId::FIRST)?, ShardCall::Accounts(AccountsRequest { hashes }));
        let AccountsReply { last_id, parts, records } = reply_of!(reply.await?, Accounts)?;
        let mut wanted =
            records.iter().map(decode_account).collect::<Result<Vec<_>, _>>().map_err(|_| Error::Internal)?;
        // The sweep would remove these again at once.
        let now = self.node.now();
        wanted.retain(|record| !matches!(record, AccountRecord::Credential(held) if held.has_ended(now)));
        let parts: Vec<_> = parts.into_iter().map(|part| part as usize).collect();
        let (mut removed, records) = present.differences(&parts, wanted);
        // All removals share the first entry with the first users, so the shard is never without a user in between.
        let mut records = records.into_iter().peekable();
        let mut changes = Vec::new();
        while !removed.is_empty() || records.peek().is_some() {
            let mut copy = AccountsCopy {
                number,
                last_id,
                removed: std::mem::take(&mut removed),
                ..AccountsCopy::default()
            };
            for record in records.by_ref().take(MAX_COPIED_RECORDS) {
                match record {
                    AccountRecord::User(user) => copy.users.push(user),
                    AccountRecord::Credential(held) => copy.credentials.push(held),
                }
            }
            changes.push(Operation::Accounts(copy));
            number += 1;
        }
        Ok((changes, ()))
    }

    pub(crate) async fn answer_accounts(
        &self,
        request: AccountsRequest,
        deadline: Instant,
    ) -> Result<AccountsReply, Error> {
        // The accounts of a restored shard 0 count only once it is readmitted.
        self.map()?;
        let read = self.node.accounts(Consistency::Linearizable, deadline, |accounts, _| {
            (accounts.totals().last_id, accounts.part_hashes(), accounts.records())
        });
        let (last_id, hashes, all) = read.await?;
        let differs = |part: &usize| request.hashes.get(*part) != hashes.get(*part);
        let parts: Vec<_> = (0..hashes.len()).filter(differs).collect();
        let records =
            parts.iter().flat_map(|part| all.part(*part)).map(|record| encode_account(&record).into());
        Ok(AccountsReply {
            last_id,
            records: records.collect(),
            parts: parts.iter().map(|part| *part as u32).collect(),
        })
    }
}
