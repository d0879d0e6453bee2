//! HTTP's parts of a request and an answer as types: parameters, conditions, media types, documents, problems.

mod accept;
mod caller;
mod coding;
mod cookies;
mod distinct;
mod elements;
mod etag;
mod fields;
mod params;
mod payload;
mod pieces;
mod preconditions;
mod problem;
mod replies;
mod request_body;
mod text;
mod word;

pub(crate) use accept::{AcceptsEvents, EVENTS, Form, OCTETS, Octets, TEXT};
pub(crate) use coding::{BYTES_FIELD, Coding, JSON};
pub(crate) use cookies::{is_secure, session, set_session};
pub(crate) use distinct::json;
pub(crate) use elements::json_elements;
pub(crate) use etag::{EntityTag, NOT_MODIFIED, described, tag, version_headers};
pub(crate) use fields::{field_name, parsed};
pub(crate) use params::{KEYS, Param, Parameter, key, number, pairs, query, query_bytes, query_text};
pub(crate) use payload::{
    Conditional, Document, Encoded, OptionalDocument, SMALL_BYTES, Tagged, media_types,
};
pub(crate) use pieces::{Pieces, streamed};
pub(crate) use preconditions::{IfAbsent, IfMatch, Known, precondition, title};
pub(crate) use problem::{PROBLEM, Problem, Refusal, problem, status};
pub(crate) use replies::{Dialect, Encoding, ReplyEncoder, error_text};
pub(crate) use request_body::{Incoming, ValueBody};
pub(crate) use text::Text;
pub(crate) use word::json_word;

pub(crate) use crate::service::Bodies;
