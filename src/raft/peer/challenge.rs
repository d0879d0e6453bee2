//! The challenge, in which both ends of a new connection prove that they know the secret. Neither sends it.
//!
//! ```text
//! caller     0x8A, version u8, nonce [16]
//! receiver   0x8A, version u8, nonce [16], length u16 LE, address      the address is its `peer.advertise`
//! caller     proof(1) [32]
//! receiver   0x01, proof(2) [32]  |  0x00: it rejects the proof
//! both       frames or gRPC
//!
//! proof(side) = HMAC-SHA256(secret, "kvorum peer", version u8, side u8, caller's nonce, receiver's nonce, address)
//! ```
//!
//! * The nonces keep a proof from being replayed, and the side keeps it from being reflected.
//! * The caller signs only the address that it has dialled, and the receiver only its own. So a listener at the address of one
//!   member cannot relay the challenge to another.
//! * The caller proves first, so a host that only connects gets nothing to test guessed secrets on.
//!
//! The challenge does not protect the bytes that follow. Only TLS keeps out a host on the way between two members.

use std::io;

use ring::hmac::{self, HMAC_SHA256, Key};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The first byte of each side. It starts neither HTTP/2 nor a framed connection.
pub(crate) const CHALLENGE: u8 = 0x8A;

const VERSION: u8 = 1;

/// The first byte of a server of HTTP/2.
const HTTP2: u8 = 0;

const REJECTED: u8 = 0;
const ACCEPTED: u8 = 1;

const CONTEXT: &[u8] = b"kvorum peer";
const PROOF_BYTES: usize = 32;

/// Longest address. A host name has at most 253 bytes.
const MAX_ADDRESS_BYTES: usize = 512;

/// Random bytes that one side chooses for one connection.
pub type Nonce = [u8; 16];

/// The reason why a challenge has failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The connection broke.
    #[error("the challenge broke off: {0}")]
    Io(#[from] io::Error),
    /// The other side sends something else.
    #[error("the other side does not speak the protocol of peers")]
    Malformed,
    /// The receiver takes the greeting for HTTP/2, as the versions before 0.7 do.
    #[error("the other side lacks the challenge")]
    Unsupported,
    /// The receiver has another address than the dialled one. It has got no proof.
    #[error("the node there advertises {0:?}")]
    Elsewhere(String),
    /// The receiver rejects the caller's proof.
    #[error("the other side rejects the secret")]
    Rejected,
    /// The proof of the other side fits no secret.
    #[error("the other side does not know the cluster secret")]
    WrongProof,
}

#[derive(Clone, Copy)]
enum Side {
    Caller = 1,
    Receiver = 2,
}

/// The values that both proofs of one connection cover.
struct Transcript<'a> {
    caller: Nonce,
    receiver: Nonce,
    address: &'a str,
}

/// Runs the challenge as the caller that has dialled `address`. It has no timeout of its own.
///
/// # Errors
/// See [`Error`].
pub async fn call(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    secret: &[u8],
    address: &str,
    nonce: Nonce,
) -> Result<(), Error> {
    send(stream, &[&[CHALLENGE, VERSION], &nonce]).await?;
    let receiver = read_greeting(stream).await?;
    let advertised = read_address(stream).await?;
    if advertised != address {
        return Err(Error::Elsewhere(advertised));
    }
    let transcript = Transcript { caller: nonce, receiver, address };
    send(stream, &[transcript.sign(secret, Side::Caller).as_ref()]).await?;
    match stream.read_u8().await? {
        ACCEPTED => {}
        REJECTED => return Err(Error::Rejected),
        _ => return Err(Error::Malformed),
    }
    let proof = read_array(stream).await?;
    if transcript.verify(secret, Side::Receiver, &proof) { Ok(()) } else { Err(Error::WrongProof) }
}

/// Runs the challenge as the receiver that advertises `address`. Returns the secret that the caller knows. It has no
/// timeout of its own.
///
/// # Errors
/// See [`Error`].
pub async fn respond<'a>(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    secrets: &'a [Vec<u8>],
    address: &str,
    nonce: Nonce,
) -> Result<&'a [u8], Error> {
    let caller = read_greeting(stream).await?;
    let length = u16::try_from(address.len()).map_err(io::Error::other)?;
    send(stream, &[&[CHALLENGE, VERSION], &nonce, &length.to_le_bytes(), address.as_bytes()]).await?;
    let transcript = Transcript { caller, receiver: nonce, address };
    let proof = read_array(stream).await?;
    let Some(secret) = secrets.iter().find(|secret| transcript.verify(secret, Side::Caller, &proof)) else {
        send(stream, &[&[REJECTED]]).await?;
        return Err(Error::WrongProof);
    };
    send(stream, &[&[ACCEPTED], transcript.sign(secret, Side::Receiver).as_ref()]).await?;
    Ok(secret)
}

/// A nonce from the system's random numbers.
pub(crate) fn random_nonce() -> Nonce {
    let mut nonce = Nonce::default();
    getrandom::fill(&mut nonce).expect("the system has randomness");
    nonce
}

impl Transcript<'_> {
    fn sign(&self, secret: &[u8], side: Side) -> hmac::Tag {
        hmac::sign(&Key::new(HMAC_SHA256, secret), &self.message(side))
    }

    fn verify(&self, secret: &[u8], side: Side, proof: &[u8; PROOF_BYTES]) -> bool {
        hmac::verify(&Key::new(HMAC_SHA256, secret), &self.message(side), proof).is_ok()
    }

    fn message(&self, side: Side) -> Vec<u8> {
        [CONTEXT, &[VERSION, side as u8], &self.caller, &self.receiver, self.address.as_bytes()].concat()
    }
}

async fn read_greeting(stream: &mut (impl AsyncRead + Unpin)) -> Result<Nonce, Error> {
    match stream.read_u8().await? {
        CHALLENGE => {}
        HTTP2 => return Err(Error::Unsupported),
        _ => return Err(Error::Malformed),
    }
    if stream.read_u8().await? != VERSION {
        return Err(Error::Malformed);
    }
    Ok(read_array(stream).await?)
}

async fn read_address(stream: &mut (impl AsyncRead + Unpin)) -> Result<String, Error> {
    let length = usize::from(stream.read_u16_le().await?);
    if length > MAX_ADDRESS_BYTES {
        return Err(Error::Malformed);
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    String::from_utf8(bytes).map_err(|_| Error::Malformed)
}

async fn read_array<const N: usize>(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}

async fn send(stream: &mut (impl AsyncWrite + Unpin), parts: &[&[u8]]) -> io::Result<()> {
    stream.write_all(&parts.concat()).await?;
    stream.flush().await
}
