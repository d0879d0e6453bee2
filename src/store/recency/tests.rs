//! Eviction rules.
