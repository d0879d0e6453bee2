//! [`Skip`]: drops the rest of a rejected request as it arrives, so that the connection stays usable.

use bytes::{Buf, BytesMut};

use super::line::{Line, MAX_LINE_BYTES, number};
use super::violation::Violation;

/// Redis closes the connection at a longer argument, or at more of them.
const MAX_BULK_BYTES: i64 = 512 << 20;
const MAX_ARGUMENTS: i64 = i32::MAX as i64;

/// The part of a request that has yet to arrive.
#[derive(Debug)]
pub(crate) struct Skip {
    /// The arguments that have not begun; `None` before the head of the array.
    pub(super) arguments: Option<usize>,
    /// The rest of the present argument, with its line break.
    pub(super) bytes: usize,
}

impl Skip {
    /// Whether the head at the start of `buffer` is one that Redis accepts.
    pub(super) fn accepts(&self, buffer: &[u8]) -> bool {
        self.head(buffer).is_ok()
    }

    /// Drops the bytes of the request from the buffer. Returns whether it has ended.
    pub(crate) fn advance(&mut self, buffer: &mut BytesMut) -> Result<bool, Violation> {
        loop {
            let dropped = self.bytes.min(buffer.len());
            buffer.advance(dropped);
            self.bytes -= dropped;
            if self.bytes > 0 || self.arguments == Some(0) {
                return Ok(self.bytes == 0);
            }
            let Some((number, next)) = self.head(buffer)? else { return Ok(false) };
            buffer.advance(next);
            match self.arguments {
                None => self.arguments = Some(number),
                Some(arguments) => *self = Skip { arguments: Some(arguments - 1), bytes: number + 2 },
            }
        }
    }

    /// The number in the next head, and the length of that. `None` if it is incomplete.
    fn head(&self, buffer: &[u8]) -> Result<Option<(usize, usize)>, Violation> {
        let (maximum, violation) = match self.arguments {
            None => (MAX_ARGUMENTS, Violation::ArrayLength),
            Some(_) => (MAX_BULK_BYTES, Violation::BulkLength),
        };
        match (number(buffer, 0), buffer.first()) {
            (Line::Partial, _) if buffer.len() <= MAX_LINE_BYTES => Ok(None),
            (_, Some(first)) if self.arguments.is_some() && *first != b'$' => Err(Violation::NoBulk(*first)),
            (Line::Number(number, next), _) if (0..=maximum).contains(&number) => {
                Ok(Some((number as usize, next)))
            }
            _ => Err(violation),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The next request stays in the buffer, wherever the reads end.
    #[test]
    fn a_skip_ends_with_its_request() {
        let input = b"*3\r\n$3\r\nSET\r\n$0\r\n\r\n$12\r\n*1\r\n$2\r\nab\r\n\r\nPING\r\n";
        for step in 1..=input.len() {
            let mut skip = Skip { arguments: None, bytes: 0 };
            let mut buffer = BytesMut::new();
            let mut has_ended = false;
            for read in input.chunks(step) {
                buffer.extend_from_slice(read);
                has_ended = has_ended || skip.advance(&mut buffer).unwrap();
            }
            assert!(has_ended);
            assert_eq!(&buffer[..], b"PING\r\n", "{step}");
        }
    }

    /// Redis closes the connection at these too.
    #[test]
    fn a_skip_reports_bytes_that_are_no_request() {
        let skip = |input: &[u8]| Skip { arguments: None, bytes: 0 }.advance(&mut input.into());
        assert_eq!(skip(b"*2147483648\r\n"), Err(Violation::ArrayLength));
        assert_eq!(skip(b"*1\r\n$536870913\r\n"), Err(Violation::BulkLength));
        assert_eq!(skip(b"*1\r\n+1\r\n"), Err(Violation::NoBulk(b'+')));
    }
}
