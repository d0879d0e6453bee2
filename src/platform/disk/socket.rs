//! Unix sockets in a directory, over which programs on the same machine reach a process without a port.
//!
//! The name of a socket outlives a killed process. So its existence does not show that a process listens. The
//! caller must hold the lock of the directory, and may then replace a leftover name.

#![expect(clippy::disallowed_methods, reason = "names of sockets are names of files")]

use std::os::unix::fs::FileTypeExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::{fs, io};

use rustix::fd::OwnedFd;
use rustix::fs::{Mode, chmod};
use tokio::net::{UnixListener, UnixSocket};

/// Longest path of a socket in bytes. Linux has room for 108 and macOS for 104, with the closing zero.
const MAX_PATH_BYTES: usize = if cfg!(target_os = "linux") { 107 } else { 103 };

/// Most connections that wait to be accepted.
const BACKLOG: u32 = 4_096;

/// The name of a socket on which this process listens. Dropping this removes the name.
#[derive(Debug)]
pub(crate) struct SocketName(PathBuf);

impl Drop for SocketName {
    fn drop(&mut self) {
        // If this fails, the next start removes the name.
        let _ = fs::remove_file(&self.0);
    }
}

/// Listens on a socket in `directory`, whose lock this process holds. Only the owner can connect. Call this
/// inside a tokio runtime.
///
/// # Errors
/// The file system has no sockets, or a file with this name exists.
pub(crate) fn listen_at(directory: &Path, name: &str) -> io::Result<(UnixListener, SocketName)> {
    bind(directory, name, Mode::RUSR | Mode::WUSR)
}

/// Listens on a socket that no lock guards, so it fails if another process listens there.
pub(crate) fn listen_on(path: &Path, mode: u16) -> io::Result<(UnixListener, SocketName)> {
    let parts = path.parent().zip(path.file_name().and_then(|name| name.to_str()));
    let (directory, name) = parts.ok_or(io::ErrorKind::InvalidFilename)?;
    if connect_at(directory, name).is_ok() {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    bind(directory, name, Mode::from_raw_mode(mode as _))
}

fn bind(directory: &Path, name: &str, mode: Mode) -> io::Result<(UnixListener, SocketName)> {
    let path = directory.join(name);
    if fs::symlink_metadata(&path).is_ok_and(|found| found.file_type().is_socket()) {
        fs::remove_file(&path)?;
    }
    let short = Short::of(directory, name)?;
    let socket = UnixSocket::new_stream()?;
    socket.bind(&short.path)?;
    let name = SocketName(path);
    // Restrict the mode before the socket listens, so that no other user can connect.
    chmod(&short.path, mode)?;
    Ok((socket.listen(BACKLOG)?, name))
}

/// Connects to the socket `name` in `directory`.
///
/// # Errors
/// The socket does not exist, no process listens on it, or this user may not connect.
pub(crate) fn connect_at(directory: &Path, name: &str) -> io::Result<UnixStream> {
    UnixStream::connect(&Short::of(directory, name)?.path)
}

/// A path that is short enough for a socket. If the directory has a long path, it is reached through a
/// descriptor.
struct Short {
    path: PathBuf,
    _directory: Option<OwnedFd>,
}

impl Short {
    fn of(directory: &Path, name: &str) -> io::Result<Short> {
        let path = directory.join(name);
        if path.as_os_str().len() <= MAX_PATH_BYTES {
            return Ok(Short { path, _directory: None });
        }
        Short::by_descriptor(directory, name)
    }

    #[cfg(not(target_os = "linux"))]
    fn by_descriptor(_directory: &Path, _name: &str) -> io::Result<Short> {
        let reason = format!("a socket path must have at most {MAX_PATH_BYTES} bytes on this system");
        Err(io::Error::new(io::ErrorKind::InvalidInput, reason))
    }

    #[cfg(target_os = "linux")]
    fn by_descriptor(directory: &Path, name: &str) -> io::Result<Short> {
        use rustix::fd::AsRawFd;
        use rustix::fs::{OFlags, open};

        let opened = open(directory, OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?;
        let path = PathBuf::from(format!("/proc/self/fd/{}", opened.as_raw_fd())).join(name);
        Ok(Short { path, _directory: Some(opened) })
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    const NAME: &str = "test.sock";

    async fn is_heard(directory: &Path, listener: &UnixListener) {
        let (directory, accepted) = (directory.to_owned(), listener.accept());
        let connected = tokio::task::spawn_blocking(move || connect_at(&directory, NAME));
        accepted.await.expect("a connection");
        connected.await.expect("no panic").expect("connected");
    }

    /// Goal: only the owner gets in, the name goes with the listener, and a leftover name prevents no listener.
    #[tokio::test]
    async fn a_socket_is_its_owners_and_its_name_is_no_hindrance() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path();
        assert_eq!(connect_at(directory, NAME).unwrap_err().kind(), ErrorKind::NotFound);
        let (listener, name) = listen_at(directory, NAME).unwrap();
        let mode = fs::metadata(directory.join(NAME)).unwrap().permissions().mode();
        assert_eq!(mode & 0o7777, 0o600);
        is_heard(directory, &listener).await;
        // The leftover of a killed process.
        std::mem::forget(name);
        drop(listener);
        assert_eq!(connect_at(directory, NAME).unwrap_err().kind(), ErrorKind::ConnectionRefused);
        let (listener, name) = listen_at(directory, NAME).unwrap();
        is_heard(directory, &listener).await;
        drop((listener, name));
        assert!(!directory.join(NAME).exists());
    }

    /// Goal: a directory may have a path of any length.
    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn a_long_path_is_no_hindrance() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("d".repeat(100)).join("e".repeat(100));
        fs::create_dir_all(&directory).unwrap();
        let (listener, name) = listen_at(&directory, NAME).unwrap();
        assert!(directory.join(NAME).exists());
        is_heard(&directory, &listener).await;
        drop(name);
        assert!(!directory.join(NAME).exists());
    }

    /// Goal: a file that is no socket is not removed.
    #[tokio::test]
    async fn a_file_of_that_name_stays() {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join(NAME), "mine").unwrap();
        assert_eq!(listen_at(home.path(), NAME).unwrap_err().kind(), ErrorKind::AddrInUse);
        assert_eq!(fs::read(home.path().join(NAME)).unwrap(), b"mine");
    }
}
