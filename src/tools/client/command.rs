//! Encodes Redis commands.

use std::io::Write;

/// A command with its arguments.
#[derive(Clone, Default)]
pub(crate) struct Cmd {
    words: usize,
    /// The words as bulk strings.
    body: Vec<u8>,
}

/// Starts a command with its name, or with several words.
pub(crate) fn cmd(name: impl Arg) -> Cmd {
    Cmd { words: 0, body: Vec::with_capacity(64) }.arg(name).take()
}

impl Cmd {
    pub(crate) fn arg(&mut self, arg: impl Arg) -> &mut Cmd {
        arg.add_to(self);
        self
    }

    /// Moves the command out of a chain of calls.
    pub(crate) fn take(&mut self) -> Cmd {
        std::mem::take(self)
    }

    /// The bytes of a pipeline.
    pub(crate) fn encode(commands: &[Cmd]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for command in commands {
            write!(bytes, "*{}\r\n", command.words).expect("writing to memory cannot fail");
            bytes.extend_from_slice(&command.body);
        }
        bytes
    }
}

/// Bytes, text and numbers are one word each. A list or an option adds the words of its items.
pub(crate) trait Arg {
    fn add_to(&self, command: &mut Cmd);
}

impl Arg for [u8] {
    fn add_to(&self, command: &mut Cmd) {
        command.words += 1;
        // Without this, the line break would double the capacity after a long word.
        command.body.reserve(self.len() + 16);
        write!(command.body, "${}\r\n", self.len()).expect("writing to memory cannot fail");
        command.body.extend_from_slice(self);
        command.body.extend_from_slice(b"\r\n");
    }
}

impl<T: Arg + ?Sized> Arg for &T {
    fn add_to(&self, command: &mut Cmd) {
        (**self).add_to(command);
    }
}

macro_rules! words {
    ($($type:ty),+ => |$word:ident| $bytes:expr) => {$(
        impl Arg for $type {
            fn add_to(&self, command: &mut Cmd) {
                let $word = self;
                command.arg($bytes);
            }
        }
    )+};
}

words!(Vec<u8> => |bytes| bytes.as_slice());
words!(str, String => |text| text.as_bytes());
words!(i32, u32, u64, usize => |number| number.to_string());

macro_rules! lists {
    ($($type:ty),+) => {$(
        impl<T: Arg> Arg for $type {
            fn add_to(&self, command: &mut Cmd) {
                self.iter().for_each(|item| item.add_to(command));
            }
        }
    )+};
}

lists!([T], Vec<T>, Option<T>);
