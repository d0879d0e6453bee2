//! Opens the files of an import, and words their errors.

use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;
use std::sync::Arc;

use flate2::bufread::MultiGzDecoder;

use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::progress::Progress;
use crate::disk::{Disk, File, Real};
use crate::rdb;

const BUFFER_BYTES: usize = 256 << 10;
const GZIP_MAGIC: [u8; 2] = [0x1F, 0x8B];

/// The first bytes of a file, and a reader of all of them.
pub(super) type Opened = (Vec<u8>, Box<dyn BufRead>);

/// Opens a file, or standard input for `-`, and decompresses gzip. `step` names the progress bar.
pub(super) fn open(path: &Path, step: &'static str) -> Result<Opened, Failure> {
    let open = || -> io::Result<Opened> {
        let raw: Box<dyn Read> = if path == Path::new("-") {
            Box::new(Metered::new(step, io::stdin(), None))
        } else {
            let file = Real.open_read(path)?;
            let length = file.len()?;
            Box::new(Metered::new(step, Sequential { file, at: 0 }, Some(length)))
        };
        let (start, input) = peek(raw)?;
        if start.starts_with(&GZIP_MAGIC) {
            peek(Box::new(MultiGzDecoder::new(input)))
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

pub(super) fn damaged(path: &Path, error: &rdb::Error) -> Failure {
    wrong(path, Exit::Damaged, &error.to_string())
}

pub(super) fn failed(path: &Path, error: &io::Error) -> Failure {
    wrong(path, Exit::Io, &error.to_string())
}

pub(super) fn wrong(path: &Path, exit: Exit, reason: &str) -> Failure {
    let name = if path == Path::new("-") { Path::new("standard input") } else { path };
    Failure::new(exit, format!("{}: {reason}", name.display()))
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

/// Shows the progress of a reader.
pub(super) struct Metered<R> {
    source: R,
    progress: Progress,
    done: u64,
    length: Option<u64>,
}

impl<R> Metered<R> {
    pub(super) fn new(step: &'static str, source: R, length: Option<u64>) -> Metered<R> {
        let progress = if length.is_some() { Progress::new(step) } else { Progress::without_end(step) };
        Metered { source, progress, done: 0, length }
    }
}

impl<R: Read> Read for Metered<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.source.read(buffer)?;
        let done = self.done + length as u64;
        if done >> 16 != self.done >> 16 {
            self.progress.at(done, self.length.unwrap_or(u64::MAX));
        }
        self.done = done;
        Ok(length)
    }
}
