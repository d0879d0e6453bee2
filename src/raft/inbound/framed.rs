//! Responds to the challenge of a new connection, tells framed connections from gRPC, and serves the former.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::time::timeout;

use super::dispatcher::Dispatcher;
use crate::platform::boxed::boxed;
use crate::raft::Connection;
use crate::raft::peer::challenge::{self, CHALLENGE, random_nonce};
use crate::raft::peer::message::Opening;
use crate::raft::peer::{
    APPEND_PATH, CONVERSE_PATH, FRAMED, Framed, Guarded, PROOF_TIMEOUT, Proof, Rejection, Secret,
};

/// Returns a connection that is for gRPC.
pub(super) async fn divert<IO: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    mut connection: Guarded<IO>,
    dispatcher: Arc<Dispatcher>,
    secret: Arc<Secret>,
) -> Option<Guarded<IO>> {
    let mut first = connection.read_u8().await.ok()?;
    if first == CHALLENGE {
        connection.unread(first);
        first = timeout(PROOF_TIMEOUT, authenticate(&mut connection, &dispatcher, &secret)).await.ok()??;
    }
    if first != FRAMED {
        connection.unread(first);
        return Some(connection);
    }
    let proof = connection.proof();
    // The client reports a failure.
    tokio::spawn(boxed(serve(Framed::new(Connection::new(connection)), proof, dispatcher, secret)));
    None
}

/// Runs the challenge, and returns the byte that follows it. The caller reports a failure.
async fn authenticate<IO: AsyncRead + AsyncWrite + Unpin>(
    connection: &mut Guarded<IO>,
    dispatcher: &Dispatcher,
    secret: &Secret,
) -> Option<u8> {
    let secrets = secret.all();
    let proven = challenge::respond(connection, &secrets, dispatcher.advertise(), random_nonce()).await;
    if matches!(proven, Err(challenge::Error::WrongProof)) {
        dispatcher.count(Rejection::Secret);
    }
    let proof = connection.proof();
    (proof.admit(secret, proven.ok()?) && proof.prove()).then_some(())?;
    connection.read_u8().await.ok()
}

async fn serve(
    mut framed: Framed,
    proof: Proof,
    dispatcher: Arc<Dispatcher>,
    secret: Arc<Secret>,
) -> io::Result<()> {
    let Opening { method, envelope } = framed.first().await?;
    let responses = match method.as_str() {
        _ if !proof.is_admitted(&secret) => Err(Rejection::Secret),
        _ if !proof.prove() => return Ok(()),
        CONVERSE_PATH => {
            let requests = framed.messages();
            return framed.respond(Ok(dispatcher.converse(envelope, requests))).await;
        }
        APPEND_PATH => dispatcher.append(&envelope, framed.messages()),
        _ => Err(Rejection::Malformed),
    };
    framed.respond(responses.inspect_err(|rejection| dispatcher.count(*rejection))).await
}
