//! Answers the requests of other shards. They are never passed on to a third one.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::time::Instant;

use super::phase::Gate;
use crate::model::codec::{decode_catalog, encode_catalog};
use crate::model::{Denial, Outcome, Principal, Tag};
use crate::platform::boxed::boxed;
use crate::raft::message::{ExecuteReply, decode_replies};
use crate::raft::{Reply, Settlement};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::{Job, check_reply, read_limit};
use crate::service::kv::Kv;
use crate::service::message::{
    ListReply, OrderedReply, ReplyMessage, ShardCall, ShardReply, ShardRequest, ShardResponse, WriteTag,
};
use crate::service::shards::{MALFORMED, consistency_of, encode_error};

/// No request is answered later, whatever its sender asks for. It covers the longest timeout and the longest script.
const MAX_REQUEST_TIME: Duration = Duration::from_secs(3 * 3_600);

impl Gate {
    pub(super) async fn respond(&self, request: Bytes) -> Result<ShardResponse, Error> {
        let kv = self.kv()?;
        let request = ShardRequest::from_bytes(request).unwrap_or_default();
        let (catalog, cluster) = (u128::from(request.catalog), u128::from(request.cluster));
        let is_meant = cluster == 0 || cluster == kv.node.identity().0;
        // A cluster that has no hash slots may be joining the sender's shards.
        let own = kv.node.shard().filter(|own| catalog != 0 && own.catalog.id != catalog);
        let is_foreign = own.is_some_and(|own| !own.owned.is_empty());
        let leader = || kv.node.contact().leader().filter(|_| is_meant && !is_foreign);
        let timeout = MAX_REQUEST_TIME.min(Duration::from_millis(request.left_ms));
        // A write that is in flight when this node ends has an unknown outcome. A question about an earlier write
        // changes nothing, and no other member may be left to respond to it.
        let is_leaving = self.is_draining()
            && !request.tag.is_some_and(|tag| tag.is_repeat)
            && request.call.as_ref().is_some_and(is_for_keys)
            && kv.node.peer_addresses().len() > 1;
        let reply = match request.call {
            // The sender turns to another member.
            _ if is_leaving || leader().is_none() => {
                return Ok(ShardResponse {
                    reply: Some(failure(&Error::NoLeader)),
                    ..ShardResponse::default()
                });
            }
            None => Err(MALFORMED),
            Some(call) => {
                let started = is_for_keys(&call).then(Instant::now);
                let reply = kv.answer(call, request.tag, timeout).await;
                if let Some(started) = started {
                    kv.shards.served.record_micros(started.elapsed());
                }
                reply
            }
        };
        let newer =
            kv.shards.known().filter(|map| map.stored.id == catalog && map.version() > request.version);
        let is_stopping =
            matches!(reply, Err(Error::Unavailable(_) | Error::Outage(_))) && !kv.node.status().ready;
        let (term, applied_index) = kv.node.writes().tag_base().unwrap_or_default();
        Ok(ShardResponse {
            term,
            applied_index,
            catalog: newer.as_ref().map(|map| encode_catalog(&map.stored)),
            is_move_done: newer.is_some_and(|map| map.is_move_done),
            leader: leader().filter(|_| !is_stopping).unwrap_or(0),
            reply: Some(
                reply.unwrap_or_else(|error| failure(if is_stopping { &Error::NoLeader } else { &error })),
            ),
        })
    }
}

impl Kv {
    /// Carries out a request on this shard.
    async fn answer(
        &self,
        call: ShardCall,
        tag: Option<WriteTag>,
        timeout: Duration,
    ) -> Result<ShardReply, Error> {
        let requester = Requester {
            tag: tag.map(Tag::from),
            failover_deadline: self
                .failover
                .failover_deadline(Instant::now())
                .filter(|_| matches!(call, ShardCall::Execute(_))),
            // A call that reads keys names its principal.
            ..Principal::STRANGER.into()
        };
        let context = &Context::new(&requester, timeout);
        match tag {
            Some(tag) if tag.is_repeat => self.answer_repeat(context, call, tag).boxed().await,
            _ if is_for_keys(&call) => self.answer_keys(context, call).boxed().await,
            _ => self.answer_other(context, call).boxed().await,
        }
    }

    async fn answer_keys(&self, context: &Context<'_>, call: ShardCall) -> Result<ShardReply, Error> {
        Ok(match call {
            ShardCall::Write(work) => {
                let (transaction, reads) = work.decode().ok_or(MALFORMED)?;
                let reply = self.executor.write_here(context, Arc::new(transaction), reads).await?;
                ShardReply::Reply(ReplyMessage::encode(reply))
            }
            ShardCall::Read(work) => {
                let (principal, query) = work.decode_read().ok_or(MALFORMED)?;
                let read = self
                    .executor
                    .read_here(&context.acting_as(&principal), &query, consistency_of(work.consistency))
                    .await?;
                if let Some(uses) = work.wants_uses.then(|| self.executor.uses(&read.answer)).flatten() {
                    return Ok(ShardReply::Count(uses));
                }
                // The values are shared with the store so far. The response copies them.
                read_limit::check(0, std::iter::once(read_limit::value_bytes(&read.answer) as u64))?;
                if work.is_use {
                    self.node.reads().note_use(&read.answer);
                }
                let absence = work.is_watch.then(|| self.keys.answer_watch(&query, &read.answer));
                let mut reply = ReplyMessage::encode(Reply {
                    outcomes: Vec::new(),
                    answers: vec![read.answer],
                    failed_check: None,
                    now: read.now,
                });
                reply.absence = absence;
                ShardReply::Reply(reply)
            }
            ShardCall::Execute(request) => {
                let consistency = consistency_of(request.work.consistency);
                let batch = request.decode().ok_or(MALFORMED)?;
                let calls = batch.calls().ok_or(MALFORMED)?;
                let context = &context.acting_as(&batch.terms.principal);
                let job = Job { terms: &batch.terms, consistency, context };
                let replies = self.executor.execute_part(&calls, job).await?;
                ShardReply::Replies(ExecuteReply::encode(replies))
            }
            _ => return Err(MALFORMED),
        })
    }

    /// The outcome of a write whose response was lost. `Flag(false)` lets its sender try again.
    async fn answer_repeat(
        &self,
        context: &Context<'_>,
        call: ShardCall,
        tag: WriteTag,
    ) -> Result<ShardReply, Error> {
        let replies = |replies| ShardReply::Replies(ExecuteReply::encode(replies));
        let mut settlement =
            self.node.writes().settle_foreign(tag.into(), tag.after_index, context.deadline).await;
        if let Some(Settlement::Transacted(reply)) = &mut settlement {
            self.executor.in_wall_time(reply);
        }
        let reply = match (settlement.ok_or(Error::UnknownOutcome)?, call) {
            (Settlement::NotApplied, _) => Some(ShardReply::Flag(false)),
            (Settlement::Evaluated(bytes), _) => decode_replies(bytes).map(replies),
            (Settlement::Transacted(reply), _) if was_rejected(&reply) => Some(ShardReply::Flag(false)),
            (Settlement::Transacted(reply), ShardCall::Write(work)) => {
                let is_whole = work.decode().is_some_and(|(_, reads)| reads.len() == reply.answers.len());
                check_reply(reply, true)
                    .ok()
                    .filter(|_| is_whole)
                    .map(|reply| ShardReply::Reply(ReplyMessage::encode(reply)))
            }
            (Settlement::Transacted(reply), ShardCall::Execute(request)) => {
                let batch = request.decode().ok_or(Error::UnknownOutcome)?;
                let calls = batch.calls().ok_or(Error::UnknownOutcome)?;
                check_reply(reply, true)
                    .ok()
                    .and_then(|reply| self.executor.render(&calls, &batch.terms, reply))
                    .map(replies)
            }
            _ => None,
        };
        reply.ok_or(Error::UnknownOutcome)
    }

    async fn answer_other(&self, context: &Context<'_>, call: ShardCall) -> Result<ShardReply, Error> {
        Ok(match call {
            ShardCall::Status(request) => {
                let mut status = self.shards.status_here(request, context.deadline).await?;
                status.backup_failure = self.backups.report();
                ShardReply::Status(status)
            }
            ShardCall::List(request) => {
                let (principal, scan) = request.decode().ok_or(MALFORMED)?;
                let consistency = consistency_of(request.work.consistency);
                let context = context.acting_as(&principal);
                let page = self.executor.list_here(&context, &scan, consistency);
                ShardReply::List(ListReply::encode(self.executor.covering(request.digest, page).await?))
            }
            ShardCall::ListInOrder(request) => {
                let (digest, consistency) =
                    (request.list.digest, consistency_of(request.list.work.consistency));
                let (principal, scan) = request.decode().ok_or(MALFORMED)?;
                let context = context.acting_as(&principal);
                let page = boxed(self.executor.list_in_order(&context, &scan, consistency));
                ShardReply::Ordered(OrderedReply::encode(self.executor.covering(digest, page).await?))
            }
            ShardCall::Content(work) => ShardReply::Records(self.keys.answer_content(context, &work).await?),
            ShardCall::LastIds(work) => ShardReply::Records(self.keys.answer_last_ids(context, &work).await?),
            ShardCall::Gone(key) => ShardReply::Gone(self.keys.answer_gone(&key.decode().ok_or(MALFORMED)?)),
            ShardCall::Watch(request) => {
                ShardReply::Watch(self.watches.answer_watch(request, context.deadline).await?)
            }
            ShardCall::Follow(request) => {
                ShardReply::Follow(self.subscriptions.answer_follow(request, context.deadline).await?)
            }
            ShardCall::Report(report) => {
                ShardReply::Flag(self.node.peers().report_subscribers(report, context.deadline).await)
            }
            ShardCall::Accounts(request) => {
                ShardReply::Accounts(self.shards.answer_accounts(request, context.deadline).await?)
            }
            ShardCall::CopyAccounts(()) => {
                ShardReply::Flag(self.shards.copy_accounts(context.deadline).await.map(|()| true)?)
            }
            ShardCall::Libraries(request) => {
                ShardReply::Records(self.shards.handle_libraries(request, context.deadline).await?)
            }
            ShardCall::CopyLibraries(()) => {
                ShardReply::Flag(self.shards.copy_libraries(context.deadline).await.map(|()| true)?)
            }
            ShardCall::Eviction(()) => {
                ShardReply::Eviction(self.shards.eviction(None, context.deadline).await?)
            }
            ShardCall::Stats(request) => ShardReply::Stats(self.shard_stats(request, None).await),
            ShardCall::Misplaced(catalog) => {
                let catalog = decode_catalog(&catalog).map_err(|_| MALFORMED)?;
                ShardReply::Count(self.shards.count_misplaced_here(&catalog, context.deadline).await?)
            }
            ShardCall::TakeBackup(()) => ShardReply::Backup(self.backups.lender.lend().await?),
            ShardCall::Backup(request) => ShardReply::Piece(self.backups.lender.answer(request).await?),
            ShardCall::KillScript(()) => ShardReply::Flag(
                self.node.peers().kill_script(context.deadline).await.ok_or(Error::NoLeader)?,
            ),
            ShardCall::Write(_) | ShardCall::Read(_) | ShardCall::Execute(_) => return Err(MALFORMED),
        })
    }
}

/// Whether apply has rejected a whole transaction. Its request may have gone on to a round that changed nothing.
fn was_rejected(reply: &Reply) -> bool {
    let is_rejection =
        |outcome: &Outcome| matches!(outcome, Outcome::OutOfMemory | Outcome::Denied(Denial::Misrouted));
    reply.outcomes.iter().all(is_rejection)
}

fn is_for_keys(call: &ShardCall) -> bool {
    matches!(call, ShardCall::Write(_) | ShardCall::Read(_) | ShardCall::Execute(_))
}

fn failure(error: &Error) -> ShardReply {
    ShardReply::Error(encode_error(error))
}
