//! A connection that sends pipelines of Redis commands.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use redis::{Cmd, Parser, Value};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::cli::exit::{Exit, Failure};

/// For the connection, the TLS handshake and the first reply, each.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest silence of a server that owes a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The advice after a failure that may pass.
pub(super) const REPEAT: &str = "run the import again: it skips the keys that are copied";

/// A value, or the text of an error that concerns only its command.
pub(super) type Reply = Result<Value, String>;

/// Why a key was not read or written.
pub(super) enum Error {
    /// The import lists the key with this reason, and continues.
    Key(String),
    /// The import ends.
    Stop(Failure),
}

impl Error {
    /// The reason to list, unless the import ends.
    pub(super) fn into_reason(self) -> Result<String, Failure> {
        match self {
            Error::Key(reason) => Ok(reason),
            Error::Stop(failure) => Err(failure),
        }
    }

    pub(super) fn into_failure(self) -> Failure {
        self.into_reason().map_or_else(|failure| failure, |reason| Failure::new(Exit::Refused, reason))
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        Error::Stop(failure)
    }
}

impl From<String> for Error {
    fn from(reason: String) -> Error {
        Error::Key(reason)
    }
}

pub(super) trait Transport: Read + Write {}

impl<T: Read + Write> Transport for T {}

/// A connection in RESP2.
pub(super) struct Link {
    /// `source` or `target`.
    pub(super) role: &'static str,
    /// Host and port, for messages.
    pub(super) address: String,
    transport: Box<dyn Transport>,
    socket: TcpStream,
    parser: Parser,
}

impl Link {
    pub(super) fn open(
        role: &'static str,
        (host, port): (&str, u16),
        tls: Option<Arc<ClientConfig>>,
    ) -> Result<Link, Failure> {
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let is_encrypted = tls.is_some();
        let (transport, socket) = transport(host, port, tls).map_err(|error| {
            Failure::new(Exit::Unreachable, format!("cannot connect to the {role} {address}: {error}"))
        })?;
        let mut link = Link { role, address, transport, socket, parser: Parser::new() };
        // Any reply will do. This command fails for its arity, whatever the permissions are.
        let greeted = link
            .write(&[redis::cmd("TYPE")])
            .and_then(|()| link.read(1))
            .and_then(|_| link.set_timeout(REPLY_TIMEOUT));
        greeted.map_err(|error| {
            let hint = match is_encrypted {
                true => "it may need a client certificate",
                false => "if the port uses TLS, write rediss://",
            };
            let message =
                format!("the {role} {} does not reply as Redis does ({error}): {hint}", link.address);
            Failure::new(Exit::Unreachable, message)
        })?;
        Ok(link)
    }

    pub(super) fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.socket.set_read_timeout(Some(timeout))
    }

    /// The connection, for data that is no reply. No reply may be outstanding.
    pub(super) fn into_transport(self) -> Box<dyn Transport> {
        self.transport
    }

    /// Sends commands at once, and returns a reply for each. An error about the whole server is a failure.
    pub(super) fn pipeline(&mut self, commands: &[Cmd]) -> Result<Vec<Reply>, Failure> {
        self.send(commands)?;
        self.receive(commands.len())
    }

    /// The first half of [`Link::pipeline`].
    pub(super) fn send(&mut self, commands: &[Cmd]) -> Result<(), Failure> {
        self.write(commands).map_err(|error| self.lost(&error))
    }

    /// The second half of [`Link::pipeline`].
    pub(super) fn receive(&mut self, count: usize) -> Result<Vec<Reply>, Failure> {
        let values = self.read(count).map_err(|error| self.lost(&error))?;
        values.into_iter().map(|value| self.judge(value)).collect()
    }

    fn lost(&self, error: &io::Error) -> Failure {
        let Link { role, address, .. } = self;
        Failure::new(Exit::Unreachable, format!("no reply from the {role} {address}: {error}; {REPEAT}"))
    }

    /// Runs commands for one key, and returns the last reply.
    pub(super) fn all(&mut self, commands: &[Cmd]) -> Result<Value, Error> {
        Ok(self.pipeline(commands)?.into_iter().try_fold(Value::Nil, |_, reply| reply)?)
    }

    pub(super) fn call(&mut self, command: &Cmd) -> Result<Value, Error> {
        self.all(std::slice::from_ref(command))
    }

    /// Runs a command that the import cannot do without.
    pub(super) fn require(&mut self, command: &Cmd) -> Result<Value, Failure> {
        self.call(command).map_err(Error::into_failure)
    }

    fn write(&mut self, commands: &[Cmd]) -> io::Result<()> {
        let mut bytes = Vec::new();
        commands.iter().for_each(|command| command.write_packed_command(&mut bytes));
        self.transport.write_all(&bytes)?;
        self.transport.flush()
    }

    fn read(&mut self, count: usize) -> io::Result<Vec<Value>> {
        (0..count).map(|_| self.parser.parse_value(&mut self.transport).map_err(io::Error::other)).collect()
    }

    fn judge(&self, value: Value) -> Result<Reply, Failure> {
        let Value::ServerError(error) = value else { return Ok(Ok(value)) };
        let details = error.details().unwrap_or_default().replace(char::is_control, " ");
        let reason = format!("the {} replied {} {}", self.role, error.code(), details.trim_end_matches('.'));
        let (exit, advice) = match error.code() {
            "OOM" => {
                (Exit::Refused, "raise its limit with `kvorum cluster settings`, and run the import again")
            }
            "NOAUTH" if self.role == "source" => (Exit::Refused, "use --source-password-file"),
            "NOAUTH" => (Exit::Refused, "use --token-file or KVORUM_TOKEN"),
            "UNKNOWN" => (Exit::UnknownOutcome, REPEAT),
            "BUSY" | "CLUSTERDOWN" | "LOADING" | "MASTERDOWN" | "MISCONF" | "READONLY" | "TRYAGAIN" => {
                (Exit::Refused, REPEAT)
            }
            _ => return Ok(Err(reason)),
        };
        Err(Failure::new(exit, format!("{reason}; {advice}")))
    }
}

fn transport(
    host: &str,
    port: u16,
    tls: Option<Arc<ClientConfig>>,
) -> io::Result<(Box<dyn Transport>, TcpStream)> {
    let mut socket = Err(io::Error::other("the host has no address"));
    for address in (host, port).to_socket_addrs()? {
        socket = socket.or_else(|_| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT));
    }
    let mut socket = socket?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(CONNECT_TIMEOUT))?;
    socket.set_write_timeout(Some(REPLY_TIMEOUT))?;
    let control = socket.try_clone()?;
    let Some(tls) = tls else { return Ok((Box::new(socket), control)) };
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let mut connection = ClientConnection::new(tls, name).map_err(io::Error::other)?;
    while connection.is_handshaking() {
        connection.complete_io(&mut socket).map_err(|error| {
            let is_plain =
                error.kind() != io::ErrorKind::InvalidData || error.to_string().contains("corrupt message");
            io::Error::other(match is_plain {
                true => "no reply to the TLS handshake; if the port has no TLS, write redis://".to_owned(),
                false => format!("the TLS handshake failed: {error}"),
            })
        })?;
    }
    Ok((Box::new(StreamOwned::new(connection, socket)), control))
}

/// The bytes of a string or an integer. Empty for other replies.
pub(super) fn bytes(value: Value) -> Vec<u8> {
    match value {
        Value::BulkString(bytes) => bytes,
        Value::SimpleString(text) => text.into_bytes(),
        Value::Int(number) => number.to_string().into_bytes(),
        _ => Vec::new(),
    }
}

pub(super) fn text(value: Value) -> String {
    String::from_utf8_lossy(&bytes(value)).into_owned()
}

/// An integer that is not negative.
pub(super) fn count(value: &Value) -> Option<u64> {
    if let Value::Int(number) = value { u64::try_from(*number).ok() } else { None }
}

/// The items of an array. Null has none, and any other reply is its only item.
pub(super) fn items(value: Value) -> Vec<Value> {
    match value {
        Value::Array(items) => items,
        Value::Nil => Vec::new(),
        other => vec![other],
    }
}

/// The first items of an array, filled up with nulls.
pub(super) fn tuple<const N: usize>(value: Value) -> [Value; N] {
    let mut items = items(value).into_iter();
    std::array::from_fn(|_| items.next().unwrap_or_default())
}

pub(super) fn words(value: Value) -> Vec<Vec<u8>> {
    items(value).into_iter().map(bytes).collect()
}

/// The value after `name` in a reply of names and values, or null.
pub(super) fn field(pairs: &[Value], name: &str) -> Value {
    let found = pairs.chunks(2).find_map(|pair| match pair {
        [found, value] if text(found.clone()) == name => Some(value.clone()),
        _ => None,
    });
    found.unwrap_or_default()
}
