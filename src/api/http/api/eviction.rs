//! Eviction rules, and the class of an evicted key.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{Failure, GetEviction, PutEvictionRule};
use crate::api::http::codec::{Coding, Document, Encoded, Refusal, SMALL_BYTES};
use crate::api::http::documents::{EvictionBody, EvictionChangeBody};
use crate::model::{Key, Reason};
use crate::service::{Error, Requester, protect};

/// Operations on eviction rules. Any node of any shard accepts them.
pub(crate) struct Eviction(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Eviction {
    /// List eviction rules
    ///
    /// Returns the rules, and the keys, bytes and evictions of each class on all shards. Returns 503 while a shard is
    /// down.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/eviction
    /// ```
    #[oai(path = "/v1/eviction", method = "get", operation_id = "getEviction", tag = "Group::Cluster")]
    async fn get_eviction(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<EvictionBody>, Failure<GetEviction>> {
        Ok(Encoded(coding, self.0.kv()?.eviction.view(&caller.principal).await?.into()))
    }

    /// Set an eviction rule
    ///
    /// Sets or removes the rule for a database, a key prefix, both, all keys, or collections. The rule with the longest
    /// prefix applies to a key, and at equal length the rule with a database. Responds once every key has its class,
    /// which can take a minute on a large store. The request is safe to repeat. Returns 409 as the listing does.
    ///
    /// ```sh
    /// curl -s -X PUT -H 'Content-Type: application/json' -d '{"class": "never", "prefix": "queue:"}' \
    ///   http://127.0.0.1:8080/v1/eviction/rules
    /// ```
    #[oai(
        path = "/v1/eviction/rules",
        method = "put",
        operation_id = "putEvictionRule",
        tag = "Group::Cluster"
    )]
    async fn put_eviction_rule(
        &self,
        caller: Requester,
        request: Document<EvictionChangeBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<EvictionBody>, Failure<PutEvictionRule>> {
        let kv = self.0.kv_for(&caller)?;
        let request = request.read(&self.0.bodies).await?;
        let class = request.class();
        Ok(Encoded(coding, kv.eviction.set_rule(&caller, &request.target()?, class).await?.into()))
    }
}

/// The refusal for a failed read of a key. For an evicted key, it has the command that protects the key.
pub(super) fn explain(key: &Key, error: Error) -> Refusal {
    match error {
        Error::NotFound(Some(removal)) if removal.gone.reason == Reason::Evicted => {
            Refusal::Evicted { removal, protect: protect(key.database(), key.as_bytes()) }
        }
        other => other.into(),
    }
}
