//! [`Server`]: a directory and a port, in which `redis-server` starts again and again.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::{NamedTempFile, TempDir};

use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::{PROGRAM, clean, eventually, program, shim, wait};

pub(crate) struct Server {
    pub(super) address: SocketAddr,
    /// The program of the next starts.
    pub(super) program: String,
    variables: Vec<(&'static str, String)>,
    child: Option<Child>,
    directory: TempDir,
}

impl Server {
    pub(crate) fn new() -> Server {
        Server {
            address: free_port(),
            program: PROGRAM.to_owned(),
            variables: Vec::new(),
            child: None,
            directory: tempfile::tempdir().unwrap(),
        }
    }

    pub(crate) fn set(&mut self, variable: &'static str, value: impl ToString) {
        self.variables.push((variable, value.to_string()));
    }

    /// Runs it behind the shim, where the modes of files bind even root.
    pub(super) fn behind_shim() -> Server {
        let mut server = Server::new();
        server.variables = shim::variables(None, &[]);
        server.set("FAULTS_USER", 1);
        server
    }

    /// The clock of the next starts. It needs [`Server::behind_shim`].
    pub(super) fn set_clock_ahead(&mut self, seconds: u64) {
        self.variables.retain(|(name, _)| *name != "FAULTS_CLOCK");
        self.set("FAULTS_CLOCK", seconds);
    }

    /// Runs a command of the program against the running server, and returns its output.
    #[track_caller]
    pub(crate) fn administer(&self, arguments: &[&str]) -> String {
        let done = program(arguments).arg("--data-dir").arg(self.path("kvorum")).output().unwrap();
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).unwrap()
    }

    /// An archive of the whole directory.
    pub(super) fn pack(&self) -> NamedTempFile {
        let archive = NamedTempFile::new().unwrap();
        let mut tar = Command::new("tar");
        tar.args(["--exclude=*.sock", "--exclude=reserve", "--format=posix", "-cSf"])
            .arg(archive.path())
            .arg(".");
        assert!(tar.current_dir(&self.directory).status().unwrap().success());
        archive
    }

    /// Copies the contents of a recorded volume into the directory.
    pub(super) fn copy_from(&self, volume: &Path) {
        let copied = Command::new("cp").arg("-a").arg(volume.join(".")).arg(self.directory.path()).status();
        assert!(copied.unwrap().success());
    }

    /// Leaves the files that the archive does not have.
    pub(super) fn unpack(&self, archive: &NamedTempFile) {
        assert!(
            Command::new("tar")
                .arg("-xf")
                .arg(archive.path())
                .current_dir(&self.directory)
                .status()
                .unwrap()
                .success()
        );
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
        let mut command = clean(Command::new(&self.program));
        command
            .args(file)
            .stdin(Stdio::null())
            .arg0("/usr/bin/redis-server")
            .args(["--bind", "127.0.0.1", "--port", &self.address.port().to_string()])
            .args(flags);
        command
            .envs(self.variables.clone())
            .current_dir(&self.directory)
            .stdout(fs::File::create(self.path("out")).unwrap())
            .stderr(fs::File::create(self.path("log")).unwrap());
        self.child.insert(command.spawn().unwrap())
    }

    pub(crate) fn start(&mut self, arguments: &[&str]) -> Link {
        self.spawn(arguments);
        self.wait_until(|server| TcpStream::connect(server.address).is_ok());
        self.wait_until(|server| !server.connect().call("PING").starts_with("-LOADING"));
        self.connect()
    }

    /// `None` if the server exits instead.
    pub(super) fn try_start(&mut self, arguments: &[&str]) -> Option<Link> {
        self.spawn(arguments);
        eventually("the end of the start", || match self.child.as_mut().unwrap().try_wait().unwrap() {
            Some(_) => Some(None),
            None => self.log().contains("Ready to accept").then(|| Some(self.connect())),
        })
    }

    /// Starts once with KVORUM_START_FROM.
    pub(super) fn start_from(&mut self, side: &str, arguments: &[&str]) -> Link {
        self.set("KVORUM_START_FROM", side);
        let link = self.start(arguments);
        self.variables.pop();
        link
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

    pub(super) fn pid(&self) -> Pid {
        Pid::from_child(self.child.as_ref().unwrap())
    }

    /// Runs `cause`, and kills the server at the sync of this number, counted from 1. Returns `false` if strace cannot attach.
    pub(super) fn kill_at_sync(&mut self, step: usize, cause: impl FnOnce(&mut Server)) -> bool {
        let mut tracer = Command::new("strace")
            .args(["-f", "-o/dev/null", "-efsync", &format!("-einject=fsync:signal=KILL:when={step}")])
            .arg(format!("-p{}", self.pid().as_raw_nonzero()))
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut messages = BufReader::new(tracer.stderr.take().unwrap()).lines();
        let is_attached = messages.next().unwrap().unwrap().contains("attached");
        cause(self);
        self.kill();
        tracer.wait().unwrap();
        is_attached
    }

    pub(super) fn has_ended(&mut self) -> bool {
        self.child.as_mut().unwrap().try_wait().unwrap().is_some()
    }

    /// Waits until the process ends by itself.
    pub(super) fn wait(&mut self) -> ExitStatus {
        wait(&mut self.child.take().unwrap())
    }

    pub(super) fn terminate(&mut self) -> ExitStatus {
        kill_process(self.pid(), Signal::TERM).unwrap();
        self.wait()
    }

    #[track_caller]
    pub(super) fn stop(&mut self) {
        assert!(self.terminate().success(), "{}", self.log());
    }

    #[track_caller]
    pub(super) fn assert_logged(&self, text: &str) {
        assert!(self.log().contains(text), "no {text:?} in {}", self.log());
    }

    /// Runs a real server in the directory, and stops it cleanly.
    pub(super) fn with_real<T>(&self, program: &Path, flag: &str, work: impl FnOnce(&mut Link) -> T) -> T {
        let options = Vec::from_iter(flag.split(' '));
        let redis = Redis::start_with(program, &self.path(""), &options);
        let mut link = redis.connect();
        eventually("the load", || (link.call("PING") == "PONG").then_some(()));
        let result = work(&mut link);
        link.begin(&["SHUTDOWN SAVE"]);
        assert_eq!(link.rest(), b"");
        result
    }

    /// Whether Redis exits at the mark of outdated append-only files. Otherwise it must load them.
    #[track_caller]
    pub(super) fn stops_real(&self, program: &Path) -> bool {
        let mut redis = Command::new(program)
            .args(["--port", "0", "--unixsocket", "redis.sock", "--save", "", "--appendonly", "yes"])
            .current_dir(&self.directory)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(redis.stdout.take().unwrap()).lines().map(Result::unwrap);
        let end = lines.find(|line| line.contains("eady to accept") || line.contains("Start Kvorum in this"));
        let is_stopped = end.expect("Redis fails for another reason").contains("Kvorum");
        if !is_stopped {
            redis.kill().unwrap();
        }
        assert_eq!(wait(&mut redis).code(), is_stopped.then_some(1));
        is_stopped
    }

    /// The names in a subdirectory, sorted.
    pub(super) fn names(&self, directory: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(directory)).unwrap();
        let mut names =
            Vec::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()));
        names.sort();
        names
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
