//! [`Deployment`]: the labels of `kvorum_deployment_info`.

/// Where a node runs, for dashboards and alerts. A part that nobody has set is empty.
#[derive(Clone, Debug)]
pub(crate) struct Deployment {
    pub(crate) name: String,
    pub(crate) machine: String,
}
