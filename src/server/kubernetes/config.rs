//! The node's duties for Kubernetes, and the place of its credentials.

use std::path::PathBuf;

/// The node's duties for Kubernetes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Whether a node leaves the cluster when scaling removes its pod.
    pub leave: bool,
    /// The label that tells whether a pod's node leads; none: pods are not labelled.
    pub leader_label: Option<String>,
    /// Where Kubernetes puts the pod's credentials: `token`, `ca.crt` and `namespace`.
    pub account_dir: PathBuf,
}

impl Config {
    /// Whether the node needs the API server at all.
    pub(crate) fn is_on(&self) -> bool {
        self.leave || self.leader_label.is_some()
    }
}
