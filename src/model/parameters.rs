//! Parameters: numbers that CONFIG SET stores for the whole cluster. From level 5 on.
//!
//! A parameter without a value leaves each node to its own configuration.

/// A replicated number. The discriminants are its code in the log and in snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parameter {
    /// SLOWLOG records commands that take this many microseconds; -1: none.
    SlowMicros = 0,
    /// Maximum entries of SLOWLOG.
    SlowEntries = 1,
    /// A Redis connection is closed after this many idle seconds; 0: never.
    IdleSeconds = 2,
    /// Maximum milliseconds of a script; 0: the longest possible time.
    ScriptMillis = 3,
    /// Has a value once an admin or the configuration has named the eviction policy of this shard.
    PolicyNamed = 4,
    /// 0 if plain ports reject CLUSTER. From level 8 on.
    AnnounceCluster = 5,
}

impl Parameter {
    pub(crate) const ALL: [Parameter; 6] = [
        Parameter::SlowMicros,
        Parameter::SlowEntries,
        Parameter::IdleSeconds,
        Parameter::ScriptMillis,
        Parameter::PolicyNamed,
        Parameter::AnnounceCluster,
    ];

    /// The values that Redis accepts.
    pub(crate) const fn range(self) -> std::ops::RangeInclusive<i64> {
        match self {
            Parameter::SlowMicros => -1..=i64::MAX,
            Parameter::AnnounceCluster => 0..=1,
            Parameter::IdleSeconds => 0..=i32::MAX as i64,
            Parameter::SlowEntries | Parameter::ScriptMillis | Parameter::PolicyNamed => 0..=i64::MAX,
        }
    }

    /// Appends its code, and its value in 8 little-endian bytes if it has one.
    pub(super) fn encode(self, value: Option<i64>, out: &mut Vec<u8>) {
        out.push(self as u8);
        out.extend(value.iter().flat_map(|value| value.to_le_bytes()));
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<(Parameter, Option<i64>)> {
        let (code, value) = bytes.split_first()?;
        let parameter = *Parameter::ALL.get(usize::from(*code))?;
        if value.is_empty() {
            return Some((parameter, None));
        }
        let value = i64::from_le_bytes(value.try_into().ok()?);
        parameter.range().contains(&value).then_some((parameter, Some(value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::RegistryChange;

    /// Goal: the encoding never changes, and neither an unknown code nor a value out of range decodes.
    #[test]
    fn parameters_keep_their_encoding() {
        let cases: [(_, &[u8]); 4] = [
            (
                RegistryChange::Parameter(Parameter::SlowMicros, Some(-1)),
                b"\x10\0\xff\xff\xff\xff\xff\xff\xff\xff",
            ),
            (RegistryChange::Parameter(Parameter::IdleSeconds, Some(258)), b"\x10\x02\x02\x01\0\0\0\0\0\0"),
            (RegistryChange::announce_cluster(true), b"\x10\x05\x01\0\0\0\0\0\0\0"),
            (RegistryChange::Parameter(Parameter::ScriptMillis, None), b"\x10\x03"),
        ];
        for (change, bytes) in cases {
            assert_eq!(change.encode(), bytes);
            assert_eq!(RegistryChange::decode(bytes), Some(change));
        }
        for bytes in [&b"\x10"[..], b"\x10\x06", b"\x10\x02\x01", b"\x10\x02\xff\xff\xff\xff\xff\xff\xff\xff"]
        {
            assert_eq!(RegistryChange::decode(bytes), None);
        }
    }
}
