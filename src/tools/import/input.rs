//! Opens the files of an import, and words their errors.

use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;
use std::sync::Arc;

use flate2::bufread::MultiGzDecoder;

use super::error::Error;
use super::options::{Meter, Progress, Unit};
use crate::engine::rdb;
use crate::platform::disk::{Disk, File};
use crate::storage::bucket;

const BUFFER_BYTES: usize = 256 << 10;
const GZIP_MAGIC: [u8; 2] = [0x1F, 0x8B];

/// The first bytes of a file, and a reader of all of them.
pub(super) type Opened = (Vec<u8>, Box<dyn BufRead>);

/// Opens a file, or standard input for `-`, and decompresses gzip. `step` is the name for `progress`.
pub(super) fn open(
    disk: &dyn Disk,
    path: &Path,
    progress: Progress,
    step: &'static str,
) -> Result<Opened, Error> {
    let open = || -> io::Result<Opened> {
        let raw: Box<dyn Read> = if path == Path::new("-") {
            Box::new(Metered::new(progress, step, io::stdin(), None))
        } else {
            let file = bucket::open_read(disk, path)?;
            let length = file.len()?;
            Box::new(Metered::new(progress, step, Sequential { file, at: 0 }, Some(length)))
        };
        let (start, input) = peek(raw)?;
        if start.starts_with(&GZIP_MAGIC) {
            peek(Box::new(Gzip(MultiGzDecoder::new(input))))
        } else {
            Ok((start, input))
        }
    };
    open().map_err(|error| failed(path, &error))
}

fn peek(mut source: Box<dyn Read>) -> io::Result<Opened> {
    let mut start = Vec::new();
    source.by_ref().take(8).read_to_end(&mut start)?;
    Ok((start.clone(), Box::new(BufReader::with_capacity(BUFFER_BYTES, Cursor::new(start).chain(source)))))
}

pub(super) fn damaged(path: &Path, error: &rdb::Error) -> Error {
    wrong(path, Error::Corrupt, &error.to_string())
}

pub(super) fn failed(path: &Path, error: &io::Error) -> Error {
    let variant = if error.kind() == io::ErrorKind::InvalidData { Error::Corrupt } else { Error::Io };
    wrong(path, variant, &error.to_string())
}

pub(super) fn wrong(path: &Path, variant: fn(String) -> Error, reason: &str) -> Error {
    let name = if path == Path::new("-") { Path::new("standard input") } else { path };
    variant(format!("{}: {reason}", name.display()))
}

/// Keeps truncated gzip data apart from the incomplete last command of an append-only file, which is harmless.
struct Gzip(MultiGzDecoder<Box<dyn BufRead>>);

impl Read for Gzip {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => {
                io::Error::new(io::ErrorKind::InvalidData, "the gzip data is truncated")
            }
            _ => error,
        })
    }
}

struct Sequential {
    file: Arc<dyn File>,
    at: u64,
}

impl Read for Sequential {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(self.at, buffer).inspect(|length| self.at += *length as u64)
    }
}

/// Reports the progress of a reader.
pub(super) struct Metered<R> {
    source: R,
    meter: Meter,
    done: u64,
    length: Option<u64>,
}

impl<R> Metered<R> {
    pub(super) fn new(progress: Progress, step: &'static str, source: R, length: Option<u64>) -> Metered<R> {
        let meter = progress(step, if length.is_some() { Unit::Bytes } else { Unit::BytesWithoutTotal });
        Metered { source, meter, done: 0, length }
    }
}

impl<R: Read> Read for Metered<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.source.read(buffer)?;
        let done = self.done + length as u64;
        if done >> 16 != self.done >> 16 {
            (self.meter)(done, self.length.unwrap_or(u64::MAX));
        }
        self.done = done;
        Ok(length)
    }
}
