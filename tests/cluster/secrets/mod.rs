//! Members prove the cluster secret, and do not send it. `upgrade::secrets` has the clusters with the last release.

mod challenge;
pub(crate) mod rig;
mod stranger;
mod withdrawal;
