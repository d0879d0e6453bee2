//! Sends a request to another shard, and through a change of that shard's leader.
//!
//! ```text
//! tag -> the preferred member --+-- response -----------------------------------> reply
//!  ^                            '-- lost, or passed over: any member settles it -+-> reply
//!  '----------------------------------------------------- certainly not applied -'
//! ```
//!
//! Invariant: a write is sent again only if it will never be applied, and only while its client waits.
//!
//! A shard below the floor, or with one member, gets no tags. A lost response then leaves the outcome unknown.

use std::future::pending;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::directory::Shards;
use super::peers::DOWN_AFTER;
use super::wire::{consistency_code, decode_error, encode_error, reply_of};
use crate::engine::commands::{Batch, Replies};
use crate::model::code::Code;
use crate::model::codec::decode_catalog;
use crate::model::{Address, FOREIGN_SENDER, Shard};
use crate::platform::boxed::{boxed, join_all};
use crate::raft::{CallError, Consistency, Link, Rejection};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{
    ExecuteRequest, ShardCall, ShardReply, ShardRequest, ShardResponse, StatusReply, StatusRequest, WriteTag,
};

/// The pause after all members of a shard have failed.
const RETRY_DELAY: Duration = Duration::from_millis(25);

/// How long one member may take to answer a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// While a member is silent, all members are asked for their leader this often.
const SURVEY_INTERVAL: Duration = Duration::from_millis(200);

/// The most of a request's time that is reserved for the way of the response.
const MAX_RESPONSE_RESERVE: Duration = Duration::from_millis(500);

/// Why a member has given no reply.
enum Miss {
    /// It has not run the request.
    Unsent,
    Lost,
    /// The request may have run, and another member serves now.
    PassedOver,
}

impl Shards {
    /// Sends a request to another shard.
    ///
    /// # Errors
    /// [`Error::ShardDown`] if no member serves it, and the errors of the shard.
    pub(crate) async fn call(
        &self,
        context: &Context<'_>,
        shard: &Shard,
        call: ShardCall,
    ) -> Result<ShardReply, Error> {
        boxed(async move {
            let deadline = context.deadline;
            let started = Instant::now();
            let is_write = is_write(&call);
            let mut request = self.request(shard.cluster, call);
            let mut give_up = started + DOWN_AFTER;
            let mut rejected_term = None;
            self.sent.fetch_add(1, Ordering::Relaxed);
            for attempt in 1.. {
                let is_same_term = rejected_term
                    .take()
                    .is_some_and(|term| self.peers.tag_base(shard).is_some_and(|(now, _)| now == term));
                let repeat = context.write_options().repeat(is_same_term, attempt == 2, started);
                let limit = if repeat.is_failover { give_up.min(deadline) } else { deadline };
                if self.peers.is_down(shard) || (attempt > 1 && Instant::now() >= limit) {
                    break;
                }
                // A removed shard is not expected back, so each member is asked only once.
                if attempt > shard.members.len() && !self.is_listed(shard) {
                    break;
                }
                if is_write && attempt > 1 && repeat.checks_client && context.has_client_left().await {
                    return Err(Error::NoLeader);
                }
                request.tag = is_write.then(|| self.tag(shard)).flatten();
                let result = self.attempt(shard, &mut request, deadline).await;
                let is_unknown = match &result {
                    Ok(reply) => is_error(reply, Code::UnknownOutcome),
                    Err(miss) => !matches!(miss, Miss::Unsent),
                };
                match result {
                    _ if is_unknown && request.tag.is_some() => {
                        match boxed(self.settle(shard, &mut request, started, deadline)).await? {
                            Some(reply) => return Ok(reply),
                            None => give_up = Instant::now() + DOWN_AFTER,
                        }
                    }
                    // The term of the tag is over, or its round did not apply.
                    Ok(reply) if request.tag.is_some() && is_error(&reply, Code::NoLeader) => {
                        rejected_term = request.tag.map(|tag| tag.term);
                        pause(shard, attempt).await
                    }
                    Ok(reply) => return decode(reply),
                    Err(_) if is_unknown && is_write => return Err(Error::UnknownOutcome),
                    Err(Miss::PassedOver) => give_up = Instant::now() + DOWN_AFTER,
                    Err(_) => pause(shard, attempt).await,
                }
            }
            Err(Error::ShardDown(shard.id.0))
        })
        .await
    }

    /// Runs commands on another shard.
    pub(crate) async fn execute(
        &self,
        context: &Context<'_>,
        shard: &Shard,
        batch: &Batch,
        may_write: bool,
        consistency: Consistency,
    ) -> Result<Replies, Error> {
        let mut request = ExecuteRequest::encode(batch, may_write);
        request.work.consistency = consistency_code(consistency);
        let reply = self.call(context, shard, ShardCall::Execute(Box::new(request))).await?;
        reply_of!(reply, Replies)?.decode().ok_or(Error::UnknownOutcome)
    }

    /// Asks the members of another shard for its status until one answers, even if it counts as down.
    pub(crate) async fn probe(&self, shard: &Shard) {
        let mut request = self.request(shard.cluster, ShardCall::Status(StatusRequest::default()));
        for _ in 0..shard.members.len() {
            if let Ok(ShardReply::Status(status)) =
                self.attempt(shard, &mut request, Instant::now() + PROBE_TIMEOUT).await
            {
                return self.peers.set_status(shard, status);
            }
        }
    }

    /// The status of the node at `address`, whichever cluster it belongs to.
    pub(crate) async fn introduce(
        &self,
        address: &str,
        asked: StatusRequest,
        deadline: Instant,
    ) -> Result<Result<StatusReply, Error>, CallError> {
        let mut request = ShardRequest { call: Some(ShardCall::Status(asked)), ..ShardRequest::default() };
        let response =
            exchange(&self.node.peers().shard_link(address)?, &mut request, false, deadline).await?;
        Ok(response.reply.ok_or(Error::Internal).and_then(decode).and_then(|reply| reply_of!(reply, Status)))
    }

    /// The status of the leader of this shard. `None` if this node leads, or no leader responds.
    pub(crate) async fn leader_status(&self, deadline: Instant) -> Option<StatusReply> {
        let (cluster, own) = self.node.identity();
        let leader = self.node.contact().leader().filter(|leader| *leader != own)?;
        let (_, address) = self.node.peer_addresses().into_iter().find(|(node, _)| *node == leader)?;
        let link = self.peers.link(&self.node, &address).ok()?;
        let mut request = self.request(cluster, ShardCall::Status(StatusRequest::default()));
        let reply = exchange(&link, &mut request, false, deadline).await.ok()?.reply?;
        reply_of!(decode(reply).ok()?, Status).ok()
    }

    fn request(&self, cluster: u128, call: ShardCall) -> ShardRequest {
        let (catalog, version) =
            self.map.read().as_ref().map_or((0, 0), |map| (map.stored.id, map.version()));
        ShardRequest {
            catalog: catalog.into(),
            cluster: cluster.into(),
            version,
            left_ms: 0,
            tag: None,
            call: Some(call),
        }
    }

    fn tag(&self, shard: &Shard) -> Option<WriteTag> {
        let (term, after_index) = self.peers.tag_base(shard)?;
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed) + 1;
        Some(WriteTag {
            sender: self.node.boot_id() | FOREIGN_SENDER,
            sequence,
            term,
            after_index,
            is_repeat: false,
        })
    }

    /// Asks the members for the outcome of a tagged write. `None` if it will never be applied.
    async fn settle(
        &self,
        shard: &Shard,
        request: &mut ShardRequest,
        started: Instant,
        mut deadline: Instant,
    ) -> Result<Option<ShardReply>, Error> {
        if matches!(request.call, Some(ShardCall::Execute(_)))
            && let Some(until) = started.checked_add(self.quorum_timeout)
        {
            // A Redis client would send the command again by itself.
            deadline = deadline.min(until.max(Instant::now() + SURVEY_INTERVAL));
        }
        request.tag = request.tag.map(|tag| WriteTag { is_repeat: true, ..tag });
        for attempt in (1..).take_while(|_| Instant::now() < deadline) {
            match self.attempt(shard, request, deadline).await {
                Ok(ShardReply::Flag(false)) => return Ok(None),
                Ok(ShardReply::Error(_)) => break,
                Ok(reply) => return Ok(Some(reply)),
                Err(_) => pause(shard, attempt).await,
            }
        }
        Err(Error::UnknownOutcome)
    }

    /// Asks the preferred member. It does not wait for one that is passed over, unless only its response can tell the
    /// outcome of a write.
    async fn attempt(
        &self,
        shard: &Shard,
        request: &mut ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply, Miss> {
        let place = self.peers.preferred(shard);
        let member = shard.members.get(place).ok_or(Miss::Unsent)?;
        let may_leave = shard.members.len() > 1
            && (request.tag.is_some() || !request.call.as_ref().is_some_and(is_write));
        let is_poll = matches!(request.call, Some(ShardCall::Follow(_) | ShardCall::Watch(_)));
        let result = tokio::select! {
            biased;
            result = self.ask(shard, member, request, deadline) => result,
            () = self.passed_over(shard, member.node, is_poll), if may_leave => return Err(Miss::PassedOver),
        };
        result.map_err(|error| {
            self.peers.failed(shard, place, &error.to_string());
            if matches!(error, CallError::Lost(_)) { Miss::Lost } else { Miss::Unsent }
        })
    }

    /// Asks one member. One that cannot serve the request counts as not asked.
    async fn ask(
        &self,
        shard: &Shard,
        member: &Address,
        request: &mut ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply, CallError> {
        boxed(async move {
            let link = self.peers.link(&self.node, &member.peer)?;
            let mut response =
                match exchange(&link, request, self.peers.tag_base(shard).is_some(), deadline).await {
                    // The member is well, but takes no request of this length now.
                    Err(CallError::Refused(Rejection::Memory)) => {
                        return Ok(ShardReply::Error(encode_error(&Error::OutOfMemory(None))));
                    }
                    Err(CallError::Refused(Rejection::Slow)) => {
                        return Ok(ShardReply::Error(encode_error(&Error::Overloaded)));
                    }
                    response => response?,
                };
            if let Some(Ok(catalog)) = response.catalog.as_ref().map(decode_catalog) {
                self.learn(&catalog, response.is_move_done, false);
            }
            match response.reply.take().ok_or_else(|| CallError::Lost("unknown reply".into()))? {
                ShardReply::Error(error) if response.leader == 0 && error.code == Code::NoLeader.name() => {
                    Err(CallError::Unsent(error.text))
                }
                reply => {
                    self.peers.succeeded(shard, &response);
                    Ok(reply)
                }
            }
        })
        .await
    }

    /// Returns once the shard has a new leader, or serves without the member `node`. A poll is silent by design, so it
    /// leaves the surveys to other requests.
    async fn passed_over(&self, shard: &Shard, node: u64, is_poll: bool) {
        let mut changes = self.peers.changes(shard);
        let surveys = async {
            if is_poll {
                return pending().await;
            }
            loop {
                sleep(SURVEY_INTERVAL).await;
                if self.peers.claim_survey(shard, SURVEY_INTERVAL) {
                    boxed(self.survey(shard, node)).await;
                }
            }
        };
        tokio::select! {
            Ok(()) = changes.changed() => {}
            () = surveys => {}
        }
    }

    async fn survey(&self, shard: &Shard, silent: u64) {
        let leaders = shard.members.iter().map(|member| async move {
            let mut request = self.request(shard.cluster, ShardCall::Status(StatusRequest::default()));
            let reply = self.ask(shard, member, &mut request, Instant::now() + SURVEY_INTERVAL).await;
            Some((member.node, reply_of!(decode(reply.ok()?).ok()?, Status).ok()?.leader))
        });
        let leaders: Vec<_> = join_all(leaders).await.into_iter().flatten().collect();
        if let Some((other, _)) = leaders.first()
            && leaders.iter().all(|(node, leader)| *node != silent && *leader != silent)
        {
            self.peers.pass_over(shard, *other);
        }
    }
}

/// Pauses after each turn through the members.
async fn pause(shard: &Shard, attempt: usize) {
    if attempt.is_multiple_of(shard.members.len().max(1)) {
        sleep(RETRY_DELAY).await;
    }
}

fn decode(reply: ShardReply) -> Result<ShardReply, Error> {
    if let ShardReply::Error(error) = reply { Err(decode_error(error)) } else { Ok(reply) }
}

fn is_error(reply: &ShardReply, code: Code) -> bool {
    matches!(reply, ShardReply::Error(error) if error.code == code.name())
}

async fn exchange(
    link: &Link,
    request: &mut ShardRequest,
    can_settle: bool,
    deadline: Instant,
) -> Result<ShardResponse, CallError> {
    let left = deadline.saturating_duration_since(Instant::now());
    request.left_ms = (left - (left / 8).min(MAX_RESPONSE_RESERVE)).as_millis() as u64;
    let response = timeout_at(deadline, link.ask_shard(request.to_bytes(), can_settle, left)).await;
    let response = response.map_err(|_| CallError::Lost("timed out".into()))??;
    ShardResponse::from_bytes(response).map_err(|error| CallError::Lost(error.to_string()))
}

/// Whether a request must not be sent twice.
fn is_write(call: &ShardCall) -> bool {
    match call {
        ShardCall::Execute(request) => request.may_write,
        call => matches!(call, ShardCall::Write(_)),
    }
}
