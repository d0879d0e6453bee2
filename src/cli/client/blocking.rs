//! Runs the HTTP client on the calling thread, which must not be that of an async task.

use std::io::{self, Read};

use bytes::{Buf, Bytes};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body as _, Incoming};
use hyper::{Request, Response};
use tokio::runtime::{Builder, Runtime};

use crate::platform::http_client::{NoResponse, Pool, PoolOptions, cause, erased};

/// The body of a response, which arrives as it is read. Reading fails if it ends before its announced length.
pub(super) struct Body {
    incoming: Incoming,
    /// The bytes that have arrived and are not yet read.
    piece: Bytes,
    /// It owns the connection, so dropping the body closes that.
    runtime: Runtime,
}

/// Sends a request on a connection of its own, and waits for the head of the response.
pub(super) fn send(options: PoolOptions, request: Request<Bytes>) -> Result<Response<Body>, NoResponse> {
    let pool = Pool::new(options).map_err(NoResponse::Connect)?;
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| NoResponse::Connect(error.to_string()))?;
    match runtime.block_on(pool.open(erased(request.map(Full::new)))) {
        Ok(response) => Ok(response.map(|incoming| Body { incoming, piece: Bytes::new(), runtime })),
        Err(error) => {
            // The lookup of the host may still be running.
            runtime.shutdown_background();
            Err(error)
        }
    }
}

impl Body {
    /// The announced length, if nothing has been read.
    pub(super) fn length(&self) -> Option<u64> {
        self.incoming.size_hint().exact()
    }
}

impl Read for Body {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            let Some(frame) = self.runtime.block_on(self.incoming.frame()) else { return Ok(0) };
            let frame = frame.map_err(|error| io::Error::other(cause(&error)))?;
            self.piece = frame.into_data().unwrap_or_default();
        }
        (&mut self.piece).reader().read(buffer)
    }
}
