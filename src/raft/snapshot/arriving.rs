//! [`Arriving`]: a backup that comes in pieces, as a file that is read from front to back.

use std::{fmt, io};

use bytes::Bytes;
use parking_lot::Mutex;

use crate::disk::File;

type Pieces = Box<dyn Iterator<Item = io::Result<Bytes>> + Send>;

/// Holds one piece. A read before its start fails.
pub(crate) struct Arriving {
    length: u64,
    state: Mutex<State>,
}

struct State {
    start: u64,
    piece: Bytes,
    rest: Pieces,
}

impl Arriving {
    pub(crate) fn new(length: u64, pieces: Pieces) -> Arriving {
        Arriving { length, state: Mutex::new(State { start: 0, piece: Bytes::new(), rest: pieces }) }
    }
}

impl fmt::Debug for Arriving {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Arriving")
    }
}

impl File for Arriving {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let State { start, piece, rest } = &mut *self.state.lock();
        let mut filled = 0;
        while filled < buffer.len() {
            let skipped = (offset + filled as u64).checked_sub(*start).ok_or(io::ErrorKind::NotSeekable)?;
            let mut unread = piece.get(skipped as usize..).unwrap_or_default();
            filled += io::Read::read(&mut unread, &mut buffer[filled..])?;
            if filled < buffer.len() {
                let Some(next) = rest.next().transpose()? else { break };
                *start += std::mem::replace(piece, next).len() as u64;
            }
        }
        Ok(filled)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.length)
    }

    fn write_at(&self, _offset: u64, _bytes: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn set_len(&self, _length: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn allocate(&self, _length: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }
}
