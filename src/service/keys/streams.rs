//! The last ids of streams, which `XREAD $` starts from.

use std::pin::pin;

use tokio::time::Instant;

use super::strings::Keys;
use crate::engine::store::Stream;
use crate::model::{Key, Kind, Query, StreamId, Timestamp};
use crate::raft::Consistency;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::keys_of;
use crate::service::message::{RecordsReply, ShardCall, Work};
use crate::service::shards::{MALFORMED, reply_of};

/// The most that a node's estimate of cluster time is taken to be behind. A stream entry that is stamped this long after
/// an `XREAD $` has arrived is new to that reader.
const ESTIMATE_ERROR_MS: u64 = 50;

impl Keys {
    /// The last id that each stream has now, even if the read barrier takes long. An absent key has `0-0`.
    pub(crate) async fn last_ids(&self, caller: &Requester, keys: &[Key]) -> Result<Vec<StreamId>, Error> {
        let context = &Context::new(caller, self.config.request_timeout);
        let call = || {
            let query = Query::Many(keys.iter().cloned().map(Query::Get).collect());
            ShardCall::LastIds(Work::encode_read(caller.principal, &query))
        };
        let decode = |reply| {
            let ids = reply_of!(reply, Records)?.records;
            ids.iter().map(|id| StreamId::parse(id, 0).ok_or(Error::Internal)).collect()
        };
        let here = || self.last_ids_here(context, keys);
        self.router.on_owner(context, || keys.iter().collect(), here, call, decode).await
    }

    pub(crate) async fn answer_last_ids(
        &self,
        context: &Context<'_>,
        work: &Work,
    ) -> Result<RecordsReply, Error> {
        let (principal, query) = work.decode_read().ok_or(MALFORMED)?;
        let keys: Vec<_> = keys_of([&query]).into_iter().cloned().collect();
        let ids = self.last_ids_here(&context.acting_as(&principal), &keys).await?;
        Ok(RecordsReply { records: ids.iter().map(|id| id.to_string().into()).collect() })
    }

    async fn last_ids_here(&self, context: &Context<'_>, keys: &[Key]) -> Result<Vec<StreamId>, Error> {
        let (started, arrival) = (Instant::now(), self.node.now());
        let until = Timestamp(arrival.0 + ESTIMATE_ERROR_MS);
        let marks = self.node.waiters().mark_streams(keys, until);
        let consistency = Consistency::Linearizable;
        let view = pin!(self.executor.view(context, || keys.iter().cloned(), consistency));
        let mut view = self.failover.read_with_quorum(started, consistency, view).await?;
        // After a start or a pause, the estimate at the arrival may turn out to have been far behind.
        let is_timely = self.node.now().millis_since(until) <= started.elapsed().as_millis() as u64;
        let last_id = |(key, marked): (_, Option<StreamId>)| {
            let stream = Stream::new(view.collection(key, Kind::Stream)?.clone());
            Ok(marked.filter(|_| is_timely).unwrap_or(stream.header().last_id))
        };
        keys.iter().zip(marks.passed()).map(last_id).collect()
    }
}
