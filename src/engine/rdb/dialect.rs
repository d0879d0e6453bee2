//! [`Dialect`]: the form of a file that a given server reads.

use serde::{Deserialize, Serialize};

use super::code::*;
use super::file::read;
use super::item::{Error, Item};

/// The servers that a file is for. Their formats differ in streams, in the deadlines of hash fields, and in listpacks.
/// The names of the variants are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Dialect {
    /// Redis from 5. It has no functions, and no counters of streams.
    Redis5,
    /// Redis from 7.0. It has no active time of consumers.
    Redis7,
    /// Redis from 7.2 and every Valkey. With a deadline of a field, only Redis from 7.4 loads it.
    Common,
    /// Redis from 7.4.
    Redis,
    /// Redis from 8.8.
    Redis88,
    /// Every Valkey.
    Valkey7,
    /// Valkey from 9.
    Valkey,
    /// Valkey from 9.1.
    Valkey91,
}

impl Dialect {
    /// The dialect of the server that has written a file with this start. `None` if the file does not name it.
    pub(crate) fn of_writer(mut start: &[u8]) -> Option<Dialect> {
        let mut found = None;
        // The names precede all keys, so the rest of the file does not matter.
        _ = read(&mut start, &mut |item| {
            let Item::Aux(name, version) = item else { return Err(Error::Stopped) };
            // Valkey may also name a version of Redis.
            if found.is_none() || name == b"valkey-ver" {
                found = Dialect::of_server(name, version);
            }
            Ok(())
        });
        found
    }

    fn of_server(name: &[u8], version: &[u8]) -> Option<Dialect> {
        let mut numbers = str::from_utf8(version).ok()?.split('.').map(|number| number.parse::<u32>().ok());
        Some(match (name, numbers.next()??, numbers.next()??) {
            (b"redis-ver", ..7, _) => Dialect::Redis5,
            (b"redis-ver", 7, ..2) => Dialect::Redis7,
            (b"redis-ver", 7, ..4) => Dialect::Common,
            (b"redis-ver", 7, _) | (b"redis-ver", 8, ..8) => Dialect::Redis,
            (b"redis-ver", ..) => Dialect::Redis88,
            (b"valkey-ver", ..9, _) => Dialect::Valkey7,
            (b"valkey-ver", 9, 0) => Dialect::Valkey,
            (b"valkey-ver", ..) => Dialect::Valkey91,
            _ => return None,
        })
    }

    /// The nearest dialect that has functions.
    pub(crate) fn with_functions(self) -> Dialect {
        if self == Dialect::Redis5 { Dialect::Redis7 } else { self }
    }

    /// The nearest dialect that has deadlines of hash fields.
    pub(crate) fn with_field_deadlines(self) -> Dialect {
        match self {
            Dialect::Redis5 | Dialect::Redis7 | Dialect::Common => Dialect::Redis,
            Dialect::Valkey7 => Dialect::Valkey,
            _ => self,
        }
    }

    pub(crate) fn oldest_reader(self) -> &'static str {
        match self {
            Dialect::Redis5 => "Redis 5",
            Dialect::Redis7 => "Redis 7.0",
            Dialect::Common => "Redis 7.2",
            Dialect::Redis => "Redis 7.4",
            Dialect::Redis88 => "Redis 8.8",
            Dialect::Valkey7 => "Valkey 7.2",
            Dialect::Valkey => "Valkey 9",
            Dialect::Valkey91 => "Valkey 9.1",
        }
    }

    pub(super) fn header(self) -> String {
        let version = match self {
            Dialect::Redis5 => VERSION_STREAMS,
            Dialect::Redis7 => VERSION_FUNCTIONS,
            Dialect::Common | Dialect::Valkey7 => VERSION_COMMON,
            Dialect::Redis | Dialect::Redis88 => VERSION_REDIS,
            Dialect::Valkey | Dialect::Valkey91 => return format!("VALKEY{VERSION_VALKEY:03}"),
        };
        format!("REDIS{version:04}")
    }

    pub(super) fn stream_type(self) -> u8 {
        match self {
            Dialect::Redis5 => STREAM_1,
            Dialect::Redis7 => STREAM_2,
            _ => STREAM_3,
        }
    }

    /// Whether some lengths in a listpack have a leading zero. Each server accepts only its own form.
    pub(super) fn pads_lengths(self) -> bool {
        !matches!(self, Dialect::Redis88 | Dialect::Valkey91)
    }
}
