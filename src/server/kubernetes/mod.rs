//! Calls to the API server of Kubernetes, for nodes whose pods belong to a StatefulSet.
//!
//! ```text
//!   pre-stop   is this pod one too many?        --get-->    StatefulSet   yes: the node leaves its cluster
//!   leader     is a silent member one too many? --get-->    StatefulSet   yes: the leader removes it
//!   each node  does it lead?                    --patch-->  its own pod   a service can select the leader
//! ```
//!
//! Kubernetes stops a pod in the same way when it scales down, upgrades, drains a machine or removes everything. Only
//! in the first case the node must leave: else a dead voter would stay behind. See [`Pod::is_surplus`].
//!
//! Nothing here is needed for keys: without an answer of the API server the node goes on as if it had not asked.

mod api_server;
mod config;
mod duties;
mod pod;

pub use api_server::ApiServer;
pub use config::Config;
pub(crate) use duties::Duties;
pub use pod::Pod;
