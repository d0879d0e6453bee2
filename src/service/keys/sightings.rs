//! The read of WATCH. A present key is guarded by its version, and a missing one by the point in its shard's log.

use std::fmt;
use std::pin::pin;

use super::strings::Keys;
use crate::engine::commands::Absence;
use crate::model::{Answer, Key, Query, Version};
use crate::raft::message::AbsenceMessage;
use crate::raft::{Consistency, TrackedKey};
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::execute::keys_of;
use crate::service::message::{ShardCall, Work};
use crate::service::shards::reply_of;

/// A key as WATCH has seen it.
pub(crate) struct Sighting {
    pub(crate) version: Version,
    /// `None` for a present key.
    pub(crate) absence: Option<Absence>,
    _tracked: Option<TrackedKey>,
}

impl fmt::Debug for Sighting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sighting({:?}, {:?})", self.version, self.absence)
    }
}

impl Keys {
    /// One sighting for each key. Keep them until the transaction has ended.
    pub(crate) async fn watch(&self, caller: &Requester, keys: &[Key]) -> Result<Vec<Sighting>, Error> {
        let timed = self.time("watch", caller, keys.first().cloned());
        let context = &timed.context;
        let query = &Query::Many(keys.iter().cloned().map(Query::Describe).collect());
        self.counters.asked(query);
        self.executor.reserve_read(context, query).await?;
        let consistency = Consistency::Linearizable;
        let here = || async move {
            let read = self.executor.read_here(context, query, consistency).await?;
            sightings(keys, &read.answer, Some(self.node.absence()), |key| Some(self.node.track(key)))
        };
        let call = || {
            let mut work = Work::encode_read(caller.principal, query);
            work.is_watch = true;
            ShardCall::Read(work)
        };
        let decode = |reply| {
            let reply = reply_of!(reply, Reply)?;
            let absence = reply.absence.and_then(AbsenceMessage::decode);
            let answer = reply.decode().and_then(|mut reply| reply.answers.pop()).ok_or(Error::Internal)?;
            sightings(keys, &answer, absence, |_| None)
        };
        let read = pin!(self.router.on_owner(context, || keys.iter().collect(), here, call, decode));
        self.failover.read_with_quorum(context.started, consistency, read).await
    }

    /// Tracks the missing keys of a WATCH that another shard has just read.
    pub(crate) fn answer_watch(&self, query: &Query, answer: &Answer) -> AbsenceMessage {
        let absence = self.node.absence();
        for (key, version) in keys_of([query]).into_iter().zip(versions(answer).unwrap_or_default()) {
            if version == Version::ABSENT {
                self.node.track_remote(key);
            }
        }
        AbsenceMessage::encode(Some(absence))
    }
}

fn sightings(
    keys: &[Key],
    answer: &Answer,
    absence: Option<Absence>,
    track: impl Fn(&Key) -> Option<TrackedKey>,
) -> Result<Vec<Sighting>, Error> {
    let versions = versions(answer).filter(|versions| versions.len() == keys.len()).ok_or(Error::Internal)?;
    let sighting = |(key, version)| match version {
        Version::ABSENT => Sighting { version, absence, _tracked: track(key) },
        _ => Sighting { version, absence: None, _tracked: None },
    };
    Ok(keys.iter().zip(versions).map(sighting).collect())
}

fn versions(answer: &Answer) -> Option<Vec<Version>> {
    let Answer::Many(answers) = answer else { return None };
    let version = |answer: &Answer| match answer {
        Answer::Item(item) => Some(item.as_ref().map_or(Version::ABSENT, |item| item.version)),
        _ => None,
    };
    answers.iter().map(version).collect()
}
