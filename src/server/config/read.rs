//! The readers that the rows of the table name. Each turns a value into the type of its row, or says why it cannot.
//!
//! Numbers and switches are strict. The config crate itself rounds `1.5`, counts `true` and `on` as 1, and takes any
//! number but 0 for `true`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::{Bound, RangeBounds};
use std::path::PathBuf;
use std::time::Duration;

use config::{Value, ValueKind};
use serde::de::Unexpected;

use super::error::{Invalid, invalid};
use super::origin::Origin;
use super::size::{self, Size};
use crate::api::http;
use crate::model::Level;
use crate::model::member;
use crate::model::sizing::MIN_CONTAINER_BYTES;
use crate::storage::bucket::Location;

const WHOLE: &str = "a non-negative whole number";
const SWITCH: &str = "a boolean (true or false)";

/// The value and the source of every setting.
pub(super) type Given = BTreeMap<&'static str, (Value, Origin)>;

/// A value, or the reason why it is invalid.
pub(super) type Read<T> = Result<T, String>;

/// The address of a listener that the node can choose itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listen {
    Off,
    Auto,
    At(SocketAddr),
}

/// Blames an error on a setting.
pub(super) fn at<T>(key: &'static str, read: Read<T>) -> Result<T, Invalid> {
    read.map_err(|reason| invalid(key, reason))
}

/// Any single value, as text.
pub(super) fn text(value: &Value) -> Read<String> {
    value.clone().into_string().map_err(|_| format!("{} is not a string", found(value)))
}

/// `None` for an empty text.
pub(super) fn optional_text(value: &Value) -> Read<Option<String>> {
    Ok(Some(text(value)?).filter(|text| !text.is_empty()))
}

pub(super) fn path(value: &Value) -> Read<Option<PathBuf>> {
    Ok(optional_text(value)?.map(PathBuf::from))
}

pub(super) fn parsed<T>(value: &Value, parse: fn(&str) -> Read<T>) -> Read<T> {
    parse(&text(value)?)
}

/// As [`parsed`], but `None` for an empty text.
pub(super) fn optional<T>(value: &Value, parse: fn(&str) -> Read<T>) -> Read<Option<T>> {
    optional_text(value)?.as_deref().map(parse).transpose()
}

/// The meaning of one of two or more words.
pub(super) fn one_of<T: Copy>(value: &Value, choices: &[(&str, T)]) -> Read<T> {
    let word = text(value)?;
    choices.iter().find(|(known, _)| *known == word).map(|(_, choice)| *choice).ok_or_else(|| {
        let words: Vec<_> = choices.iter().map(|(word, _)| *word).collect();
        let (last, others) = words.split_last().expect("a row lists its choices");
        format!("expected {} or {last}", others.join(", "))
    })
}

/// One of two or more words.
pub(super) fn word(value: &Value, words: &[&'static str]) -> Read<&'static str> {
    one_of(value, &words.iter().map(|word| (*word, *word)).collect::<Vec<_>>())
}

/// A TOML list, or its items separated by commas. `parse` gets the second form.
pub(super) fn list<T>(value: &Value, parse: fn(&str) -> Read<T>) -> Read<T> {
    match &value.kind {
        ValueKind::String(items) => parse(items),
        ValueKind::Array(items) => parse(&items.iter().map(text).collect::<Read<Vec<_>>>()?.join(",")),
        _ => Err(wrong_type(value, "a list of strings or a comma-separated string")),
    }
}

/// The items of a [`list`] that are not blank.
pub(super) fn names(value: &Value) -> Read<Vec<String>> {
    list(value, |items| {
        Ok(items.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect())
    })
}

/// `true` or `false`, also as text.
pub(super) fn switch(value: &Value) -> Read<bool> {
    match &value.kind {
        ValueKind::Boolean(is_on) => Ok(*is_on),
        ValueKind::String(text) => text.parse().map_err(|_| format!("{text:?} is not {SWITCH}")),
        _ => Err(wrong_type(value, SWITCH)),
    }
}

/// A whole number, or its digits: the environment and flags have only text.
pub(super) fn number(value: &Value, range: impl RangeBounds<u64>) -> Read<u64> {
    let number = match &value.kind {
        ValueKind::I64(number) => u64::try_from(*number).map_err(|_| format!("{number} is not {WHOLE}")),
        ValueKind::String(text) => {
            let is_plain = text.bytes().all(|byte| byte.is_ascii_digit());
            text.parse().ok().filter(|_| is_plain).ok_or_else(|| format!("{text:?} is not {WHOLE}"))
        }
        _ => Err(wrong_type(value, WHOLE)),
    };
    within(number?, range, u64::to_string)
}

pub(super) fn count(value: &Value, range: impl RangeBounds<u64>) -> Read<usize> {
    Ok(usize::try_from(number(value, range)?).unwrap_or(usize::MAX))
}

pub(super) fn millis(value: &Value, range: impl RangeBounds<u64>) -> Read<Duration> {
    number(value, range).map(Duration::from_millis)
}

pub(super) fn seconds(value: &Value, range: impl RangeBounds<u64>) -> Read<Duration> {
    number(value, range).map(Duration::from_secs)
}

/// `None` for 0.
pub(super) fn millis_or_off(value: &Value, range: impl RangeBounds<u64>) -> Read<Option<Duration>> {
    if number(value, ..)? == 0 {
        return Ok(None);
    }
    millis(value, range).map(Some).map_err(|reason| reason + ", or 0 to disable it")
}

/// `None` for 0.
pub(super) fn seconds_or_off(value: &Value) -> Read<Option<Duration>> {
    Ok(Some(seconds(value, ..)?).filter(|time| !time.is_zero()))
}

/// A number of bytes, or a [`Size`] with a unit.
pub(super) fn size(value: &Value, range: impl RangeBounds<u64>) -> Read<u64> {
    let bytes = match &value.kind {
        ValueKind::I64(bytes) => u64::try_from(*bytes).map_err(|_| size::WANTED)?,
        ValueKind::String(text) => text.parse::<Size>()?.0,
        _ => return Err(wrong_type(value, size::WANTED)),
    };
    within(bytes, range, |bytes| {
        let mut units = [(30, "GiB"), (20, "MiB"), (10, "KiB")].into_iter();
        let (shift, unit) = units.find(|(shift, _)| bytes.is_multiple_of(1 << shift)).unwrap_or((0, ""));
        format!("{}{unit}", bytes >> shift)
    })
}

/// A number without a unit is often meant as mebibytes, and would make the node reject every write.
pub(super) fn memory_limit(value: &Value) -> Read<Option<u64>> {
    match size(value, ..)? {
        0 => Ok(None),
        bytes @ MIN_CONTAINER_BYTES.. => Ok(Some(bytes)),
        _ => Err(format!("expected 0, or at least {}MiB", MIN_CONTAINER_BYTES >> 20)),
    }
}

pub(super) fn max_level(value: &Value) -> Read<Level> {
    match u16::try_from(number(value, ..)?).ok().map(Level).filter(|level| *level <= Level::LATEST) {
        Some(Level(0)) => Ok(Level::LATEST),
        Some(level) if level < Level::FLOOR => Err(format!(
            "this version needs feature level {} or higher: remove the setting on all nodes of all shards, and restart \
             those that still run the previous release",
            Level::FLOOR
        )),
        Some(level) => Ok(level),
        None => Err(format!("this version supports feature levels up to {}", Level::LATEST)),
    }
}

pub(super) fn address(text: &str) -> Read<SocketAddr> {
    text.parse().map_err(|_| "expected an IP address and a port, such as 127.0.0.1:8080 or [::1]:8080".into())
}

pub(super) fn listen(text: &str) -> Read<Listen> {
    match text {
        "" => Ok(Listen::Off),
        "auto" => Ok(Listen::Auto),
        _ => address(text).map(Listen::At),
    }
}

pub(super) fn host_and_port(text: &str) -> Read<String> {
    member::check_address(text).map_err(|what| format!("{text} {what}"))?;
    Ok(text.to_owned())
}

pub(super) fn hosts(list: &str) -> Read<http::Hosts> {
    http::Hosts::parse(list)
        .map_err(|entry| format!("{entry:?} is not a host name, such as kv.example.com or *.example.com"))
}

pub(super) fn socket_mode(text: &str) -> Read<u16> {
    let mode = match text {
        "" | "0" => Some(0o600),
        digits => u16::from_str_radix(digits, 8).ok().filter(|mode| *mode <= 0o777),
    };
    mode.ok_or_else(|| "expected octal digits, such as 660".into())
}

pub(super) fn directory(text: &str) -> Read<PathBuf> {
    if text.is_empty() { Err("expected a directory".into()) } else { Ok(text.into()) }
}

pub(super) fn shard(text: &str) -> Read<u8> {
    text.parse().map_err(|_| "expected a number from 0 to 255".into())
}

pub(super) fn backup_prefix(url: &str) -> Read<Location> {
    let location = Location::parse(url)?;
    if location.is_file() { Err("expected a prefix, not the name of a file".into()) } else { Ok(location) }
}

fn within(number: u64, range: impl RangeBounds<u64>, show: fn(&u64) -> String) -> Read<u64> {
    match (range.start_bound(), range.end_bound()) {
        _ if range.contains(&number) => Ok(number),
        (Bound::Included(least), Bound::Included(most)) => {
            Err(format!("must be from {} to {}", show(least), show(most)))
        }
        (Bound::Included(least), Bound::Unbounded) => Err(format!("must be at least {}", show(least))),
        _ => Err("is out of range".to_owned()),
    }
}

fn wrong_type(value: &Value, expected: &str) -> String {
    format!("invalid type: {}, expected {expected}", found(value))
}

/// Describes a value of TOML that is no string.
fn found(value: &Value) -> Unexpected<'static> {
    match value.kind {
        ValueKind::Boolean(is_on) => Unexpected::Bool(is_on),
        ValueKind::I64(number) => Unexpected::Signed(number),
        ValueKind::Float(number) => Unexpected::Float(number),
        ValueKind::Array(_) => Unexpected::Seq,
        _ => Unexpected::Map,
    }
}
