//! The errors of library functions, before they become Lua values.

use mlua::{Lua, Table, Value};

use super::host::Stop;

/// The result of a library function.
pub(super) type Fallible<T> = Result<T, Fault>;

/// An error of a library function.
#[derive(Debug)]
pub(super) enum Fault {
    /// Ends the script.
    Stop(Stop),
    /// A message that gets the caller's line as a prefix.
    Text(String),
    /// A message without a prefix.
    Bare(String),
    /// A bad argument: its position from 1, and the reason.
    Argument(usize, String),
    /// An error table of the `redis` library. The text has no code.
    Reply(&'static str),
    /// Any value, raised as it is.
    Value(Value),
}

impl Fault {
    pub(super) fn text(text: &str) -> Fault {
        Fault::Text(text.to_owned())
    }

    pub(super) fn argument(position: usize, reason: &str) -> Fault {
        Fault::Argument(position, reason.to_owned())
    }
}

impl From<Stop> for Fault {
    fn from(stop: Stop) -> Fault {
        Fault::Stop(stop)
    }
}

impl From<mlua::Error> for Fault {
    fn from(error: mlua::Error) -> Fault {
        match error {
            mlua::Error::CallbackError { cause, .. } => Fault::from((*cause).clone()),
            mlua::Error::MemoryError(_) => Fault::Stop(Stop::Memory),
            mlua::Error::StackError => {
                Fault::Bare("stack overflow (too many arguments or results)".to_owned())
            }
            mlua::Error::RuntimeError(text) => {
                Fault::Bare(text.split("\nstack traceback:").next().unwrap_or_default().to_owned())
            }
            error => {
                tracing::error!(%error, "the script interpreter failed");
                Fault::Stop(Stop::Host)
            }
        }
    }
}

/// The table `{err = "CODE text"}`. A text of one word gets the code `ERR`.
pub(super) fn error_table(lua: &Lua, text: &[u8]) -> mlua::Result<Table> {
    let text = before_nul(text);
    let space = text.iter().position(|&byte| byte == b' ');
    let (code, mut message) = space.map_or((&b"ERR"[..], text), |at| (&text[..at], &text[at + 1..]));
    while let [b'\r' | b'\n', rest @ ..] | [rest @ .., b'\r' | b'\n'] = message {
        message = rest;
    }
    let table = lua.create_table()?;
    table.raw_set("err", lua.create_string([code, b" ", message].concat())?)?;
    Ok(table)
}

/// The bytes before the first zero. Redis and Lua read some texts as C strings.
pub(super) fn before_nul(text: &[u8]) -> &[u8] {
    text.split(|&byte| byte == 0).next().unwrap_or_default()
}
