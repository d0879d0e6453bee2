//! Names and values as a browser sends them in a query or a form. Values are bytes: a key need not be text.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, percent_encode};

use crate::model::limits::MAX_KEY_BYTES;
use crate::model::{Database, InvalidDatabase, sha1_hex};
use crate::service::Error;

/// Characters that a query escapes. The others stay as they are, so that people can read an address.
const QUERY: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b':')
    .remove(b'/')
    .remove(b'@')
    .remove(b',');

/// Characters that a segment of a path escapes.
const SEGMENT: &AsciiSet = &QUERY.add(b'/');

/// Most fields that are read: more than any page sends. An empty field takes far more memory than its two bytes.
const MAX_FIELDS: usize = 64;

/// The fields that name a key. An address has no room for a long key, so it has its start, and its SHA-1 in a second field.
pub(super) const KEY_FIELDS: [&str; 2] = ["key", "past"];
pub(super) const DIGEST_SUFFIX: &str = "_sha1";
const KEPT_KEY_BYTES: usize = 512;

/// The fields of a query or a form, in order. They may hold passwords, so there is no `Debug`.
#[derive(Clone, Default)]
pub(super) struct Fields(Vec<(String, Vec<u8>)>);

impl Fields {
    /// Reads `application/x-www-form-urlencoded`.
    pub(super) fn parse(encoded: &[u8]) -> Fields {
        let decode = |part: &[u8]| {
            let spaced: Vec<u8> = part.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
            percent_decode(&spaced).collect::<Vec<u8>>()
        };
        let pairs = encoded.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty()).take(MAX_FIELDS);
        let pairs = pairs.map(|pair| {
            let mut halves = pair.splitn(2, |byte| *byte == b'=');
            let mut half = || decode(halves.next().unwrap_or_default());
            (String::from_utf8_lossy(&half()).into_owned(), half())
        });
        Fields(pairs.collect())
    }

    /// Whether there is no field.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The value of a field.
    pub(super) fn bytes(&self, name: &str) -> Option<&[u8]> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_slice())
    }

    /// Replaces the value of a field.
    pub(super) fn replace(&mut self, name: &str, value: &[u8]) {
        self.0.iter_mut().filter(|(known, _)| known == name).for_each(|(_, old)| *old = value.to_vec());
    }

    /// The values of a repeated field.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = Vec<u8>> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.clone())
    }

    /// The value of a field that is text.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.bytes(name).and_then(|value| str::from_utf8(value).ok())
    }

    /// The text to show in a field, empty by default.
    pub(super) fn shown(&self, name: &str) -> &str {
        self.text(name).unwrap_or_default()
    }

    /// The value of a field that is a number.
    pub(super) fn number(&self, name: &str) -> Option<u64> {
        self.text(name).and_then(|text| text.parse().ok())
    }

    /// The database in the field `database`, by default the first.
    pub(super) fn database(&self) -> Result<Database, Error> {
        let database = match self.bytes("database") {
            None | Some(b"") => Ok(Database::DEFAULT),
            Some(_) => self.number("database").ok_or(InvalidDatabase).and_then(Database::new),
        };
        database.map_err(|error| Error::InvalidArgument(error.to_string()))
    }
}

/// A path with a query. Fields without a value are left out.
pub(super) fn link(path: &str, fields: &[(&str, &[u8])]) -> String {
    let mut link = path.to_owned();
    for (name, value) in fields.iter().filter(|(_, value)| !value.is_empty()) {
        link.push(if link.len() == path.len() { '?' } else { '&' });
        link.push_str(name);
        link.push('=');
        if KEY_FIELDS.contains(name) && value.len() > MAX_KEY_BYTES {
            link.extend(percent_encode(&value[..KEPT_KEY_BYTES], QUERY));
            link.extend(["&", name, DIGEST_SUFFIX, "=", &sha1_hex(value)]);
        } else {
            link.extend(percent_encode(value, QUERY));
        }
    }
    link
}

/// A [`link`] to a page of a database.
pub(super) fn link_in(database: Database, path: &str, fields: &[(&str, &[u8])]) -> String {
    let number = if database == Database::DEFAULT { String::new() } else { database.to_string() };
    link(path, &[&[("database", number.as_bytes())], fields].concat())
}

/// The address of a key's page.
pub(super) fn key_link(database: Database, key: &[u8]) -> String {
    link_in(database, "/keys", &[("key", key)])
}

/// Bytes as a segment of a path.
pub(super) fn segment(bytes: &[u8]) -> String {
    percent_encode(bytes, SEGMENT).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: whatever bytes a key has, a link leads to that key.
    #[test]
    fn what_a_link_says_is_read_back() {
        let all: Vec<u8> = (0..=255).collect();
        let link = link("/keys", &[("prefix", b""), ("key", &all), ("from", b"7")]);
        let fields = Fields::parse(link.strip_prefix("/keys?").expect("a query").as_bytes());
        assert_eq!(fields.bytes("key"), Some(all.as_slice()));
        assert_eq!((fields.number("from"), fields.bytes("prefix")), (Some(7), None));
        assert_eq!(segment(b"a/b:c d"), "a%2Fb:c%20d");
    }

    #[test]
    fn forms_are_read_as_browsers_write_them() {
        let fields = Fields::parse(b"a=1+2%2B3&b=&c&a=4&&%C3%BC=%ff");
        assert_eq!(
            (fields.text("a"), fields.text("b"), fields.text("c")),
            (Some("1 2+3"), Some(""), Some(""))
        );
        assert_eq!((fields.text("ü"), fields.bytes("ü")), (None, Some(&[0xff][..])));
    }
}
