//! [`Prefixes`]: the keys whose blocking pops are redelivered. The log and snapshots have its text, from level 7 on.

use std::fmt;
use std::sync::Arc;

/// Maximum bytes of all prefixes.
const MAX_BYTES: usize = 4_096;

/// Prefixes of keys, separated by commas. None of them is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Prefixes(Arc<str>);

impl Prefixes {
    /// Reads a list whose items are separated by commas or spaces.
    pub(crate) fn parse(text: &[u8]) -> Result<Prefixes, String> {
        let text = str::from_utf8(text).map_err(|_| "prefixes must be UTF-8")?;
        let items = text.split(|c: char| c == ',' || c.is_whitespace()).filter(|item| !item.is_empty());
        let text = items.collect::<Vec<_>>().join(",");
        if text.len() > MAX_BYTES {
            return Err(format!("prefixes may have at most {MAX_BYTES} bytes in all"));
        }
        if text.contains('*') {
            return Err("a prefix is no pattern: leave out the *".to_owned());
        }
        Ok(Prefixes(text.into()))
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn covers(&self, key: &[u8]) -> bool {
        self.0.split_terminator(',').any(|prefix| key.starts_with(prefix.as_bytes()))
    }
}

impl fmt::Display for Prefixes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
