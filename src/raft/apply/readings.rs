//! Readings of the store after each entry, which need no lock: every Redis command reads a parameter.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

use crate::model::Parameter;
use crate::store::Store;

/// Stands for no value. It is in the range of no parameter.
const UNSET: i64 = i64::MIN;

/// The parameters after the last applied entry, and the peak of the memory.
#[derive(Default)]
pub(crate) struct Readings {
    parameters: [AtomicI64; Parameter::ALL.len()],
    /// The most accounted bytes after any entry, since the start or since CONFIG RESETSTAT.
    pub(crate) peak_bytes: AtomicU64,
}

impl Readings {
    pub(super) fn of(store: &Store) -> Readings {
        let readings = Readings::default();
        readings.follow(store);
        readings
    }

    pub(super) fn follow(&self, store: &Store) {
        self.peak_bytes.fetch_max(store.bytes(), Relaxed);
        for (parameter, copy) in Parameter::ALL.into_iter().zip(&self.parameters) {
            copy.store(store.registry().parameter(parameter).unwrap_or(UNSET), Relaxed);
        }
    }

    pub(crate) fn parameter(&self, parameter: Parameter) -> Option<i64> {
        Some(self.parameters[parameter as usize].load(Relaxed)).filter(|value| *value != UNSET)
    }
}
