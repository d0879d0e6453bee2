//! Limits that hold for every request, whatever the settings.

use std::time::Duration;

/// A write that is delayed for this long runs only if its client is still connected. After a shorter delay, a closed
/// connection more likely belongs to a client that wants no reply than to one that has timed out.
pub(crate) const MAX_UNCHECKED_DELAY: Duration = Duration::from_millis(500);

/// Longest prefix of a search, and longest key in data below the floor, in bytes.
pub const MAX_KEY_BYTES: usize = 4_096;

/// Longest key. Events and held pops store its length in two bytes.
pub(crate) const MAX_LONG_KEY_BYTES: usize = u16::MAX as usize;

/// The setting `max_value_bytes` in [`Settings::default`](super::Settings): 8 MiB.
pub(crate) const DEFAULT_MAX_VALUE_BYTES: u64 = 8 << 20;

/// Largest value of a transaction, with room for its key and framing.
pub const MAX_VALUE_BYTES: u64 = (16 << 20) - (64 << 10);

/// Largest value that `max_value_bytes` can allow. A value above [`MAX_VALUE_BYTES`] is long: it
/// travels in parts.
pub(crate) const MAX_LONG_VALUE_BYTES: u64 = 100 << 20;

/// Most arguments of a Redis command.
pub(crate) const MAX_ARGUMENTS: usize = 1 << 20;

/// Most commands in one transaction.
pub const MAX_TRANSACTION_COMMANDS: usize = 10_000;

/// Most bytes of keys and values in one transaction: 16 MiB.
pub(crate) const MAX_TRANSACTION_BYTES: usize = 16 << 20;

/// The maximum number of placement rules, and the maximum length of a rule's prefix.
pub(crate) const MAX_RULES: usize = 1_024;
pub(crate) const MAX_RULE_PREFIX_BYTES: usize = 256;

/// Most encoded bytes of the mutations of a round, and of the commands that a client sends to one. It leaves a
/// transaction of the largest size room for its framing, and fits into a peer message.
pub(crate) const MAX_ROUND_BYTES: usize = MAX_TRANSACTION_BYTES + (512 << 10);

/// Most accounted bytes of a result that a command stores, and most bytes that a transaction or a script writes.
pub(crate) const MAX_RESULT_BYTES: usize = 128 << 20;

/// As [`MAX_ROUND_BYTES`], for a round that is staged over several log entries.
pub(crate) const MAX_STAGED_BYTES: usize = MAX_RESULT_BYTES + (512 << 10);

/// Last deadline that can be set, and the longest time to live: 2^53 - 1 ms, exact in every JSON reader.
pub const MAX_DEADLINE_MS: u64 = (1 << 53) - 1;

/// Most items in one page of a scan.
pub(crate) const MAX_SCAN_ITEMS: usize = 10_000;

/// Bytes of keys and values after which a page of a scan ends: 1 MiB. One item at least is in it.
pub(crate) const MAX_SCAN_BYTES: usize = 1 << 20;

/// Most slots that one page of a scan visits, under one hold of the lock.
pub(crate) const MAX_SCAN_SLOTS: usize = 10_000;

/// Longest channel: the notification channel of the longest key fits.
pub(crate) const MAX_CHANNEL_BYTES: usize = MAX_LONG_KEY_BYTES + 64;

/// Longest pattern of channels. Matching takes time in the product of both lengths.
pub(crate) const MAX_PATTERN_BYTES: usize = MAX_KEY_BYTES + 64;

/// Longest script or library.
pub(crate) const MAX_SCRIPT_BYTES: usize = 1 << 20;

/// Most accounted bytes of all libraries. They fit into one log entry, one block of a snapshot and one argument.
pub(crate) const MAX_LIBRARY_BYTES: usize = 8 << 20;

/// Longest name of a user.
pub(crate) const MAX_NAME_BYTES: usize = 128;

/// Longest PHC string of a password's hash.
pub(super) const MAX_PASSWORD_HASH_BYTES: usize = 256;

/// Most key prefixes that a user or a token can be limited to.
pub(super) const MAX_GRANTS: usize = 32;

/// Longest of these prefixes.
pub(crate) const MAX_PREFIX_BYTES: usize = 512;

/// Longest name of a session or a token.
pub(crate) const MAX_LABEL_BYTES: usize = 200;

/// Most bytes of values that one request reads or computes: 128 MiB. A short request can name a long value many times.
pub const MAX_READ_BYTES: u64 = 128 << 20;

/// Longest hash field together with its value.
pub(crate) const MAX_FIELD_BYTES: usize = MAX_LONG_VALUE_BYTES as usize + (32 << 10);

/// Most bytes of the commands that a client sends to a round: a full request, with the lengths of its words.
pub(crate) const MAX_BATCH_BYTES: usize = MAX_ROUND_BYTES + MAX_RESULT_BYTES;
