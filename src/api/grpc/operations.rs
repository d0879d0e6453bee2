//! The methods of `kvorum.v1.Kv`.

use std::sync::Arc;

use futures_util::StreamExt;
use poem::Response;
use prost::Message;

use super::call::{Call, decode};
use super::failure::Failure;
use super::response::{in_parts, streaming, unary};
use super::stats::StatsRequest;
use super::{messages as pb, replies, requests};
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::platform::boxed::boxed;
use crate::service::{Bodies, Consistency, Error, Gate, Kv, Part, Requester, Step};

/// Maximum size of a message without its value. The longest key leaves ample room.
const SMALL_MESSAGE_BYTES: usize = 72 << 10;

/// Maximum size of a batch: its keys and values, and 1 MiB for the other fields of its steps.
const BATCH_MESSAGE_BYTES: usize = MAX_TRANSACTION_BYTES + (1 << 20);

/// Longer results of a batch are encoded as the client reads them.
const WHOLE_RESULT_BYTES: usize = 1 << 20;

#[derive(Clone, Copy)]
pub(super) enum Operation {
    Get,
    Put,
    Delete,
    Increment,
    Expire,
    Batch,
    Scan,
    Watch,
    Stats,
}

/// Counts the steps of a [`pb::BatchRequest`] without memory: an empty step has 2 bytes, but takes far more once decoded.
#[derive(Message)]
struct StepCount {
    #[prost(message, repeated, tag = "1")]
    steps: Vec<()>,
}

/// Serves the store.
pub(super) struct Operations {
    pub(super) gate: Arc<Gate>,
    pub(super) bodies: Bodies,
    pub(super) default_consistency: Consistency,
}

impl Operations {
    pub(super) async fn serve(&self, operation: Operation, mut call: Call) -> Result<Response, Failure> {
        let kv = self.gate.kv()?;
        let caller = &call.requester(kv).await?;
        let call = &mut call;
        match operation {
            Operation::Get => {
                let get = requests::get(self.message(call).await?, self.default_consistency)?;
                Ok(unary(&replies::entry(kv.keys.get(caller, get).await?)))
            }
            Operation::Put => {
                let limit_bytes = kv.max_value_bytes();
                let too_large = Error::ValueTooLarge { limit_bytes };
                let (message, _reservation) =
                    call.read(&self.bodies, limit_bytes as usize + SMALL_MESSAGE_BYTES, too_large).await?;
                let put = requests::put(decode(message)?)?;
                if put.value.len() as u64 > limit_bytes {
                    return Err(Error::ValueTooLarge { limit_bytes }.into());
                }
                Ok(unary(&replies::written(kv.keys.put(caller, put).await?)))
            }
            Operation::Delete => {
                kv.keys.delete(caller, requests::delete(self.message(call).await?)?).await?;
                Ok(unary(&pb::DeleteResponse { deleted: true }))
            }
            Operation::Increment => {
                let increment = requests::increment(self.message(call).await?)?;
                Ok(unary(&replies::sum(kv.keys.incr(caller, increment).await?)))
            }
            Operation::Expire => {
                let expire = requests::expire(self.message(call).await?)?;
                Ok(unary(&replies::countdown(kv.keys.expire(caller, expire).await?)))
            }
            // Boxed, so that the future of a Get or a Put stays small.
            Operation::Batch => boxed(self.batch(kv, caller, call)).await,
            Operation::Scan => {
                let scan = requests::scan(self.message(call).await?, self.default_consistency)?;
                Ok(unary(&replies::page(boxed(kv.watches.scan_with_position(caller, scan)).await?)))
            }
            Operation::Watch => {
                let watch = requests::watch(self.message(call).await?)?;
                let updates = boxed(self.gate.watch(caller, watch)).await?.into_stream();
                Ok(streaming(updates.map(|update| Ok(replies::updates(update?))), call.deadline))
            }
            Operation::Stats => {
                let StatsRequest {} = self.message(call).await?;
                Ok(unary(&replies::stats(
                    kv.stats(&caller.principal)?,
                    kv.eviction_policy(),
                    kv.databases(&caller.principal)?,
                    kv.oldest_state(),
                )))
            }
        }
    }

    async fn message<M: Message + Default>(&self, call: &mut Call) -> Result<M, Failure> {
        call.read_small(&self.bodies, SMALL_MESSAGE_BYTES).await
    }

    async fn batch(&self, kv: &Kv, caller: &Requester, call: &mut Call) -> Result<Response, Failure> {
        let too_large = Error::BodyTooLarge { limit_bytes: BATCH_MESSAGE_BYTES as u64 };
        let (message, _reservation) = call.read(&self.bodies, BATCH_MESSAGE_BYTES, too_large).await?;
        let count = decode::<StepCount>(&message[..])?.steps.len();
        if count > MAX_TRANSACTION_COMMANDS {
            return Err(Failure::invalid(format!(
                "a batch must have at most {MAX_TRANSACTION_COMMANDS} steps"
            )));
        }
        // A growing vector may have twice the room that it needs.
        let parsed_bytes = count * (2 * size_of::<pb::Step>() + size_of::<Step>());
        self.bodies.reserve(caller.share.as_deref(), Part::Parsed, parsed_bytes, false).await?;
        let done = kv.keys.bounded_batch(caller, requests::batch(decode(message)?)?).await?;
        let response = pb::BatchResponse { results: done.into_iter().map(replies::step).collect() };
        let length = response.encoded_len();
        if length <= WHOLE_RESULT_BYTES {
            return Ok(unary(&response));
        }
        // The encodings of two messages, one after the other, are a message with the repeated fields of both.
        let part = |result| pb::BatchResponse { results: vec![result] }.encode_to_vec().into();
        Ok(in_parts(length, response.results.into_iter().map(part)))
    }
}
