//! Readings of the store after each entry, which need no lock: every Redis command reads a parameter.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::Relaxed};

use super::flushes::Flushes;
use crate::engine::store::Store;
use crate::model::Parameter;

/// Stands for no value. It is in the range of no parameter.
const UNSET: i64 = i64::MIN;

/// The parameters after the last applied entry, and the memory of the store.
#[derive(Default)]
pub(crate) struct Readings {
    parameters: [AtomicI64; Parameter::ALL.len()],
    /// The most accounted bytes after any entry, since the start or since CONFIG RESETSTAT.
    pub(crate) peak_bytes: AtomicU64,
    bytes: AtomicU64,
    max_bytes: AtomicU64,
    is_cache: AtomicBool,
    side_bytes: AtomicU64,
    pub(crate) flushes: Arc<Flushes>,
}

impl Readings {
    pub(super) fn of(store: &Store) -> Readings {
        let readings = Readings::default();
        readings.follow(store);
        readings
    }

    pub(super) fn follow(&self, store: &Store) {
        let bytes = store.bytes();
        self.peak_bytes.fetch_max(bytes, Relaxed);
        self.bytes.store(bytes + store.pops().bytes(), Relaxed);
        self.max_bytes.store(store.settings().max_bytes, Relaxed);
        self.is_cache.store(store.is_cache(), Relaxed);
        self.side_bytes.store(store.side_bytes() as u64, Relaxed);
        for (parameter, copy) in Parameter::ALL.into_iter().zip(&self.parameters) {
            copy.store(store.registry().parameter(parameter).unwrap_or(UNSET), Relaxed);
        }
    }

    /// The accounted bytes of the keys and the held pops.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// Their limit; 0 if there is none.
    pub(crate) fn max_bytes(&self) -> u64 {
        self.max_bytes.load(Relaxed)
    }

    /// See [`Store::is_cache`].
    pub(crate) fn is_cache(&self) -> bool {
        self.is_cache.load(Relaxed)
    }

    /// See [`Store::side_bytes`].
    pub(crate) fn side_bytes(&self) -> u64 {
        self.side_bytes.load(Relaxed)
    }

    pub(crate) fn parameter(&self, parameter: Parameter) -> Option<i64> {
        Some(self.parameters[parameter as usize].load(Relaxed)).filter(|value| *value != UNSET)
    }
}
