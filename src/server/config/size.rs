//! Sizes in bytes: `67108864`, `64MiB`, `1 GiB`, `10MB`.

use std::str::FromStr;

use crate::platform::text::parse_size;

pub(super) const WANTED: &str =
    "expected a size: a number of bytes, or a number with KiB, MiB, GiB, TiB, KB, MB, GB or TB";

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Size(pub(crate) u64);

impl FromStr for Size {
    type Err = String;

    fn from_str(text: &str) -> Result<Size, String> {
        parse_size(text).map(Size).ok_or_else(|| WANTED.to_owned())
    }
}
