//! Members prove the cluster secret, and do not send it. `upgrade::secrets` has the clusters with version 0.6.

mod challenge;
mod disclosure;
mod raise;
pub(crate) mod rig;
pub(crate) mod stranger;
mod withdrawal;
