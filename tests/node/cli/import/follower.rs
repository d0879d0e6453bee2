//! A running `import --follow`.

use std::process::Child;

use rustix::process::{Pid, Signal, kill_process};
use tempfile::NamedTempFile;

use super::contents::Real;
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Kills the import when it is dropped.
pub(super) struct Follower {
    child: Child,
    output: NamedTempFile,
}

impl Follower {
    pub(super) fn start(real: &Real, urls: &str) -> Follower {
        let mut command =
            real.workspace.command(&format!("import redis://{} --follow --json --url {urls}", real.address));
        let output = NamedTempFile::new().unwrap();
        let file = || output.as_file().try_clone().unwrap();
        Follower { child: command.stdout(file()).stderr(file()).spawn().unwrap(), output }
    }

    /// Starts an import with further options, and waits until it reads the stream.
    pub(super) fn attached(real: &Real, node: &mut Node, options: &str) -> Follower {
        let follower =
            Follower::start(real, format!("redis://{} {options}", node.redis_address()).trim_end());
        follower.wait_for("lag:");
        follower
    }

    pub(super) fn wait_for(&self, text: &str) {
        eventually(text, || self.output().contains(text).then_some(()));
    }

    /// Ends the import. The stream alone must have made both sides equal.
    #[track_caller]
    pub(super) fn end(self) {
        let output = self.interrupt(0);
        assert!(output.contains(r#""warnings":[]"#), "{output}");
    }

    /// As [`Follower::wait`], after a signal.
    #[track_caller]
    pub(super) fn interrupt(self, status: i32) -> String {
        kill_process(Pid::from_child(&self.child), Signal::TERM).unwrap();
        self.wait(status)
    }

    /// Checks the exit status, and returns all output.
    #[track_caller]
    pub(super) fn wait(mut self, status: i32) -> String {
        assert_eq!(eventually("the import ends", || self.child.try_wait().unwrap()).code(), Some(status));
        self.output()
    }

    fn output(&self) -> String {
        std::fs::read_to_string(self.output.path()).unwrap()
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait());
        eprint!("{}", self.output());
    }
}

pub(super) fn position(target: &mut Link) -> String {
    target.calls(&["SELECT 15", "GET kvorum-import:position", "SELECT 0"]).remove(1)
}

/// Waits until the target has all writes that the source has now.
pub(super) fn synchronize(source: &mut Link, target: &mut Link) {
    let mark = source.call("INCR mark");
    eventually("the import catches up", || (target.call("GET mark") == mark).then_some(()));
}
