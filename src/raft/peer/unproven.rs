//! Limits the connections whose other side has not shown yet that it is a peer.
//!
//! Any host that reaches the port can open connections. Each costs a file descriptor, which the log and the
//! clients need. So the node keeps only a few such connections, and none for long. A new one closes the
//! oldest. A peer identifies itself within one round trip of its greeting, so it gets through beside any number of
//! silent connections.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tokio::time::{Instant, Sleep, sleep_until};
use tonic::transport::server::Connected;

use super::revocable::{ProvenSecret, Revocable};
use super::secret::Secret;

/// Most connections without proof.
pub(super) const MAX_UNPROVEN: usize = 64;

/// How long a connection may stay open without proof.
pub(crate) const PROOF_TIMEOUT: Duration = Duration::from_secs(5);

/// Most connections of peers: four for each member of the largest cluster, and as many again for those that
/// are being replaced.
const MAX_PEER_CONNECTIONS: usize = 256;

/// Counts connections, and closes those without proof. Clones are cheap and share the counts.
#[derive(Clone, Default)]
pub(crate) struct UnprovenLimit(Arc<Inner>);

#[derive(Default)]
struct Inner {
    unproven: Mutex<VecDeque<Weak<State>>>,
    proven: AtomicUsize,
}

/// The state of one connection. Clones are cheap and share it.
#[derive(Clone)]
pub(crate) struct Proof(Arc<State>);

struct State {
    admission: UnprovenLimit,
    is_proven: AtomicBool,
    secret: ProvenSecret,
    /// A newer connection has taken its place.
    is_cut: AtomicBool,
    cut: Notify,
}

impl UnprovenLimit {
    /// Guards an accepted connection.
    pub(crate) fn hold<IO>(&self, io: IO) -> Guarded<IO> {
        let state = Arc::new(State {
            admission: self.clone(),
            is_proven: AtomicBool::new(false),
            secret: ProvenSecret::default(),
            is_cut: AtomicBool::new(false),
            cut: Notify::new(),
        });
        let mut unproven = self.0.unproven.lock();
        unproven.retain(|held| held.upgrade().is_some_and(|held| !held.is_proven.load(Ordering::Relaxed)));
        if unproven.len() >= MAX_UNPROVEN
            && let Some(oldest) = unproven.pop_front().and_then(|held| held.upgrade())
        {
            oldest.is_cut.store(true, Ordering::Relaxed);
            oldest.cut.notify_one();
        }
        unproven.push_back(Arc::downgrade(&state));
        drop(unproven);
        let watch = Some(Box::pin(watch(Arc::clone(&state), Instant::now() + PROOF_TIMEOUT)) as Watch);
        Guarded { io: Revocable::new(io, state.secret.clone()), proof: Proof(state), watch, unread: None }
    }
}

/// Waits until a connection without proof must be closed.
async fn watch(state: Arc<State>, until: Instant) {
    let late: Sleep = sleep_until(until);
    tokio::select! {
        () = late => {}
        () = state.cut.notified() => {}
    }
}

impl Proof {
    /// Records the secret that the other side has proven in the challenge, so that its withdrawal ends the connection.
    /// Returns `false` if it is withdrawn already.
    pub(crate) fn admit(&self, secret: &Secret, proven: &[u8]) -> bool {
        secret.admit(&self.0.secret, proven)
    }

    /// Whether the other side has proven a secret, or needs none.
    pub(crate) fn is_admitted(&self, secret: &Secret) -> bool {
        !secret.is_required() || self.0.secret.is_valid()
    }

    /// Records that the other side is a peer. Returns `false` if there are too many connections of peers
    /// already.
    pub(crate) fn prove(&self) -> bool {
        if self.0.is_proven.load(Ordering::Relaxed) {
            return true;
        }
        let proven = &self.0.admission.0.proven;
        if proven.fetch_add(1, Ordering::Relaxed) >= MAX_PEER_CONNECTIONS {
            proven.fetch_sub(1, Ordering::Relaxed);
            return false;
        }
        if self.0.is_proven.swap(true, Ordering::Relaxed) {
            // Another request of the same connection was faster.
            proven.fetch_sub(1, Ordering::Relaxed);
        }
        true
    }
}

impl Drop for State {
    fn drop(&mut self) {
        if self.is_proven.load(Ordering::Relaxed) {
            self.admission.0.proven.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

type Watch = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A connection that closes itself unless it is proved in time, and when its secret is withdrawn.
pub(crate) struct Guarded<IO> {
    io: Revocable<IO>,
    proof: Proof,
    /// `None` once it is proved.
    watch: Option<Watch>,
    unread: Option<u8>,
}

impl<IO> Guarded<IO> {
    /// The state of this connection.
    pub(crate) fn proof(&self) -> Proof {
        self.proof.clone()
    }

    /// Puts back the byte that was read last.
    pub(crate) fn unread(&mut self, byte: u8) {
        self.unread = Some(byte);
    }
}

impl<IO> Connected for Guarded<IO> {
    type ConnectInfo = Proof;

    fn connect_info(&self) -> Proof {
        self.proof()
    }
}

impl<IO: AsyncRead + Unpin> AsyncRead for Guarded<IO> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(byte) = self.unread.take_if(|_| buffer.remaining() > 0) {
            buffer.put_slice(&[byte]);
            return Poll::Ready(Ok(()));
        }
        if self.watch.is_some() && self.proof.0.is_proven.load(Ordering::Relaxed) {
            self.watch = None;
        }
        if let Some(watch) = &mut self.watch {
            let is_over = watch.as_mut().poll(context).is_ready();
            if is_over && !self.proof.0.is_proven.load(Ordering::Relaxed) {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            if is_over {
                self.watch = None;
            }
        }
        Pin::new(&mut self.io).poll_read(context, buffer)
    }
}

impl<IO: AsyncWrite + Unpin> AsyncWrite for Guarded<IO> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, DuplexStream, duplex};

    use super::*;

    fn held(admission: &UnprovenLimit) -> (Guarded<DuplexStream>, DuplexStream) {
        let (here, there) = duplex(64);
        (admission.hold(here), there)
    }

    async fn is_cut(mut connection: Guarded<DuplexStream>, within: Duration) -> bool {
        let read = tokio::time::timeout(within, connection.read_u8()).await;
        matches!(read, Ok(Err(error)) if error.kind() == io::ErrorKind::TimedOut)
    }

    /// Goal: silent connections use few file descriptors, for seconds only, and keep no peer out.
    #[tokio::test(start_paused = true)]
    async fn silent_connections_are_cut_and_the_oldest_make_room() {
        let admission = UnprovenLimit::default();
        let mut connections: Vec<_> = (0..MAX_UNPROVEN).map(|_| held(&admission)).collect();
        let (peer, _there) = connections.pop().expect("there are some");
        assert!(peer.proof().prove());
        let (oldest, _there) = connections.remove(0);
        let _newcomers = [held(&admission), held(&admission)];
        assert!(is_cut(oldest, Duration::from_millis(1)).await, "it makes room");
        let (young, _there) = connections.pop().expect("there are some");
        let begun = Instant::now();
        assert!(is_cut(young, PROOF_TIMEOUT * 2).await, "it proved nothing");
        assert!(begun.elapsed() <= PROOF_TIMEOUT + Duration::from_millis(1));
        assert!(!is_cut(peer, PROOF_TIMEOUT * 2).await, "a peer may be silent");
    }

    #[tokio::test]
    async fn connections_of_peers_are_counted_while_they_last() {
        let admission = UnprovenLimit::default();
        let peers: Vec<_> = (0..MAX_PEER_CONNECTIONS).map(|_| held(&admission)).collect();
        assert!(peers.iter().all(|(connection, _)| connection.proof().prove()));
        let (one_more, _there) = held(&admission);
        assert!(!one_more.proof().prove());
        drop(peers);
        assert!(one_more.proof().prove());
        assert!(one_more.proof().prove(), "again");
    }
}
