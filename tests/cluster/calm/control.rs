//! A healthy node that takes the same load at the same time as the cluster under test.
//!
//! The CPU time of the same work drifts by a quarter within minutes on a virtual machine. The control shows that drift, so
//! windows from different times can be compared.

use super::figures::checks_cpu;
use super::group::Group;
use super::load::Load;
use crate::harness::cluster::Cluster;

/// Runs a node only if CPU time is checked.
pub(crate) struct Control(Option<Group>);

impl Control {
    pub(crate) fn start() -> Control {
        Control(checks_cpu().then(|| {
            let mut group = Group::at(Cluster::of(1, 1));
            group.start_all([0]);
            group
        }))
    }

    /// Returns the result of `measure`, and the control's writes per CPU second meanwhile.
    pub(crate) fn beside<T>(&self, measure: impl FnOnce() -> T) -> (T, Option<f64>) {
        let Some(node) = self.0.as_ref().map(|group| group.member(0)) else { return (measure(), None) };
        let before = node.processor_time();
        let load = Load::on(&[node.address()], 1);
        let result = measure();
        let (written, used) = (load.written(), node.processor_time().since(&before));
        load.stop();
        assert!(written > 0, "the control has taken no write");
        (result, Some(written as f64 / used.as_secs_f64()))
    }
}
