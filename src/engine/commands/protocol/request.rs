//! Requests: the words of commands, in one shared buffer.

use bytes::Bytes;

use crate::model::Database;

/// Start and end of an argument.
pub(crate) type Span = (u32, u32);

/// Complete requests and their bytes.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    pub(crate) bytes: Bytes,
    pub(crate) spans: Vec<Span>,
    /// For each request, the number of spans up to its end.
    pub(crate) ends: Vec<u32>,
}

/// One request: the words of a command.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub(in crate::engine::commands) bytes: &'a Bytes,
    pub(in crate::engine::commands) spans: &'a [Span],
    /// The database of its keys.
    pub(crate) database: Database,
    /// Whether [`Request::key`] accepts empty and overlong keys.
    pub(in crate::engine::commands) takes_invalid_keys: bool,
}

impl Requests {
    /// One request with these words.
    pub fn of(words: &[&[u8]]) -> Requests {
        let mut bytes = Vec::with_capacity(words.iter().map(|word| word.len()).sum());
        let mut spans = Vec::with_capacity(words.len());
        for word in words {
            let start = bytes.len() as u32;
            bytes.extend_from_slice(word);
            spans.push((start, bytes.len() as u32));
        }
        let ends = vec![spans.len() as u32];
        Requests { bytes: bytes.into(), spans, ends }
    }

    /// No requests, with the memory for positions if that is small.
    pub(crate) fn recycled(mut self) -> Requests {
        const MAX_KEPT_SPANS: usize = 16;
        if self.spans.capacity() > MAX_KEPT_SPANS {
            // The next pipeline is probably long too, and each step of growth costs as much as parsing a request.
            self.spans = Vec::with_capacity(MAX_KEPT_SPANS);
            self.ends = Vec::with_capacity(MAX_KEPT_SPANS);
        }
        self.spans.clear();
        self.ends.clear();
        Requests { bytes: Bytes::new(), ..self }
    }

    /// Whether there are no requests.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The requests, in order.
    pub fn iter(&self) -> impl Iterator<Item = Request<'_>> + Clone {
        let mut start = 0;
        self.ends.iter().map(move |end| {
            let spans = self.spans.get(std::mem::replace(&mut start, *end as usize)..*end as usize);
            Request {
                bytes: &self.bytes,
                spans: spans.unwrap_or_default(),
                database: Database::DEFAULT,
                takes_invalid_keys: false,
            }
        })
    }
}

impl<'a> Request<'a> {
    /// The number of words; at least one.
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// A word; empty if there is none.
    pub fn word(&self, at: usize) -> &'a [u8] {
        let span = self.spans.get(at).copied().unwrap_or_default();
        self.bytes.get(span.0 as usize..span.1 as usize).unwrap_or_default()
    }

    /// A word that shares the memory of the buffer.
    pub fn share(&self, at: usize) -> Bytes {
        let span = self.spans.get(at).copied().unwrap_or_default();
        self.bytes.slice(span.0 as usize..span.1 as usize)
    }

    /// The words from a position on.
    pub fn words(&self, from: usize) -> impl ExactSizeIterator<Item = &'a [u8]> + Clone + use<'a> {
        let request = *self;
        (from..self.len().max(from)).map(move |at| request.word(at))
    }

    /// The size of the buffer that it shares with the requests around it.
    pub(crate) fn buffer_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The same request for the keys of another database.
    pub(crate) fn in_database(self, database: Database) -> Request<'a> {
        Request { database, ..self }
    }
}
