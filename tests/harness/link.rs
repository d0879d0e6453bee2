//! A connection that sends words and reads replies as bytes.

use std::io::{BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;

use crate::harness::reply::{Reply, encode};
use crate::harness::{Node, PATIENCE};

/// A command: its words.
pub(crate) type Words = Vec<Vec<u8>>;

/// A connection to a server.
pub(crate) struct Link {
    reader: BufReader<Box<dyn Read>>,
    writer: Box<dyn Write>,
}

impl Link {
    /// To the listener for Redis clients of a node.
    pub(crate) fn to_node(node: &mut Node) -> Link {
        Link::to_address(node.redis_address())
    }

    pub(crate) fn to_address(address: SocketAddr) -> Link {
        let stream = TcpStream::connect(address).expect("the node listens");
        stream.set_nodelay(true).expect("a socket");
        stream.set_write_timeout(Some(PATIENCE)).expect("a socket");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        let copy = stream.try_clone().expect("a socket");
        Link { reader: BufReader::new(Box::new(copy)), writer: Box::new(stream) }
    }

    /// Starts with the header of a proxy.
    pub(crate) fn through_proxy(address: SocketAddr) -> Link {
        let mut link = Link::to_address(address);
        link.writer.write_all(b"PROXY TCP4 192.0.2.1 192.0.2.2 4711 6379\r\n").expect("the server reads");
        link
    }

    pub(crate) fn to_socket(path: &Path) -> Link {
        let stream = UnixStream::connect(path).expect("the server listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        let copy = stream.try_clone().expect("a socket");
        Link { reader: BufReader::new(Box::new(copy)), writer: Box::new(stream) }
    }

    /// Sends commands in one piece.
    pub(crate) fn send(&mut self, commands: &[Words]) {
        let mut bytes = Vec::new();
        commands.iter().for_each(|words| encode(words, &mut bytes));
        self.writer.write_all(&bytes).expect("the server reads");
    }

    /// The bytes of the next reply.
    pub(crate) fn reply(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        Reply::read(&mut self.reader, &mut bytes).expect("the server answers");
        bytes
    }

    /// The next reply as a tree.
    pub(crate) fn tree(&mut self) -> Reply {
        Reply::read(&mut self.reader, &mut Vec::new()).expect("the server answers")
    }

    /// Reads until the server closes the connection, and returns what it has sent.
    pub(crate) fn rest(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        if let Err(error) = self.reader.read_to_end(&mut bytes) {
            assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "the connection stays open");
        }
        bytes
    }

    /// Sends a command and reads its reply.
    pub(crate) fn ask(&mut self, words: &[&str]) -> Vec<u8> {
        self.send(&[words.iter().map(|word| word.as_bytes().to_vec()).collect()]);
        self.reply()
    }

    /// Sends commands in one piece, each a line of words, and reads their replies.
    pub(crate) fn pipeline(&mut self, lines: &[&str]) -> Vec<String> {
        let words = |line: &&str| line.split(' ').map(|word| word.as_bytes().to_vec()).collect();
        self.send(&lines.iter().map(words).collect::<Vec<_>>());
        lines.iter().map(|_| String::from_utf8_lossy(&self.reply()).trim_end().to_owned()).collect()
    }
}
