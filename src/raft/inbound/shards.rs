//! Passes the requests of other shards on to the service, unread. The stream that carries them has proven the secret.

use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};

use crate::raft::peer::message::StreamedResponse;
use crate::raft::upcalls::Response;

/// The maximum number of open requests of one node. Each of its watchers and blocked clients may have one.
pub(super) const MAX_CONCURRENT_REQUESTS: usize = 1 << 16;

const PART_BYTES: usize = 1 << 20;

/// The parts of the response to the request with this number.
pub(super) fn answer(number: u64, response: Response) -> BoxStream<'static, StreamedResponse> {
    let parts = move |mut rest: Bytes| {
        let count = rest.len().div_ceil(PART_BYTES).max(1);
        stream::iter((0..count).map(move |_| {
            let shard = rest.split_to(PART_BYTES.min(rest.len()));
            StreamedResponse { number, shard, last: rest.is_empty(), ..StreamedResponse::default() }
        }))
    };
    response.map(parts).flatten_stream().boxed()
}
