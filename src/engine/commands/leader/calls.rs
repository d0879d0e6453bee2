//! Counts the commands that scripts call, for the statistics of their client's node.

use std::borrow::Cow;
use std::cell::RefCell;
use std::time::Duration;

/// The calls of one command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ScriptCall {
    /// The name in the table. Numbers differ between versions.
    pub(crate) name: Cow<'static, str>,
    pub(crate) calls: u64,
    pub(crate) failed: u64,
    pub(crate) nanos: u64,
}

/// The calls of the scripts of one batch, with one entry for each command.
#[derive(Default)]
pub(crate) struct ScriptCalls(RefCell<Vec<ScriptCall>>);

impl ScriptCalls {
    pub(crate) fn add(&self, name: &'static str, has_failed: bool, took: Duration) {
        let mut all = self.0.borrow_mut();
        let at = all.iter().position(|call| call.name == name).unwrap_or_else(|| {
            all.push(ScriptCall { name: name.into(), ..ScriptCall::default() });
            all.len() - 1
        });
        all[at].calls += 1;
        all[at].failed += u64::from(has_failed);
        all[at].nanos += took.as_nanos() as u64;
    }

    pub(crate) fn take(&self) -> Vec<ScriptCall> {
        self.0.take()
    }
}
