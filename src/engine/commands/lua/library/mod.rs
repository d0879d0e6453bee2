//! The functions that scripts call: the libraries of Redis, and bounded forms of Lua's own functions.

mod base;
mod bit;
mod catalog;
mod json;
mod json_decode;
mod json_encode;
mod math;
mod msgpack;
mod pattern;
mod record;
mod redis;
mod response;
mod string;
mod table;

pub(super) use catalog::{add_private, add_public};
