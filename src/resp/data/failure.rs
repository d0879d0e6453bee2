//! The errors of commands, in the words of Redis: clients match on them.

use std::borrow::Cow;

use crate::model::{KeyError, Outcome};
use crate::resp::wire::Request;
use crate::service::{self, Code};

/// The text of an error reply: a code in capitals, and what is wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure(Cow<'static, str>);

impl Failure {
    /// The options of a command make no sense.
    pub(crate) const SYNTAX: Failure = Failure::of("ERR syntax error");
    /// A word or a value is no integer.
    pub(crate) const NOT_AN_INTEGER: Failure = Failure::of("ERR value is not an integer or out of range");
    /// There is no key to work on.
    pub(crate) const NO_SUCH_KEY: Failure = Failure::of("ERR no such key");
    /// The value would be longer than the store takes.
    pub(crate) const TOO_LONG: Failure =
        Failure::of("ERR string exceeds maximum allowed size (proto-max-bulk-len)");

    /// The client has not logged in, or its login has ended.
    pub(crate) const NO_LOGIN: Failure = Failure::of("NOAUTH Authentication required.");
    /// No user has this name and password.
    pub(crate) const WRONG_PASSWORD: Failure =
        Failure::of("WRONGPASS invalid username-password pair or user is disabled.");
    /// The user may call the command, but not with these keys.
    const NO_ACCESS: Failure = Failure::of("NOPERM No permissions to access a key");

    /// A fixed text.
    pub(crate) const fn of(text: &'static str) -> Failure {
        Failure(Cow::Borrowed(text))
    }

    /// A text that depends on the request.
    pub(crate) fn new(text: String) -> Failure {
        Failure(Cow::Owned(text))
    }

    /// A command with too few or too many words. `name` is `get`, or `client|list`.
    pub(crate) fn arity(name: &str) -> Failure {
        Failure::new(format!("ERR wrong number of arguments for '{name}' command"))
    }

    /// A subcommand with too many words.
    pub(crate) fn usage(request: &Request<'_>) -> Failure {
        let word = |at| String::from_utf8_lossy(request.word(at)).into_owned();
        let (sub, command) = (word(1), word(0).to_uppercase());
        let text =
            format!("ERR unknown subcommand or wrong number of arguments for '{sub}'. Try {command} HELP.");
        Failure::new(text)
    }

    /// The code in metrics for an error reply that begins with `word`.
    pub(crate) fn code_of(word: &[u8]) -> Code {
        match word {
            b"OOM" => Code::OutOfMemory,
            b"TRYAGAIN" | b"CLUSTERDOWN" => Code::NoLeader,
            b"LOADING" => Code::Unavailable,
            b"MISCONF" => Code::OutOfDisk,
            b"UNKNOWN" => Code::UnknownOutcome,
            b"NOAUTH" | b"WRONGPASS" => Code::Unauthenticated,
            b"NOPERM" => Code::Forbidden,
            _ => Code::InvalidArgument,
        }
    }

    /// The text of the reply.
    pub(crate) fn text(&self) -> &str {
        &self.0
    }

    /// The first word of the text: a code in capitals.
    pub(crate) fn word(&self) -> &[u8] {
        self.0.split(' ').next().unwrap_or_default().as_bytes()
    }

    /// The error that an outcome stands for, if any.
    pub(crate) fn of_outcome(outcome: &Outcome) -> Option<Failure> {
        Some(match outcome {
            Outcome::NotAnInteger => Failure::NOT_AN_INTEGER,
            Outcome::Overflow => Failure::of("ERR increment or decrement would overflow"),
            Outcome::ValueTooLarge => Failure::TOO_LONG,
            Outcome::OutOfMemory => service::Error::OutOfMemory.into(),
            Outcome::Aborted => service::Error::Internal.into(),
            Outcome::Denied(denial) => service::Error::from(*denial).into(),
            _ => return None,
        })
    }
}

impl From<KeyError> for Failure {
    fn from(error: KeyError) -> Failure {
        Failure::new(format!("ERR {error}"))
    }
}

impl From<service::Error> for Failure {
    /// Uses the codes on which clients retry (`TRYAGAIN`, `CLUSTERDOWN`, `LOADING`) only if nothing was changed.
    fn from(error: service::Error) -> Failure {
        let code = match error.code() {
            _ if error == service::Error::WrongPassword => return Failure::WRONG_PASSWORD,
            _ if error == service::Error::CUT_OFF => "CLUSTERDOWN",
            Code::Unauthenticated => return Failure::NO_LOGIN,
            Code::Forbidden => return Failure::NO_ACCESS,
            Code::OutOfMemory => {
                return Failure::of("OOM command not allowed when used memory > 'maxmemory'.");
            }
            Code::ValueTooLarge => return Failure::TOO_LONG,
            Code::NoLeader | Code::Overloaded => "TRYAGAIN",
            Code::Unavailable => "LOADING",
            Code::OutOfDisk => "MISCONF",
            Code::UnknownOutcome => "UNKNOWN",
            _ => "ERR",
        };
        Failure::new(format!("{code} {error}"))
    }
}
