//! Everything that a script can configure. Each run starts with the defaults.

use crate::engine::commands::protocol::Protocol;

/// The settings of one run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settings {
    /// The protocol of replies to `redis.call`.
    pub(super) protocol: Protocol,
    /// The state of `math.random`, from its first use on.
    pub(super) random: Option<u64>,
    /// The number of calls to `redis.log`.
    pub(super) log_lines: usize,
    pub(super) json: JsonSettings,
}

/// The options of `cjson`. A switch holds the position of its word in `off`, `on`, `null`.
#[derive(Clone, Copy, Debug)]
pub(super) struct JsonSettings {
    pub(super) sparse_convert: usize,
    pub(super) sparse_ratio: usize,
    pub(super) sparse_safe: usize,
    pub(super) encode_depth: usize,
    pub(super) decode_depth: usize,
    pub(super) precision: usize,
    pub(super) keep_buffer: usize,
    pub(super) encode_invalid: usize,
    pub(super) decode_invalid: usize,
}

impl Default for JsonSettings {
    fn default() -> JsonSettings {
        JsonSettings {
            sparse_convert: 0,
            sparse_ratio: 2,
            sparse_safe: 10,
            encode_depth: 1000,
            decode_depth: 1000,
            precision: 14,
            keep_buffer: 1,
            encode_invalid: 0,
            decode_invalid: 1,
        }
    }
}
