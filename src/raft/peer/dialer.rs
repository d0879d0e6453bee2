//! [`Dialer`]: opens connections to one address, and authenticates them.
//!
//! ```text
//! connect -> challenge --+-- both sides know the secret -------------------> the connection
//!                        +-- the node advertises another address ---------> once more, at that address
//!                        '-- version 0.6, and `disclosure` allows it -----> a new connection, for the secret itself
//! ```
//!
//! A seed or an operator may name a node by any address, but a proof holds only for the advertised one. The name is resolved
//! each time, because a pod that restarts has a new address. A node without a secret has nothing to prove, and only connects.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Duration, Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::challenge::{self, random_nonce};
use super::error::CallError;
use super::framed::READ_TIMEOUT;
use super::guard::Rejection;
use super::revocable::ProvenSecrets;
use super::secret::Secret;
use super::transport::{Connection, Transport};
use crate::boxed::boxed;
use crate::member::check_address;

/// How long a connection may take to open.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of an attempt is dropped if its caller takes longer to fetch it.
const MAX_RESULT_AGE: Duration = Duration::from_secs(1);

/// How the messages of a connection show that their sender knows the secret.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Credential {
    /// This node has no secret.
    None,
    /// The challenge has proven this secret.
    Proven(Vec<u8>),
    /// Each call and stream carries this secret.
    Sent(Vec<u8>),
}

impl Credential {
    /// The secret that a call or a stream must carry.
    pub(super) fn sent(&self) -> Option<&[u8]> {
        if let Credential::Sent(secret) = self { Some(secret) } else { None }
    }
}

/// Opens connections to one address.
pub(super) struct Dialer {
    address: String,
    secret: Arc<Secret>,
    transport: Option<Arc<dyn Transport>>,
    /// The result of the last challenge.
    lacks_challenge: AtomicBool,
}

/// An authenticated connection. It ends when this node withdraws its secret.
pub(super) struct Dialed {
    pub(super) connection: Connection,
    pub(super) credential: Credential,
    pub(super) secrets: ProvenSecrets,
}

impl Dialer {
    /// It connects over TCP, or over `transport`.
    pub(super) fn new(address: &str, secret: Arc<Secret>, transport: Option<Arc<dyn Transport>>) -> Dialer {
        Dialer { address: address.to_owned(), secret, transport, lacks_challenge: AtomicBool::new(false) }
    }

    /// The credential that a new connection will have, unless the other side has changed its version.
    pub(super) fn credential(&self) -> Credential {
        if self.lacks_challenge.load(Ordering::Relaxed)
            && let Some(secret) = self.secret.disclose_to(&self.address)
        {
            return Credential::Sent(secret);
        }
        self.secret.first().map_or(Credential::None, Credential::Proven)
    }

    /// Opens a connection. After an error, no message was sent.
    pub(super) async fn dial(self: Arc<Self>) -> Result<Dialed, CallError> {
        loop {
            let Some(secret) = self.secret.first() else {
                return self.admit(self.connect(&self.address).await?, Credential::None);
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
            Err(challenge::Error::Unsupported) => {
                let sent = self.secret.disclose_to(&self.address);
                let sent = sent.ok_or(CallError::Refused(Rejection::Outdated))?;
                self.lacks_challenge.store(true, Ordering::Relaxed);
                return self.admit(self.connect(&self.address).await?, Credential::Sent(sent));
            }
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
            error => unsent(error),
        })?;
        self.lacks_challenge.store(false, Ordering::Relaxed);
        self.admit(connection, Credential::Proven(secret))
    }

    /// Ties a connection to the secret of its credential.
    fn admit(&self, connection: Connection, credential: Credential) -> Result<Dialed, CallError> {
        let secrets = ProvenSecrets::default();
        let (Credential::Proven(secret) | Credential::Sent(secret)) = &credential else {
            return Ok(Dialed { connection, credential, secrets });
        };
        if !self.secret.admit(&secrets, Some(secret)) {
            return Err(unsent("the secret was just withdrawn"));
        }
        Ok(Dialed { connection: connection.revocable(secrets.clone()), credential, secrets })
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
