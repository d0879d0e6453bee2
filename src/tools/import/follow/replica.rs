//! The connection of a replica to the source.

use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::time::Duration;

use crate::engine::rdb::{self, Visit};
use crate::tools::client::{Cmd, cmd, read_command, read_line};
use crate::tools::import::error::Error;
use crate::tools::import::input::Metered;
use crate::tools::import::options::Progress;
use crate::tools::import::server::link::{Link, Transport};
use crate::tools::import::server::value::{Words, selected};

/// The time after which a wait for commands returns.
const POLL: Duration = Duration::from_millis(100);

/// The source pings every 10 s, so this many silent polls mean that it is gone.
const MAX_SILENT_POLLS: u32 = 600;

const BUFFER_BYTES: usize = 512 << 10;

const FORBIDDEN: &str = "allow PSYNC and REPLCONF for its user, or stop the writers and run `kvorum import` without \
     --follow";

/// A place in the source's stream of writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    /// The replication ID.
    pub(super) history: String,
    pub(super) offset: u64,
    /// The database that the stream has selected.
    pub(super) database: u64,
}

pub(super) struct Replica {
    reader: BufReader<Patient>,
    /// The end of the commands that were read.
    pub(super) position: Position,
}

/// Waits out read timeouts, unless it polls.
struct Patient {
    transport: Box<dyn Transport>,
    polls: bool,
    silent_polls: u32,
}

impl Replica {
    /// Asks for the stream after `known`. Also returns whether a snapshot comes first.
    pub(super) fn attach(mut link: Link, known: Option<Position>) -> Result<(Replica, bool), Error> {
        // Valkey sends the deadlines of fields only to a replica of version 9. Redis rejects that option.
        let options = [&["capa", "eof", "capa", "psync2"][..], &["version", "9.0.0"]];
        link.pipeline(&options.map(|words| cmd("REPLCONF").arg(words).take()))?;
        link.set_timeout(POLL).map_err(lost)?;
        let transport = Patient { transport: link.into_transport(), polls: false, silent_polls: 0 };
        let reader = BufReader::with_capacity(BUFFER_BYTES, transport);
        let mut replica = Replica { reader, position: known.clone().unwrap_or_default() };
        match known {
            Some(Position { history, offset, .. }) => {
                replica.send(cmd("PSYNC").arg(history).arg(offset + 1))?
            }
            None => replica.send(cmd("PSYNC").arg("?").arg(-1))?,
        }
        let reply = replica.line()?;
        match reply.split(' ').collect::<Vec<_>>()[..] {
            ["+FULLRESYNC", history, offset] if let Ok(offset) = offset.parse() => {
                replica.position = Position { history: history.to_owned(), offset, database: 0 };
                return Ok((replica, true));
            }
            ["+CONTINUE", history] => history.clone_into(&mut replica.position.history),
            ["+CONTINUE"] => {}
            ["-LOADING" | "-NOMASTERLINK" | "-MASTERDOWN" | "-BUSY", ..] => {
                let reply = reply[1..].replace(char::is_control, " ");
                return Err(Error::Unavailable(format!("the source replied {reply}")));
            }
            _ => {
                let reply = reply.trim_start_matches('-').replace(char::is_control, " ");
                return Err(Error::Rejected(format!("the source rejects a replica ({reply}): {FORBIDDEN}")));
            }
        }
        Ok((replica, false))
    }

    pub(super) fn read_snapshot(&mut self, progress: Progress, visit: &mut Visit<'_>) -> Result<(), Error> {
        let head = self.line()?;
        let length = head.strip_prefix('$').and_then(|digits| digits.parse().ok());
        let database = &mut self.position.database;
        let read = rdb::read(&mut Metered::new(progress, "load", &mut self.reader, length), &mut |item| {
            // A source that is a replica itself sends no SELECT after the snapshot.
            if let rdb::Item::Aux(b"repl-stream-db", number) = &item {
                *database = String::from_utf8_lossy(number).parse().unwrap_or(0);
            }
            visit(item)
        });
        read.map_err(|error| match error {
            rdb::Error::Io { source, .. } => lost(source),
            error => Error::Corrupt(format!("the snapshot of the source: {error}")),
        })?;
        if length.is_none() {
            self.reader.read_exact(&mut [0; rdb::MARK_BYTES]).map_err(lost)?;
        }
        Ok(())
    }

    /// Waits briefly for a command.
    pub(super) fn poll(&mut self) -> Result<bool, Error> {
        self.reader.get_mut().polls = true;
        let filled = self.reader.fill_buf().map(|_| true);
        self.reader.get_mut().polls = false;
        filled
            .or_else(|error| if error.kind() == ErrorKind::WouldBlock { Ok(false) } else { Err(lost(error)) })
    }

    pub(super) fn has_buffered(&self) -> bool {
        !self.reader.buffer().is_empty()
    }

    pub(super) fn command(&mut self) -> Result<Words, Error> {
        let (words, length) = read_command(&mut self.reader).map_err(lost)?;
        self.position.offset += if words.is_empty() { 0 } else { length };
        self.position.database = selected(&words).unwrap_or(self.position.database);
        Ok(words)
    }

    /// Reports that the target has all commands that were read. WAIT in the source counts that.
    pub(super) fn acknowledge(&mut self) -> Result<(), Error> {
        self.send(cmd("REPLCONF").arg("ACK").arg(self.position.offset))
    }

    fn send(&mut self, command: &Cmd) -> Result<(), Error> {
        let transport = &mut self.reader.get_mut().transport;
        let bytes = Cmd::encode(std::slice::from_ref(command));
        transport.write_all(&bytes).and_then(|()| transport.flush()).map_err(lost)
    }

    /// Skips the empty lines that the source sends while it prepares a snapshot.
    fn line(&mut self) -> Result<String, Error> {
        loop {
            let line = read_line(&mut self.reader).map_err(lost)?;
            if !line.is_empty() {
                return Ok(line);
            }
        }
    }
}

impl Read for Patient {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.transport.read(buffer) {
                Ok(0) => return Err(io::Error::other("it has closed the connection")),
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                    self.silent_polls += 1;
                    if self.silent_polls >= MAX_SILENT_POLLS {
                        return Err(ErrorKind::TimedOut.into());
                    }
                    if self.polls {
                        return Err(ErrorKind::WouldBlock.into());
                    }
                }
                result => {
                    self.silent_polls = 0;
                    return result;
                }
            }
        }
    }
}

fn lost(error: io::Error) -> Error {
    Error::Unreachable(format!("the replication from the source has ended: {error}"))
}
