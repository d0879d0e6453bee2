//! A directory in which a test saves files and runs commands with relative paths.

use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

use crate::harness::{Node, program};

pub(super) struct Workspace(TempDir);

impl Workspace {
    pub(super) fn new() -> Workspace {
        Workspace(tempfile::tempdir().expect("a directory"))
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(super) fn save(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).expect("the file is written");
    }

    /// Starts a node in `data` that requires a login.
    pub(super) fn node_with_admin(&self) -> Node {
        let node = Node::start(&self.path("data"));
        self.save("password", "correct horse");
        self.run("user add admin --role admin --password-file password --data-dir data", 0);
        node
    }

    /// The program with the words of `line` as arguments.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = program(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(self.0.path()).env("XDG_CONFIG_HOME", self.0.path());
        command
    }

    /// Runs a command, checks its exit status, and returns all its output.
    pub(super) fn run(&self, line: &str, status: i32) -> String {
        self.run_with(&[], line, status)
    }

    pub(super) fn run_with(&self, variables: &[(&str, &str)], line: &str, status: i32) -> String {
        let done = self.command(line).envs(variables.iter().copied()).output().expect("it runs");
        let printed = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
        assert_eq!(done.status.code(), Some(status), "{line}: {printed}");
        printed
    }
}
