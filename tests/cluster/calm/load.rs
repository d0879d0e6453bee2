//! Clients that write at a constant rate.
//!
//! The cost of a write depends on the number of writes in a log entry. With several clients that number depends on how busy
//! the machine is: five unoptimised nodes on two cores put 1.5 writes into an entry, three nodes only one, and a write then
//! cost a fifth more. One client waits for each answer, so each of its writes is an entry.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::harness::http::Connection;

/// Time between two writes of all clients together.
const PACE: Duration = Duration::from_millis(10);

/// A client that is behind by more than this does not make up for it.
const LATE: Duration = Duration::from_millis(500);

/// How long an answer is waited for.
const ANSWER: Duration = Duration::from_secs(8);

/// Keys of each client.
const KEYS: u32 = 100;

/// Length of the values.
const VALUE_BYTES: usize = 100;

/// A running load.
pub(crate) struct Load {
    written: Arc<AtomicU64>,
    writers: Vec<(Sender<()>, JoinHandle<()>)>,
}

impl Load {
    /// So many clients write to these nodes from now on; one that is refused goes on to the next node.
    pub(crate) fn on(addresses: &[SocketAddr], writers: u32) -> Load {
        let written = Arc::<AtomicU64>::default();
        let writers = (0..writers).map(|writer| {
            let (addresses, written) = (addresses.to_vec(), Arc::clone(&written));
            let (stop, ticks) = channel();
            // They do not write all at the same moment.
            let (first, pace) = (Instant::now() + PACE * writer, PACE * writers);
            (stop, std::thread::spawn(move || write(writer, &addresses, (first, pace), &written, &ticks)))
        });
        let writers = writers.collect();
        Load { written, writers }
    }

    /// Writes that were acknowledged so far.
    pub(crate) fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// Ends it when every client has its answer.
    pub(crate) fn stop(self) {
        let writers: Vec<_> = self.writers.into_iter().map(|(_stop, writer)| writer).collect();
        writers.into_iter().for_each(|writer| writer.join().expect("a client does not panic"));
    }
}

fn write(
    writer: u32,
    addresses: &[SocketAddr],
    (first, pace): (Instant, Duration),
    written: &AtomicU64,
    ticks: &Receiver<()>,
) {
    let (mut next, mut connection, mut tries) = (first, None, writer as usize);
    for n in 0.. {
        let rest = next.saturating_duration_since(Instant::now());
        if ticks.recv_timeout(rest) == Err(RecvTimeoutError::Disconnected) {
            return;
        }
        next = (next + pace).max(Instant::now().checked_sub(LATE).unwrap_or(next));
        let open = || Connection::try_open_for(addresses[tries % addresses.len()], ANSWER);
        let mut with = connection.take().or_else(open);
        let path = format!("/v1/kv/calm-{writer}-{}", n % KEYS);
        let answer = with.as_mut().and_then(|with| with.try_send("PUT", &path, &[], &[b'v'; VALUE_BYTES]));
        if answer.is_some_and(|answer| matches!(answer.status, 200 | 201)) {
            written.fetch_add(1, Ordering::Relaxed);
            connection = with;
        } else {
            tries += 1;
        }
    }
}
