//! Counts the bytes that this process receives and sends, without those that TLS adds.

use std::sync::atomic::{AtomicU64, Ordering};

use super::metrics::{NETWORK_RECEIVED, NETWORK_SENT, Sheet};

/// The traffic of one protocol. It has a cache line of its own, because other threads serve the other protocols.
#[repr(align(64))]
pub(crate) struct Network {
    protocol: &'static str,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

/// Includes gRPC, which shares the port.
pub(crate) static HTTP: Network = Network::new("http");
pub(crate) static RESP: Network = Network::new("resp");
pub(crate) static PEER: Network = Network::new("peer");

impl Network {
    const fn new(protocol: &'static str) -> Network {
        Network { protocol, received_bytes: AtomicU64::new(0), sent_bytes: AtomicU64::new(0) }
    }

    pub(crate) fn receive(&self, bytes: usize) {
        if bytes > 0 {
            self.received_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        }
    }

    pub(crate) fn received_bytes(&self) -> u64 {
        self.received_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn sent_bytes(&self) -> u64 {
        self.sent_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn send(&self, bytes: usize) {
        self.sent_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

pub(crate) fn write(sheet: &mut Sheet) {
    for Network { protocol, received_bytes, sent_bytes } in [&HTTP, &RESP, &PEER] {
        sheet.count(&NETWORK_RECEIVED, &[protocol], received_bytes.load(Ordering::Relaxed));
        sheet.count(&NETWORK_SENT, &[protocol], sent_bytes.load(Ordering::Relaxed));
    }
}
