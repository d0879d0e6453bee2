//! Clusters that have a secret, and a caller that is written from the layout of the challenge.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};

use ring::hmac;

use crate::harness::cluster::{Cluster, settled};
use crate::harness::{Node, PATIENCE};

pub(crate) const SECRET: &str = "0123456789abcdef0123456789abcdef";
pub(super) const OTHER_SECRET: &str = "another secret, which is as long";

/// The first two bytes of both sides, and their length together with a nonce.
pub(super) const HEAD: [u8; 2] = [0x8A, 1];
pub(super) const GREETING_BYTES: usize = 18;

/// Gives all nodes one file with [`SECRET`].
pub(crate) fn with_secret(places: Cluster) -> Cluster {
    write_secrets(&places, &[SECRET]);
    let file = places.directory_of("secret");
    places.with("cluster.secret_file", file.to_str().expect("text"))
}

pub(crate) fn write_secrets(places: &Cluster, lines: &[&str]) {
    let draft = places.directory_of("draft");
    std::fs::write(&draft, lines.join("\n")).expect("it can be written");
    std::fs::rename(draft, places.directory_of("secret")).expect("it can be renamed");
}

/// Starts all nodes, and waits until each one votes.
pub(super) fn start_all(places: &Cluster) -> Vec<Node> {
    let nodes = places.start_all();
    settled(&nodes[0], nodes.len(), nodes.len());
    nodes
}

pub(super) fn read<const N: usize>(stream: &mut TcpStream) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes).map(|()| bytes)
}

/// A connection to a node that has responded to a greeting.
pub(super) struct Caller {
    pub(super) stream: TcpStream,
    greeting: [u8; GREETING_BYTES],
    /// The nonce of the node.
    pub(super) nonce: [u8; 16],
    pub(super) advertised: String,
}

impl Caller {
    pub(super) fn greet(node: SocketAddr) -> Caller {
        let mut greeting = [7; GREETING_BYTES];
        greeting[..2].copy_from_slice(&HEAD);
        Caller::greet_with(node, greeting).expect("the node responds")
    }

    pub(super) fn greet_with(node: SocketAddr, greeting: [u8; GREETING_BYTES]) -> io::Result<Caller> {
        let mut stream = connect(node)?;
        stream.write_all(&greeting)?;
        assert_eq!(read(&mut stream)?, HEAD);
        let nonce = read(&mut stream)?;
        let mut advertised = vec![0; u16::from_le_bytes(read(&mut stream)?).into()];
        stream.read_exact(&mut advertised)?;
        Ok(Caller { stream, greeting, nonce, advertised: String::from_utf8(advertised).expect("text") })
    }

    pub(super) fn proof(&self, secret: &str, side: u8) -> Vec<u8> {
        let message =
            [b"kvorum peer", &[1, side][..], &self.greeting[2..], &self.nonce, self.advertised.as_bytes()];
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), &message.concat()).as_ref().to_vec()
    }

    /// Sends a proof. Returns the node's own proof, if it gives one.
    pub(super) fn send(&mut self, proof: &[u8]) -> Option<[u8; 32]> {
        self.stream.write_all(proof).ok()?;
        read::<1>(&mut self.stream).ok()?;
        read(&mut self.stream).ok()
    }

    /// Whether the node opens a stream after this proof.
    pub(super) fn gets_served_after(mut self, proof: &[u8]) -> bool {
        self.send(proof);
        opens_stream(&mut self.stream)
    }
}

pub(super) fn connect(node: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(node)?;
    stream.set_read_timeout(Some(PATIENCE)).map(|()| stream)
}

/// Whether the node serves a caller that proves this secret.
pub(super) fn accepts(node: SocketAddr, secret: &str) -> bool {
    let caller = Caller::greet(node);
    let proof = caller.proof(secret, 1);
    caller.gets_served_after(&proof)
}

/// Whether the node opens a framed stream.
pub(super) fn opens_stream(stream: &mut TcpStream) -> bool {
    let method = b"/kvorum.Peer/Converse";
    let opening = [&[1 << 3 | 2, method.len() as u8], &method[..]].concat();
    let frame = [&[0x89][..], &(opening.len() as u32).to_le_bytes(), &opening].concat();
    // An empty response names no reason for a rejection.
    stream.write_all(&frame).and_then(|()| read(stream)).is_ok_and(|length| length == [0; 4])
}
