//! [`Server`]: a directory and a port, in which `redis-server` starts again and again.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Child;

use tempfile::TempDir;

use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::{eventually, program, wait};

pub(crate) struct Server {
    pub(super) address: SocketAddr,
    variables: Vec<(&'static str, String)>,
    child: Option<Child>,
    directory: TempDir,
}

impl Server {
    pub(crate) fn new() -> Server {
        let variables = vec![("KVORUM_WAL__SEGMENT_BYTES", "1MiB".to_owned())];
        Server { address: free_port(), variables, child: None, directory: tempfile::tempdir().unwrap() }
    }

    pub(super) fn set(&mut self, variable: &'static str, value: impl ToString) {
        self.variables.push((variable, value.to_string()));
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap()
    }

    /// Kills the last process first. The flags override the address.
    pub(super) fn spawn(&mut self, arguments: &[&str]) -> &mut Child {
        self.kill();
        let (file, flags) =
            arguments.split_at(usize::from(arguments.first().is_some_and(|first| !first.starts_with('-'))));
        let mut command = program(file);
        command
            .arg0("/usr/bin/redis-server")
            .args(["--bind", "127.0.0.1", "--port", &self.address.port().to_string()])
            .args(flags);
        command
            .envs(self.variables.clone())
            .current_dir(&self.directory)
            .stderr(fs::File::create(self.path("log")).unwrap());
        self.child.insert(command.spawn().unwrap())
    }

    pub(crate) fn start(&mut self, arguments: &[&str]) -> Link {
        self.spawn(arguments);
        self.wait_until(|server| TcpStream::connect(server.address).is_ok());
        self.wait_until(|server| !server.connect().call("PING").starts_with("-LOADING"));
        self.connect()
    }

    pub(super) fn wait_until(&mut self, condition: impl Fn(&Server) -> bool) {
        eventually("the server gets there", || {
            assert!(self.child.as_mut().unwrap().try_wait().unwrap().is_none(), "{}", self.log());
            condition(self).then_some(())
        });
    }

    pub(super) fn connect(&self) -> Link {
        Link::to_address(self.address)
    }

    #[track_caller]
    pub(super) fn exits(&mut self, arguments: &[&str], status: i32, text: &str) {
        let ended = wait(self.spawn(arguments));
        assert!(
            ended.code() == Some(status) && self.log().contains(text),
            "{arguments:?}: {ended}: {}",
            self.log()
        );
    }

    pub(super) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            _ = child.kill();
            _ = child.wait();
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}
