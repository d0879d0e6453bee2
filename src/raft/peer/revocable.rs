//! [`Revocable`]: a connection that ends once the secret that it has proven has left the file.
//!
//! The rule sits below frames and gRPC, so it holds for every kind of connection, at both of its ends, and for messages in
//! flight. A request pays no lock for it: a reload of the file marks the connections, and each read or write loads one flag.

use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll};

use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

/// The secret that one connection has proven, if any. Clones are cheap and share it.
#[derive(Clone, Default)]
pub(super) struct ProvenSecret(Arc<State>);

#[derive(Default)]
struct State {
    secret: OnceLock<Vec<u8>>,
    replaced_at: OnceLock<Instant>,
    is_revoked: AtomicBool,
    reader: AtomicWaker,
    writer: AtomicWaker,
}

impl ProvenSecret {
    /// Whether the connection has proven a secret that is still in the file.
    pub(super) fn is_valid(&self) -> bool {
        self.0.secret.get().is_some() && !self.0.is_revoked.load(Ordering::Acquire)
    }

    /// Since when this node proves another secret, if it does. The withdrawal of the former one comes next.
    pub(super) fn replaced_at(&self) -> Option<Instant> {
        self.0.replaced_at.get().copied()
    }
}

impl State {
    /// Compares the proven secret with those in the file. Returns whether the connection stays open.
    fn check(&self, valid: &[Vec<u8>]) -> bool {
        let secret = self.secret.get();
        if valid.first() != secret {
            self.replaced_at.get_or_init(Instant::now);
        }
        let is_valid = secret.is_some_and(|secret| valid.contains(secret));
        if !is_valid {
            self.is_revoked.store(true, Ordering::Release);
            self.reader.wake();
            self.writer.wake();
        }
        is_valid
    }
}

/// The open connections that have proven a secret.
#[derive(Default)]
pub(super) struct ProvenConnections(Mutex<Vec<Weak<State>>>);

impl ProvenConnections {
    /// Records that a connection has proven `secret`, which is one of `valid`.
    pub(super) fn add(&self, connection: &ProvenSecret, secret: &[u8], valid: &[Vec<u8>]) {
        connection.0.secret.get_or_init(|| secret.to_vec());
        connection.0.check(valid);
        let mut all = self.0.lock();
        all.retain(|state| state.strong_count() > 0);
        all.push(Arc::downgrade(&connection.0));
    }

    /// Ends the connections that have proven none of `valid`, and returns their number.
    pub(super) fn revoke_all_but(&self, valid: &[Vec<u8>]) -> usize {
        let mut all = self.0.lock();
        all.retain(|state| state.strong_count() > 0);
        let before = all.len();
        all.retain(|state| state.upgrade().is_none_or(|state| state.check(valid)));
        before - all.len()
    }
}

/// A connection that closes when its secret is withdrawn.
pub(super) struct Revocable<IO> {
    /// `None` once it is closed. The other side then learns that at once, whoever still holds this connection.
    io: Option<IO>,
    secret: ProvenSecret,
}

impl<IO> Revocable<IO> {
    pub(super) fn new(io: IO, secret: ProvenSecret) -> Revocable<IO> {
        Revocable { io: Some(io), secret }
    }
}

impl<IO: Unpin> Revocable<IO> {
    /// Polls an operation, or fails if the connection is revoked. `waker` selects the direction of the operation.
    fn poll_io<T>(
        &mut self,
        context: &mut Context<'_>,
        waker: impl FnOnce(&State) -> &AtomicWaker,
        operation: impl FnOnce(Pin<&mut IO>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let state = &*self.secret.0;
        let is_valid = || !state.is_revoked.load(Ordering::Acquire);
        if let Some(io) = self.io.as_mut().filter(|_| is_valid()) {
            let result = operation(Pin::new(io), context);
            if result.is_ready() {
                return result;
            }
            waker(state).register(context.waker());
            if is_valid() {
                return Poll::Pending;
            }
        }
        self.io = None;
        Poll::Ready(Err(io::Error::new(io::ErrorKind::ConnectionAborted, "the secret was withdrawn")))
    }
}

impl<IO: AsyncRead + Unpin> AsyncRead for Revocable<IO> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_io(context, |state| &state.reader, |io, context| io.poll_read(context, buffer))
    }
}

impl<IO: AsyncWrite + Unpin> AsyncWrite for Revocable<IO> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_io(context, |state| &state.writer, |io, context| io.poll_write(context, bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_io(context, |state| &state.writer, IO::poll_flush)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_io(context, |state| &state.writer, IO::poll_shutdown)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.poll_io(context, |state| &state.writer, |io, context| io.poll_write_vectored(context, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.io.as_ref().is_some_and(IO::is_write_vectored)
    }
}
