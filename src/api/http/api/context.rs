//! The state that all groups of operations share.

use std::sync::Arc;
use std::time::Duration;

use poem_openapi::Tags;

use crate::api::http::codec::Bodies;
use crate::api::http::documents::SharedTexts;
use crate::service::{Consistency, Error, Gate, Kv, Requester};

/// Groups of operations in the document.
#[derive(Tags)]
pub(super) enum Group {
    /// Read, write and expire keys.
    Keys,
    /// Redis commands in the REST protocol of the Upstash SDKs. The token may be the password of the user `default`.
    Upstash,
    /// Membership, leadership, settings and feature level.
    Cluster,
    /// Login, sessions and API tokens.
    Accounts,
    /// User management and audit log.
    Users,
    /// Stats, maintenance and backups.
    Node,
    /// Liveness and readiness checks.
    Probes,
}

/// The state behind the operations of one listener.
pub(super) struct ApiContext {
    pub(super) gate: Arc<Gate>,
    pub(super) bodies: Bodies,
    pub(super) event_texts: SharedTexts,
    default_consistency: Consistency,
}

impl ApiContext {
    pub(super) fn new(
        gate: Arc<Gate>,
        default_consistency: Consistency,
        body_timeout: Duration,
    ) -> ApiContext {
        let bodies = Bodies::new(body_timeout, Arc::clone(&gate));
        ApiContext { gate, bodies, event_texts: SharedTexts::default(), default_consistency }
    }

    /// The service, or [`Error::Unavailable`] while the node starts.
    pub(super) fn kv(&self) -> Result<&Kv, Error> {
        self.gate.kv()
    }

    /// The service, for an operation that reads a body. Strangers may not send one.
    pub(super) fn kv_for(&self, caller: &Requester) -> Result<&Kv, Error> {
        let kv = self.kv()?;
        kv.admits(&caller.principal)?;
        Ok(kv)
    }

    /// The consistency of a read: the requested one, or the default.
    pub(super) fn consistency(&self, asked: Option<Consistency>) -> Consistency {
        asked.unwrap_or(self.default_consistency)
    }
}
