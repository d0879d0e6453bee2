//! [`Stranger`]: a listener that has taken the address of a node, and does not know the secret.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use super::rig::{GREETING_BYTES, HEAD, read};
use crate::harness::{PATIENCE, eventually};

/// A node that gets no further after this many calls does not get further at all.
const CALLS: usize = 6;

/// An empty frame of settings, with which a server of HTTP/2 begins.
const HTTP2_SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];

/// It keeps the result of each call that its script has finished.
pub(super) struct Stranger<T> {
    address: SocketAddr,
    results: Arc<Mutex<Vec<T>>>,
    is_over: Arc<AtomicBool>,
    listening: Option<JoinHandle<()>>,
}

impl<T: Clone + Send + 'static> Stranger<T> {
    pub(super) fn at(
        address: SocketAddr,
        script: impl Fn(&mut TcpStream) -> io::Result<T> + Send + Sync + 'static,
    ) -> Stranger<T> {
        let listener = eventually("the port is free", || TcpListener::bind(address).ok());
        let results = Arc::new(Mutex::new(Vec::new()));
        let is_over = Arc::new(AtomicBool::new(false));
        let shared = Arc::new((script, Arc::clone(&results)));
        let ends = Arc::clone(&is_over);
        let listening = std::thread::spawn(move || {
            for mut call in listener.incoming().flatten().take_while(|_| !ends.load(Ordering::SeqCst)) {
                let shared = Arc::clone(&shared);
                std::thread::spawn(move || {
                    let (script, results) = &*shared;
                    call.set_read_timeout(Some(PATIENCE)).expect("a socket");
                    if let Ok(result) = script(&mut call) {
                        results.lock().expect("no panic").push(result);
                    }
                });
            }
        });
        Stranger { address, results, is_over, listening: Some(listening) }
    }

    /// Waits for several calls.
    pub(super) fn results(&self) -> Vec<T> {
        let so_far = || self.results.lock().expect("no panic").clone();
        eventually("the nodes call the stranger", || Some(so_far()).filter(|all| all.len() >= CALLS))
    }
}

impl Stranger<Vec<u8>> {
    /// It only reads the first bytes of each call.
    pub(super) fn mute(address: SocketAddr) -> Stranger<Vec<u8>> {
        Stranger::at(address, next_bytes)
    }

    /// It responds as the versions without the challenge do.
    pub(super) fn outdated(address: SocketAddr) -> Stranger<Vec<u8>> {
        Stranger::at(address, |call| {
            let bytes = next_bytes(call)?;
            // The caller may have left, but its bytes count.
            _ = call.write_all(&HTTP2_SETTINGS);
            Ok(bytes)
        })
    }

    /// gRPC compresses the secret, so any other bytes than a greeting count as a leak.
    #[track_caller]
    pub(super) fn gets_only_greetings(&self) {
        for bytes in self.results() {
            assert!(bytes.is_empty() || is_greeting(&bytes), "it got {}", bytes.escape_ascii());
        }
    }
}

impl<T> Drop for Stranger<T> {
    /// Frees the address.
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::SeqCst);
        drop(TcpStream::connect(self.address));
        drop(self.listening.take().map(JoinHandle::join));
    }
}

fn is_greeting(bytes: &[u8]) -> bool {
    bytes.len() == GREETING_BYTES && bytes.starts_with(&HEAD)
}

/// The bytes of one read. None are left once the caller has closed the connection.
pub(super) fn next_bytes(call: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut bytes = [0; 4_096];
    call.read(&mut bytes).map(|length| bytes[..length].to_vec())
}

/// Responds to a greeting that was read.
pub(super) fn send_challenge(call: &mut TcpStream, nonce: [u8; 16], address: &str) -> io::Result<()> {
    call.write_all(&[&HEAD[..], &nonce, &(address.len() as u16).to_le_bytes(), address.as_bytes()].concat())
}

/// Poses as the node at `address`. Returns the caller's greeting and its proof.
pub(super) fn elicit_proof(
    call: &mut TcpStream,
    nonce: [u8; 16],
    address: SocketAddr,
) -> io::Result<([u8; GREETING_BYTES], [u8; 32])> {
    let greeting = read(call)?;
    send_challenge(call, nonce, &address.to_string())?;
    Ok((greeting, read(call)?))
}
