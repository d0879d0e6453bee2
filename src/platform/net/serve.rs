//! Accepts and serves the connections of a listener until it is stopped.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connection_watch::{Timeouts, Watch, Watches};
use super::listener::{Arrival, Listener, Stream};
use crate::platform::boxed::boxed;

/// First and longest delay after a failed accept.
const BACK_OFF: (Duration, Duration) = (Duration::from_millis(5), Duration::from_secs(1));

/// How often a connection without a place checks whether one can be freed.
const FREE_PLACE_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum connections that are being turned away. Each takes a file descriptor beyond the limit of its listener.
const MAX_FAREWELLS: usize = 8;

/// The limits of a listener.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Most connections at a time.
    pub(crate) connections: usize,
    /// Time limits of each connection.
    pub(crate) timeouts: Timeouts,
    /// The answer to a client that finds no place. `None`: the client gets the place of an idle connection,
    /// or waits.
    pub(crate) farewell: Option<&'static [u8]>,
}

/// A protocol, which serves one connection at a time.
pub(crate) trait Protocol: Send + Sync + 'static {
    /// Serves a connection until the client or the protocol ends it. It must report its phases to `watch`. It
    /// must end at once when [`Watch::ended`] or [`Stopping::cut`] returns, and after the present request
    /// when [`Stopping::begun`] returns.
    fn converse<S: Stream>(
        &self,
        stream: S,
        remote: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) -> impl Future<Output = ()> + Send;

    /// Called for each client that found no place.
    fn turned_away(&self) {}

    /// The idle timeout, if it was changed after the listener started. It also limits the time for a head.
    fn idle_timeout(&self) -> Option<Duration> {
        None
    }
}

/// Tells connections that the listener stops, or that the node wants its clients to go elsewhere.
#[derive(Clone, Default)]
pub(crate) struct Stopping {
    begun: CancellationToken,
    cut: CancellationToken,
    dismissal: Arc<Notify>,
}

impl Stopping {
    /// Waits until idle connections must end, and busy ones after their request.
    pub(crate) async fn begun(&self) {
        tokio::select! {
            () = self.begun.cancelled() => {}
            () = self.dismissal.notified() => {}
        }
    }

    /// Whether the listener stops.
    pub(crate) fn has_begun(&self) -> bool {
        self.begun.is_cancelled()
    }

    /// Waits until all connections must end at once.
    pub(crate) async fn cut(&self) {
        self.cut.cancelled().await;
    }
}

/// Accepts connections until `stop` completes. Then accepts no more, and lets present requests finish for at
/// most `patience`. Each notice of `dismissal` ends the present connections in the same way, and later ones are
/// served.
pub(crate) async fn serve<L: Listener, P: Protocol>(
    listener: L,
    limits: Limits,
    protocol: P,
    dismissal: Arc<Notify>,
    stop: impl Future<Output = ()>,
    patience: Duration,
) {
    let protocol = Arc::new(protocol);
    let stopping = Stopping { dismissal, ..Stopping::default() };
    let tracker = TaskTracker::new();
    let watches = Arc::new(Watches::new(limits.timeouts));
    tokio::select! {
        () = stop => {}
        () = accept_all(listener, limits, &watches, &protocol, &stopping, &tracker) => {}
        () = watches.sweep(|| protocol.idle_timeout()) => {}
    }
    stopping.begun.cancel();
    watches.stop();
    tracker.close();
    let ended = async {
        tokio::select! {
            () = tracker.wait() => {}
            () = watches.sweep(|| protocol.idle_timeout()) => {}
        }
    };
    if timeout(patience, ended).await.is_err() {
        stopping.cut.cancel();
        tracker.wait().await;
    }
}

/// Accepts connections. Never returns.
async fn accept_all<L: Listener, P: Protocol>(
    listener: L,
    limits: Limits,
    watches: &Arc<Watches>,
    protocol: &Arc<P>,
    stopping: &Stopping,
    tracker: &TaskTracker,
) {
    let places = Arc::new(Semaphore::new(limits.connections));
    let farewells = Arc::new(Semaphore::new(MAX_FAREWELLS));
    'accept: loop {
        let opening = accept(&listener).await;
        let place = loop {
            if let Ok(place) = Arc::clone(&places).try_acquire_owned() {
                break place;
            }
            if let Some(farewell) = limits.farewell {
                protocol.turned_away();
                let turn = Arc::clone(&farewells).acquire_owned().await;
                tracker.spawn(boxed(async move {
                    _ = timeout(BACK_OFF.1, turn_away(opening, farewell)).await;
                    drop(turn);
                }));
                continue 'accept;
            }
            if watches.make_room() {
                protocol.turned_away();
            }
            if let Ok(Ok(place)) = timeout(FREE_PLACE_INTERVAL, Arc::clone(&places).acquire_owned()).await {
                break place;
            }
        };
        let watched = watches.add();
        let protocol = Arc::clone(protocol);
        let stopping = stopping.clone();
        tracker.spawn(boxed(async move {
            let opened = tokio::select! {
                biased;
                // An error in a handshake concerns only the client, who sees it.
                opened = opening => opened.ok(),
                () = watched.watch.ended() => None,
                () = stopping.begun() => None,
            };
            if let Some((stream, remote)) = opened {
                protocol.converse(stream, remote, Arc::clone(&watched.watch), stopping).await;
            }
            drop((watched, place));
        }));
    }
}

/// Answers a client that finds no place.
async fn turn_away<S: Stream>(opening: Arrival<S>, farewell: &'static [u8]) -> io::Result<()> {
    let (mut stream, _) = opening.await?;
    stream.write_all(farewell).await?;
    stream.shutdown().await
}

/// Accepts the next connection. Waits if the system lacks resources for one.
async fn accept<L: Listener>(listener: &L) -> Arrival<L::Stream> {
    let mut wait = BACK_OFF.0;
    loop {
        match listener.accept_client().await {
            Ok(accepted) => return accepted,
            Err(error) if is_of_one_connection(&error) => {}
            Err(error) => {
                tracing::warn!(%error, wait_ms = wait.as_millis() as u64, "cannot accept connections");
                tokio::time::sleep(wait).await;
                wait = (wait * 2).min(BACK_OFF.1);
            }
        }
    }
}

/// Whether an error concerns only the connection that was about to be accepted.
fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset | Interrupted)
}
