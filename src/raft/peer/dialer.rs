//! [`Dialer`]: opens connections to one address, and authenticates them.
//!
//! ```text
//! connect -> challenge --+-- both sides know the secret -------------------> the connection
//!                        '-- the node advertises another address ---------> once more, at that address
//! ```
//!
//! A seed or an operator may name a node by any address, but a proof holds only for the advertised one. The name is resolved
//! each time, because a pod that restarts has a new address. A node without a secret has nothing to prove, and only connects.

use std::io;
use std::sync::Arc;

use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Duration, Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::challenge::{self, random_nonce};
use super::error::CallError;
use super::framed::READ_TIMEOUT;
use super::guard::Rejection;
use super::revocable::ProvenSecret;
use super::secret::Secret;
use super::transport::{Connection, Transport};
use crate::model::member::check_address;
use crate::platform::boxed::boxed;

/// How long a connection may take to open.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of an attempt is dropped if its caller takes longer to fetch it.
const MAX_RESULT_AGE: Duration = Duration::from_secs(1);

/// Opens connections to one address.
pub(super) struct Dialer {
    address: String,
    secret: Arc<Secret>,
    transport: Option<Arc<dyn Transport>>,
}

/// An authenticated connection. It ends when this node withdraws its secret.
pub(super) struct Dialed {
    pub(super) connection: Connection,
    pub(super) secret: ProvenSecret,
}

impl Dialer {
    /// It connects over TCP, or over `transport`.
    pub(super) fn new(address: &str, secret: Arc<Secret>, transport: Option<Arc<dyn Transport>>) -> Dialer {
        Dialer { address: address.to_owned(), secret, transport }
    }

    /// The secret that a new connection proves, if this node has any.
    pub(super) fn secret(&self) -> Option<Vec<u8>> {
        self.secret.first()
    }

    /// Opens a connection. After an error, no message was sent.
    pub(super) async fn dial(self: Arc<Self>) -> Result<Dialed, CallError> {
        loop {
            let Some(secret) = self.secret.first() else {
                let connection = self.connect(&self.address).await?;
                return Ok(Dialed { connection, secret: ProvenSecret::default() });
            };
            // A gRPC channel polls this future only while a call waits, and the other side does not wait for the next call.
            let dialer = Arc::clone(&self);
            let attempt = boxed(async move { (dialer.authenticate(secret).await, Instant::now()) });
            let (result, at) = AbortOnDropHandle::new(tokio::spawn(attempt)).await.map_err(unsent)?;
            if at.elapsed() < MAX_RESULT_AGE {
                return result;
            }
        }
    }

    async fn authenticate(&self, secret: Vec<u8>) -> Result<Dialed, CallError> {
        let connection = match self.prove(&self.address, &secret).await? {
            Err(challenge::Error::Elsewhere(advertised)) if check_address(&advertised).is_ok() => {
                let named = |error| match error {
                    CallError::Unsent(reason) => unsent(format!("it advertises {advertised}: {reason}")),
                    error => error,
                };
                self.prove(&advertised, &secret).await.map_err(named)?
            }
            result => result,
        };
        let connection = connection.map_err(|error| match error {
            challenge::Error::Rejected => CallError::Refused(Rejection::Secret),
            challenge::Error::Unsupported => CallError::Refused(Rejection::Outdated),
            error => unsent(error),
        })?;
        let proven = ProvenSecret::default();
        if !self.secret.admit(&proven, &secret) {
            return Err(unsent("the secret was just withdrawn"));
        }
        Ok(Dialed { connection: connection.revocable(proven.clone()), secret: proven })
    }

    /// Connects and runs the challenge. The outer error is for a node that is unreachable or silent.
    async fn prove(
        &self,
        address: &str,
        secret: &[u8],
    ) -> Result<Result<Connection, challenge::Error>, CallError> {
        let mut connection = self.connect(address).await?;
        let proven = timeout(READ_TIMEOUT, challenge::call(&mut connection, secret, address, random_nonce()));
        // A node that accepts connections may only be slow, so it must not count as gone.
        let proven = proven.await.map_err(|_| CallError::Lost("timed out".into()))?;
        Ok(proven.map(|()| connection))
    }

    async fn connect(&self, address: &str) -> Result<Connection, CallError> {
        let connected = match &self.transport {
            Some(transport) => within_timeout(transport.connect(address)).await,
            None => connect_tcp(address).await,
        };
        connected.map_err(unsent)
    }
}

async fn connect_tcp(address: &str) -> io::Result<Connection> {
    // A slow resolver does not count, and an address that is silent does not hide the next one.
    let mut result = Err(io::Error::other("the host has no address"));
    for address in lookup_host(address).await? {
        if result.is_err() {
            result = within_timeout(TcpStream::connect(address)).await;
        }
    }
    result.and_then(|stream| stream.set_nodelay(true).map(|()| Connection::new(stream)))
}

async fn within_timeout<T>(connecting: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(CONNECT_TIMEOUT, connecting).await?
}

fn unsent(reason: impl ToString) -> CallError {
    CallError::Unsent(reason.to_string())
}
