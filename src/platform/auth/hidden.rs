//! Keeps secrets out of logs.

use std::fmt;

/// A secret, such as a typed password or the text of a token. `Debug` does not print it, so a type that holds one
/// can derive `Debug`.
#[derive(Clone, Default)]
pub(crate) struct Hidden<T>(pub(crate) T);

impl<T> fmt::Debug for Hidden<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("hidden")
    }
}

impl From<String> for Hidden<String> {
    fn from(text: String) -> Hidden<String> {
        Hidden(text)
    }
}

impl From<&str> for Hidden<String> {
    fn from(text: &str) -> Hidden<String> {
        Hidden(text.to_owned())
    }
}
