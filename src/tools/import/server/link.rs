//! A connection that sends pipelines of Redis commands, to a server or to the admin socket of a node.

use std::io::{self, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rustix::net::sockopt::{Timeout, set_socket_timeout};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::platform::disk::connect_at;
use crate::storage::directory::ADMIN_SOCKET;
use crate::tools::client::{Cmd, ErrorKind, ErrorReply, Value, cmd, read_value};
use crate::tools::import::error::{Error, KeyError, Reason};

/// For the connection, the TLS handshake and the first reply, each.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest silence of a server that owes a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// A value, or an error that concerns only its command.
pub(crate) type Reply = Result<Value, Reason>;

pub(crate) trait Transport: Read + Write + Send {}

impl<T: Read + Write + Send> Transport for T {}

/// A connection in RESP2.
pub(crate) struct Link {
    /// `source`, `target` or `node`.
    pub(crate) role: &'static str,
    /// Host and port, or the path of the socket, for messages.
    pub(crate) address: String,
    transport: BufReader<Box<dyn Transport>>,
    socket: OwnedFd,
}

impl Link {
    pub(crate) fn open(
        role: &'static str,
        host: &str,
        port: u16,
        tls: Option<ClientConfig>,
    ) -> Result<Link, Error> {
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let is_encrypted = tls.is_some();
        let (transport, socket) = transport(host, port, tls).map_err(|error| {
            Error::Unreachable(format!("cannot connect to the {role} {address}: {error}"))
        })?;
        let mut link = Link { role, address, transport: BufReader::new(transport), socket: socket.into() };
        // Any reply will do. This command fails for its arity, whatever the permissions are.
        let greeted = link
            .write(&[cmd("TYPE")])
            .and_then(|()| link.read(1))
            .and_then(|_| link.set_timeout(REPLY_TIMEOUT));
        greeted.map_err(|error| {
            let hint = match is_encrypted {
                true => "it may need a client certificate",
                false if role == "target" => {
                    "give the port of resp.listen, not the HTTP port; if the port uses TLS, write rediss://"
                }
                false => "if the port uses TLS, write rediss://",
            };
            let message =
                format!("the {role} {} does not reply as Redis does ({error}): {hint}", link.address);
            Error::Unreachable(message)
        })?;
        Ok(link)
    }

    /// Connects to the node that runs in `data_dir`.
    pub(crate) fn local(data_dir: &Path) -> io::Result<Link> {
        let stream = connect_at(data_dir, ADMIN_SOCKET)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        stream.set_write_timeout(Some(REPLY_TIMEOUT))?;
        Ok(Link {
            role: "node",
            address: data_dir.join(ADMIN_SOCKET).display().to_string(),
            socket: stream.try_clone()?.into(),
            transport: BufReader::new(Box::new(stream)),
        })
    }

    pub(crate) fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        Ok(set_socket_timeout(&self.socket, Timeout::Recv, Some(timeout))?)
    }

    /// The connection, for data that is no reply. No reply may be outstanding.
    pub(crate) fn into_transport(self) -> Box<dyn Transport> {
        self.transport.into_inner()
    }

    /// Sends commands at once, and returns a reply for each. An error about the whole server is a failure.
    pub(crate) fn pipeline(&mut self, commands: &[Cmd]) -> Result<Vec<Reply>, Error> {
        self.send(commands)?;
        self.receive(commands.len())
    }

    /// The first half of [`Link::pipeline`].
    pub(crate) fn send(&mut self, commands: &[Cmd]) -> Result<(), Error> {
        self.write(commands).map_err(|error| self.lost(&error))
    }

    /// The second half of [`Link::pipeline`].
    pub(crate) fn receive(&mut self, count: usize) -> Result<Vec<Reply>, Error> {
        let values = self.read(count).map_err(|error| self.lost(&error))?;
        values.into_iter().map(|value| self.judge(value)).collect()
    }

    /// As [`Link::pipeline`], but only an error that may pass is a failure, and the other errors stay as they arrived.
    /// After a failure, replies may be outstanding.
    pub(crate) fn exchange(&mut self, commands: &[Cmd]) -> Result<Vec<Value>, Error> {
        self.send(commands)?;
        let reply = |_| {
            let value = read_value(&mut self.transport).map_err(|error| self.lost(&error))?;
            if let Value::Error(error) = &value {
                self.reason(error)?;
            }
            Ok(value)
        };
        commands.iter().map(reply).collect()
    }

    fn lost(&self, error: &io::Error) -> Error {
        let Link { role, address, .. } = self;
        Error::Disconnected(format!("no reply from the {role} {address}: {error}"))
    }

    /// Runs commands for one key, and returns the last reply.
    pub(crate) fn all(&mut self, commands: &[Cmd]) -> Result<Value, KeyError> {
        self.pipeline(commands)?.into_iter().try_fold(Value::Nil, |_, reply| reply.map_err(KeyError::Omit))
    }

    pub(crate) fn call(&mut self, command: &Cmd) -> Result<Value, KeyError> {
        self.all(std::slice::from_ref(command))
    }

    /// Runs a command that the import cannot do without.
    pub(crate) fn require(&mut self, command: &Cmd) -> Result<Value, Error> {
        self.call(command).map_err(KeyError::into_fatal)
    }

    fn write(&mut self, commands: &[Cmd]) -> io::Result<()> {
        self.transport.get_mut().write_all(&Cmd::encode(commands))?;
        self.transport.get_mut().flush()
    }

    fn read(&mut self, count: usize) -> io::Result<Vec<Value>> {
        (0..count).map(|_| read_value(&mut self.transport)).collect()
    }

    fn judge(&self, value: Value) -> Result<Reply, Error> {
        let Value::Error(error) = value else { return Ok(Ok(value)) };
        let Reason { kind, text } = self.reason(&error)?;
        let advice = match kind {
            ErrorKind::OutOfMemory => {
                "raise its limit with `kvorum cluster settings`, and run the import again"
            }
            ErrorKind::Unauthenticated if self.role == "source" => "use --source-password-file",
            ErrorKind::Unauthenticated => "use --token-file or KVORUM_TOKEN",
            _ => return Ok(Err(Reason { kind, text })),
        };
        Err(Error::Rejected(format!("{text}; {advice}")))
    }

    /// Describes an error reply. Fails for one that may pass.
    fn reason(&self, error: &str) -> Result<Reason, Error> {
        let ErrorReply { kind, code, detail } = ErrorReply::parse(error);
        let detail = detail.replace(char::is_control, " ");
        let text = format!("the {} replied {code} {}", self.role, detail.trim_end_matches('.'));
        match kind {
            ErrorKind::UnknownOutcome => Err(Error::UnknownOutcome(text)),
            ErrorKind::Unavailable | ErrorKind::NotServing => Err(Error::Unavailable(text)),
            _ => Ok(Reason { kind, text }),
        }
    }
}

fn transport(
    host: &str,
    port: u16,
    tls: Option<ClientConfig>,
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
    let mut connection = ClientConnection::new(Arc::new(tls), name).map_err(io::Error::other)?;
    while connection.is_handshaking() {
        connection.complete_io(&mut socket).map_err(|error| {
            let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
            let is_plain = error.kind() != io::ErrorKind::InvalidData
                || matches!(cause, Some(rustls::Error::InvalidMessage(_)));
            io::Error::other(match is_plain {
                true => "no reply to the TLS handshake; if the port has no TLS, write redis://".to_owned(),
                false => format!("the TLS handshake failed: {error}"),
            })
        })?;
    }
    Ok((Box::new(StreamOwned::new(connection, socket)), control))
}

/// The bytes of a string or an integer. Empty for other replies.
pub(crate) fn bytes(value: Value) -> Vec<u8> {
    match value {
        Value::String(bytes) => bytes,
        Value::Int(number) => number.to_string().into_bytes(),
        _ => Vec::new(),
    }
}

pub(crate) fn text(value: Value) -> String {
    String::from_utf8_lossy(&bytes(value)).into_owned()
}

/// An integer that is not negative.
pub(crate) fn count(value: &Value) -> Option<u64> {
    if let Value::Int(number) = value { u64::try_from(*number).ok() } else { None }
}

/// The items of an array. Null has none, and any other reply is its only item.
pub(crate) fn items(value: Value) -> Vec<Value> {
    match value {
        Value::Array(items) => items,
        Value::Nil => Vec::new(),
        other => vec![other],
    }
}

/// The first items of an array, filled up with nulls.
pub(crate) fn tuple<const N: usize>(value: Value) -> [Value; N] {
    let mut items = items(value).into_iter();
    std::array::from_fn(|_| items.next().unwrap_or_default())
}

pub(crate) fn words(value: Value) -> Vec<Vec<u8>> {
    items(value).into_iter().map(bytes).collect()
}

/// The value after `name` in a reply of names and values, or null.
pub(crate) fn field(pairs: &[Value], name: &str) -> Value {
    let found = pairs.chunks(2).find_map(|pair| match pair {
        [found, value] if text(found.clone()) == name => Some(value.clone()),
        _ => None,
    });
    found.unwrap_or_default()
}
