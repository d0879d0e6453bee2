//! Values that exceed a transaction of the log.

use crate::harness::link::Link;
use crate::harness::reply::Reply;

/// Longer than a log entry, a peer message and a block of a snapshot.
pub(crate) const LONG_BYTES: usize = (17 << 20) + 123;

/// Bytes that differ at every offset of a part, and with each seed. They compress, which keeps the disks of tests quick.
pub(crate) fn long_value(seed: u8) -> Vec<u8> {
    let period = Vec::from_iter((0..1_009_u32).map(|at| (at * 7 % 251) as u8 ^ seed));
    let mut value = period.repeat(LONG_BYTES.div_ceil(period.len()));
    value.truncate(LONG_BYTES);
    value
}

impl Link {
    /// Sends a line of words with `value` in the place of each `?`, and returns the reply.
    pub(crate) fn call_with(&mut self, line: &str, value: &[u8]) -> String {
        self.begin_with(line, value);
        self.text()
    }

    pub(crate) fn begin_with(&mut self, line: &str, value: &[u8]) {
        let word = |word: &str| if word == "?" { value.to_vec() } else { word.into() };
        self.send(&[line.split(' ').map(word).collect()]);
    }

    /// The string that a command replies with.
    #[track_caller]
    pub(crate) fn bytes(&mut self, line: &str) -> Vec<u8> {
        self.begin(&[line]);
        match self.tree() {
            Reply::Scalar(b'$', bytes) => bytes,
            other => panic!("{line}: {:.200}", other.text()),
        }
    }

    /// Writes a string with a TTL, a hash and a list, which have `value` beside short elements.
    #[track_caller]
    pub(crate) fn write_long_keys(&mut self, tag: &str, value: &[u8]) {
        assert_eq!(self.call_with(&format!("SET {tag}string ? EX 100000"), value), "OK");
        assert_eq!(self.call_with(&format!("HSET {tag}hash a 1 long ? z 2"), value), "3");
        assert_eq!(self.call_with(&format!("RPUSH {tag}list a ? z"), value), "3");
    }

    /// Checks the keys of [`Link::write_long_keys`].
    #[track_caller]
    pub(crate) fn check_long_keys(&mut self, tag: &str, value: &[u8]) {
        for read in
            [format!("GET {tag}string"), format!("HGET {tag}hash long"), format!("LINDEX {tag}list 1")]
        {
            assert!(self.bytes(&read) == value, "{read}");
        }
        assert!((1..=100_000).contains(&self.number(&format!("TTL {tag}string"))));
        self.check(&[(&format!("HMGET {tag}hash a z"), "[1 2]"), (&format!("LINDEX {tag}list -1"), "z")]);
    }
}
