//! [`Upcalls`]: the service as raft calls it, for other nodes and for scripts.

use std::future::ready;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::FutureExt;
use prost::Message;
use tokio::runtime::Handle;

use super::phase::Gate;
use crate::engine::commands::Request;
use crate::raft::message::{Accepted, Topic};
use crate::raft::{Response, Service};
use crate::service::kv::Kv;
use crate::service::message::{ClientsRequest, Probe, StatsRequest};

struct Upcalls {
    /// Weak, because the gate owns the node.
    gate: Weak<Gate>,
    /// The runtime of the front-ends. Requests of other shards run on it, so that they delay no heartbeat.
    runtime: Handle,
}

impl Gate {
    /// Lets the requests of clients and of other nodes through to `kv`. Call this once, on the runtime of the front-ends.
    pub fn open(self: &Arc<Gate>, kv: Kv) {
        kv.node.peers().connect(Box::new(Upcalls { gate: Arc::downgrade(self), runtime: Handle::current() }));
        self.set_kv(kv);
    }
}

impl Upcalls {
    fn open_gate(&self) -> Option<Arc<Gate>> {
        self.gate.upgrade().filter(|gate| gate.kv().is_ok())
    }
}

impl Service for Upcalls {
    fn handle_member(&self, topic: Topic, request: Bytes) -> Option<Response> {
        let gate = self.open_gate()?;
        Some(match topic {
            Topic::Stats => {
                let request = StatsRequest::decode(request).ok()?;
                async move { encode(gate.local_stats(request).await.ok()) }.boxed()
            }
            Topic::Probe => {
                let Probe { address } = Probe::decode(request).ok()?;
                let probes = Arc::clone(&gate.kv().ok()?.members.probes);
                async move { encode(Some(Accepted { is_accepted: probes.wait_for(&address).await })) }.boxed()
            }
            Topic::Clients => {
                let request = ClientsRequest::decode(request).ok()?;
                ready(encode(gate.redis_sessions().ok().map(|sessions| sessions.answer_member(request))))
                    .boxed()
            }
        })
    }

    fn handle_shard(&self, request: Bytes) -> Option<Response> {
        let gate = self.open_gate()?;
        let response = self.runtime.spawn(async move { Some(gate.respond(request).await.ok()?.to_bytes()) });
        // A response without a reply leaves the outcome unknown.
        Some(response.map(|response| response.ok().flatten().unwrap_or_default()).boxed())
    }

    fn script_info(&self, request: &Request<'_>) -> Option<String> {
        self.gate.upgrade()?.redis_sessions().ok()?.script_info(request)
    }
}

fn encode(response: Option<impl Message>) -> Bytes {
    response.map(|response| response.encode_to_vec().into()).unwrap_or_default()
}
