//! For probes of orchestrators.

use std::sync::Arc;

use poem_openapi::payload::Json;
use poem_openapi::{Object, OpenApi};

use super::context::{ApiContext, Group};
use super::operations::{Failure, GetHealth, GetReadiness};

/// Liveness status.
#[derive(Debug, Object)]
#[oai(rename = "Health")]
struct Health {
    /// Always `ok`.
    status: String,
}

/// Readiness status.
#[derive(Debug, Object)]
#[oai(rename = "Readiness")]
struct Readiness {
    /// Always `ready`.
    status: String,
    /// `ok` or `full`. With a full disk the node serves reads, and writes that need this node fail with
    /// `out-of-disk`.
    disk: String,
}

/// Probes.
pub(crate) struct Probes(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Probes {
    /// Check liveness
    ///
    /// Returns 200 while the process runs, including during recovery. Does not check peers or the disk.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/healthz
    /// ```
    #[oai(path = "/healthz", method = "get", operation_id = "getHealth", tag = "Group::Probes")]
    async fn get_health(&self) -> Result<Json<Health>, Failure<GetHealth>> {
        Ok(Json(Health { status: "ok".to_owned() }))
    }

    /// Check readiness
    ///
    /// Returns 200 if the node has recovered, has its Raft role, keeps up with the committed entries and
    /// is not shutting down.
    ///
    /// ```sh
    /// curl -i http://127.0.0.1:8080/readyz
    /// ```
    #[oai(path = "/readyz", method = "get", operation_id = "getReadiness", tag = "Group::Probes")]
    async fn get_readiness(&self) -> Result<Json<Readiness>, Failure<GetReadiness>> {
        match self.0.gate.unready() {
            None => {
                let disk = self.0.gate.disk().to_owned();
                Ok(Json(Readiness { status: "ready".to_owned(), disk }))
            }
            Some(reason) => Err(reason.into()),
        }
    }
}
