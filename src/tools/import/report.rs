//! The result of an import.

/// A key, a database or another part of the source that the target lacks.
pub(crate) struct Omission {
    pub(crate) database: Option<u32>,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) reason: String,
}

/// Counts of keys, and all omissions.
#[derive(Default)]
pub(crate) struct Report {
    pub(crate) copied: u64,
    /// Keys that the target had before, with the same value and deadline.
    pub(crate) skipped: u64,
    /// Keys that the final comparison found equal.
    pub(crate) verified: u64,
    pub(crate) only_in_target: u64,
    pub(crate) omissions: Vec<Omission>,
    pub(crate) warnings: Vec<String>,
}

impl Report {
    /// Lists a part of the source that is no key.
    pub(super) fn omit(&mut self, reason: String) {
        self.omissions.push(Omission { database: None, key: None, reason });
    }

    pub(super) fn omit_key(&mut self, database: u64, key: &[u8], reason: &str) {
        // The error of a node names the setting as Redis does.
        let reason = reason.replace("proto-max-bulk-len", "store.max_value_bytes");
        self.omissions.push(Omission { database: database.try_into().ok(), key: Some(key.to_vec()), reason });
    }
}
