//! A real redis-server, to compare Kvorum with and to import from.

use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::harness::eventually;
use crate::harness::link::Link;
use crate::harness::require::tool_directories;

/// A running redis-server.
pub(crate) struct Redis {
    child: Child,
    socket: PathBuf,
}

impl Redis {
    /// Finds a redis-server whose version starts with `version`, among the tools of `.ci/run tools` or in `PATH`.
    pub(crate) fn find(version: &str) -> Option<PathBuf> {
        Redis::find_product("Redis", version)
    }

    /// As [`Redis::find`], for the server of `Redis` or of `Valkey`.
    pub(crate) fn find_product(product: &str, version: &str) -> Option<PathBuf> {
        let banner = format!("{product} server v={version}.");
        let name = format!("{}-server", product.to_lowercase());
        tool_directories().into_iter().map(|directory| directory.join(&name)).find(|program| {
            let output = Command::new(program).arg("--version").output();
            output.is_ok_and(|output| output.stdout.starts_with(banner.as_bytes()))
        })
    }

    /// Starts a server with values as long as ours, that sorts by bytes and notices short timeouts soon.
    pub(crate) fn start(program: &Path, directory: &Path) -> Redis {
        Redis::start_with(program, directory, &["--proto-max-bulk-len", "1048576"])
    }

    /// Starts a server with further options, which override the defaults.
    pub(crate) fn start_with(program: &Path, directory: &Path, options: &[&str]) -> Redis {
        let socket = directory.join("redis.sock");
        let child = Command::new(program)
            .args(["--port", "0", "--save", "", "--appendonly", "no", "--hz", "500"])
            .args(options)
            .arg("--unixsocket")
            .arg(&socket)
            .env("LC_ALL", "C")
            .current_dir(directory)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()
            .expect("redis-server runs");
        // The file exists from `bind` on, but connections are refused until `listen`.
        eventually("redis-server listens", || UnixStream::connect(&socket).ok());
        Redis { child, socket }
    }

    pub(crate) fn connect(&self) -> Link {
        Link::to_socket(&self.socket)
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
