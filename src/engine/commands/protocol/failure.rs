//! The errors of commands, in the words of Redis: clients match on them.

use std::borrow::Cow;

use super::request::Request;
use crate::engine::store::Fault;
use crate::model::code::Code;
use crate::model::{Denial, KeyError, Outcome};

/// An error reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    /// Its meaning, for the front-ends that do not speak RESP.
    pub(crate) code: Code,
    /// A word in capitals, and what is wrong.
    text: Cow<'static, str>,
}

impl Failure {
    /// The options of a command make no sense.
    pub(crate) const SYNTAX: Failure = Failure::of("ERR syntax error");
    /// A word or a value is no integer.
    pub(crate) const NOT_AN_INTEGER: Failure = Failure::of("ERR value is not an integer or out of range");
    /// A word or a value is no floating-point number.
    pub(crate) const NOT_A_FLOAT: Failure = Failure::of("ERR value is not a valid float");
    /// There is no key to work on.
    pub(crate) const NO_SUCH_KEY: Failure = Failure::of("ERR no such key");
    /// The value would be longer than the store takes.
    pub(crate) const TOO_LONG: Failure = Failure::coded(
        Code::ValueTooLarge,
        "ERR string exceeds maximum allowed size (proto-max-bulk-len); `kvorum cluster settings --max-value-bytes` \
         raises it up to 100 MiB",
    );

    /// The client has not logged in, or its login has ended.
    pub(crate) const NO_LOGIN: Failure =
        Failure::coded(Code::Unauthenticated, "NOAUTH Authentication required.");
    /// No user has this name and password.
    pub(crate) const WRONG_PASSWORD: Failure = Failure::coded(
        Code::Unauthenticated,
        "WRONGPASS invalid username-password pair or user is disabled.",
    );
    /// The user may call the command, but not with these keys.
    pub(crate) const NO_ACCESS: Failure =
        Failure::coded(Code::Forbidden, "NOPERM No permissions to access a key");
    pub(crate) const NO_CHANNEL: Failure =
        Failure::coded(Code::Forbidden, "NOPERM No permissions to access a channel");
    /// The key holds another type.
    pub(crate) const WRONG_TYPE: Failure =
        Failure::coded(Code::WrongType, "WRONGTYPE Operation against a key holding the wrong kind of value");
    /// The store is full.
    pub(crate) const OUT_OF_MEMORY: Failure =
        Failure::coded(Code::OutOfMemory, "OOM command not allowed when used memory > 'maxmemory'.");
    /// In the errors of every interface, the advice for a full store follows these words.
    pub(crate) const BEFORE_ADVICE: &str = "store is full: ";
    /// The error of every interface for a full disk.
    pub(crate) const FULL_DISK: &str = "the disk is full: writes are rejected until there is free space. A backup to \
         another disk still works, and a flush frees the space";
    /// Clients know the first words.
    pub(crate) const CONTAINER_FULL: Failure = Failure::coded(
        Code::OutOfMemory,
        "OOM command not allowed when used memory nears the limit of the container, which may have other processes too.",
    );
    /// The command cannot run where it was called.
    pub(crate) const NOT_HERE: Failure = Failure::of("ERR command not allowed in this context");
    /// An atomic request needs more than one hash slot.
    pub(crate) const CROSS_SLOT: Failure =
        Failure::coded(Code::CrossSlot, "CROSSSLOT Keys in request don't hash to the same slot");

    /// A defect.
    pub(crate) const INTERNAL: Failure =
        Failure::coded(Code::Internal, "ERR internal error: see the node's log");

    /// An invalid request, with a fixed text.
    pub(crate) const fn of(text: &'static str) -> Failure {
        Failure::coded(Code::InvalidArgument, text)
    }

    /// An invalid request, with a text that depends on it.
    pub(crate) fn new(text: String) -> Failure {
        Failure::with_code(Code::InvalidArgument, text)
    }

    pub(crate) const fn coded(code: Code, text: &'static str) -> Failure {
        Failure { code, text: Cow::Borrowed(text) }
    }

    pub(crate) fn with_code(code: Code, text: String) -> Failure {
        Failure { code, text: Cow::Owned(text) }
    }

    /// The store is full. Clients know the first sentence.
    pub(crate) fn full_store(advice: Option<String>) -> Failure {
        let Some(advice) = advice else { return Failure::OUT_OF_MEMORY };
        let text = format!("{} The {}{advice}", Failure::OUT_OF_MEMORY.text, Failure::BEFORE_ADVICE);
        Failure::with_code(Code::OutOfMemory, text)
    }

    /// A command with too few or too many words. `name` is `get`, or `client|list`.
    pub(crate) fn arity(name: &str) -> Failure {
        Failure::new(format!("ERR wrong number of arguments for '{name}' command"))
    }

    pub(crate) fn no_command(user: &str, name: &str) -> Failure {
        let text = format!("NOPERM User {user} has no permissions to run the '{name}' command");
        Failure::with_code(Code::Forbidden, text)
    }

    /// A subcommand with too many words.
    pub(crate) fn usage(request: &Request<'_>) -> Failure {
        let word = |at| String::from_utf8_lossy(request.word(at)).into_owned();
        let (sub, command) = (word(1), word(0).to_uppercase());
        let text =
            format!("ERR unknown subcommand or wrong number of arguments for '{sub}'. Try {command} HELP.");
        Failure::new(text)
    }

    /// The text of the reply.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// The first word of the text.
    pub(crate) fn word(&self) -> &[u8] {
        self.text.split(' ').next().unwrap_or_default().as_bytes()
    }

    /// The error that an outcome stands for, if any.
    pub(crate) fn of_outcome(outcome: &Outcome) -> Option<Failure> {
        Some(match outcome {
            Outcome::NotAnInteger => Failure::NOT_AN_INTEGER,
            Outcome::Overflow => Failure::of("ERR increment or decrement would overflow"),
            Outcome::ValueTooLarge => Failure::TOO_LONG,
            Outcome::WrongType => Failure::WRONG_TYPE,
            Outcome::OutOfMemory => Failure::OUT_OF_MEMORY,
            Outcome::Aborted => Failure::INTERNAL,
            Outcome::Denied(denial) => Fault::Denied(*denial).into(),
            _ => return None,
        })
    }
}

impl From<KeyError> for Failure {
    fn from(error: KeyError) -> Failure {
        Failure::new(format!("ERR {error}"))
    }
}

impl From<Fault> for Failure {
    fn from(fault: Fault) -> Failure {
        match fault {
            Fault::WrongType => Failure::WRONG_TYPE,
            Fault::ValueTooLarge => Failure::TOO_LONG,
            Fault::Denied(Denial::Unauthenticated) => Failure::NO_LOGIN,
            Fault::Denied(Denial::Forbidden) => Failure::NO_ACCESS,
            Fault::TooMuchWork(bytes) => {
                Failure::new(format!("ERR a request may read or compute at most {bytes} bytes of values"))
            }
            Fault::TooLarge(bytes) => {
                Failure::new(format!("ERR a command or transaction may write at most {bytes} bytes"))
            }
            Fault::NoSpareMemory => Failure::coded(
                Code::OutOfMemory,
                "OOM the command needs more memory than the node has free below its memory limit",
            ),
            Fault::OutOfMemory(limits) => Failure::full_store(limits.advice()),
            Fault::ContainerFull => Failure::CONTAINER_FULL,
            Fault::DiskFull => Failure::with_code(Code::OutOfDisk, format!("MISCONF {}", Failure::FULL_DISK)),
            Fault::CrossSlot => Failure::CROSS_SLOT,
            Fault::Misrouted(_) | Fault::Denied(Denial::Misrouted) => {
                Failure::coded(Code::Unavailable, "TRYAGAIN the hash slot is moving to another shard")
            }
            // No client sees this: the command runs again.
            Fault::Deferred => Failure::INTERNAL,
        }
    }
}
