//! [`ReadOnly`]: a file whose bytes come from elsewhere than a disk.

use std::{fmt, io};

use super::contract::File;

type Read = dyn Fn(u64, &mut [u8]) -> io::Result<usize> + Send + Sync;

pub(crate) struct ReadOnly {
    length: u64,
    read: Box<Read>,
}

impl ReadOnly {
    /// `read` gets an offset below `length`, and may fill only a part of the buffer.
    pub(crate) fn new(
        length: u64,
        read: impl Fn(u64, &mut [u8]) -> io::Result<usize> + Send + Sync + 'static,
    ) -> ReadOnly {
        ReadOnly { length, read: Box::new(read) }
    }
}

impl fmt::Debug for ReadOnly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ReadOnly({} bytes)", self.length)
    }
}

impl File for ReadOnly {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() && offset + (filled as u64) < self.length {
            match (self.read)(offset + filled as u64, &mut buffer[filled..])? {
                0 => break,
                count => filled += count,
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
