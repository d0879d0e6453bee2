//! Connects the HTTP client to the socket in a data directory.

use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
};
use ureq::{Agent, Error};

use super::exchange::Call;
use crate::cli::exit::{Exit, Failure};
use crate::disk::connect_at;
use crate::raft::ADMIN_SOCKET;

/// Whether a node listens to the socket in `directory`.
pub(crate) fn is_there(directory: &Path) -> bool {
    connect_at(directory, ADMIN_SOCKET).is_ok()
}

/// The name of the socket, for errors.
pub(super) fn socket_name(directory: &Path) -> String {
    directory.join(ADMIN_SOCKET).display().to_string()
}

/// An agent for one call to the node that runs in `directory`. The node may be silent for `timeout`.
pub(super) fn agent(
    config: Config,
    directory: &Path,
    call: &Call<'_>,
    timeout: Duration,
) -> Result<Agent, Failure> {
    let connected = connect_at(directory, ADMIN_SOCKET).and_then(|stream| {
        stream.set_read_timeout(call.read_timeout.or((!call.patient).then_some(timeout)))?;
        stream.set_write_timeout(Some(timeout))?;
        Ok(stream)
    });
    let stream = connected.map_err(|error| {
        Failure::new(Exit::Unreachable, format!("cannot connect to {}: {error}", socket_name(directory)))
    })?;
    Ok(Agent::with_parts(config, Socket(stream), NoLookup))
}

#[derive(Debug)]
struct NoLookup;

impl Resolver for NoLookup {
    /// ureq requires an address, which [`Socket`] does not use.
    fn resolve(&self, _: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        let mut addresses = self.empty();
        addresses.push(SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)));
        Ok(addresses)
    }
}

#[derive(Debug)]
struct Socket(UnixStream);

impl Connector for Socket {
    type Out = Connection;

    fn connect(&self, details: &ConnectionDetails<'_>, _: Option<()>) -> Result<Option<Connection>, Error> {
        let buffers =
            LazyBuffers::new(details.config.input_buffer_size(), details.config.output_buffer_size());
        Ok(Some(Connection { stream: self.0.try_clone()?, buffers }))
    }
}

/// Its stream has the timeouts.
#[derive(Debug)]
struct Connection {
    stream: UnixStream,
    buffers: LazyBuffers,
}

impl Transport for Connection {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, _: NextTimeout) -> Result<(), Error> {
        match self.stream.write_all(&self.buffers.output()[..amount]) {
            // A node rejects an oversized body without reading it. Its response explains the failed write.
            Err(error) if matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset) => {
                Ok(())
            }
            written => Ok(written?),
        }
    }

    fn await_input(&mut self, _: NextTimeout) -> Result<bool, Error> {
        let length = loop {
            match self.stream.read(self.buffers.input_append_buf()) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                read => break read?,
            }
        };
        self.buffers.input_appended(length);
        Ok(length > 0)
    }

    /// The connection is not used again.
    fn is_open(&mut self) -> bool {
        false
    }
}
