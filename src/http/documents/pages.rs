//! Pages of keys.

use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};
use poem_openapi::types::Base64;

use super::keys::text_or_base64;
use crate::http::codec::{Parameter, Refusal, number, query, query_bytes};
use crate::model::limits::MAX_KEY_BYTES;
use crate::model::{Item, Kind};
use crate::service::{self, KeyPage};

/// Items of a page unless the request says otherwise.
const DEFAULT_ITEMS: usize = 100;

/// One page of keys. It may be short or empty before the end: only a null `cursor` ends the scan.
#[derive(Debug, Object)]
#[oai(rename = "Page")]
pub(crate) struct PageBody {
    /// Keys in this page, unordered.
    items: Vec<ItemBody>,
    /// The `cursor` parameter for the next page, or null on the last page.
    #[oai(nullable)]
    cursor: Option<String>,
    /// The `after` parameter of a watch that misses no change of this page or of later pages.
    position: String,
}

/// Key and its metadata.
#[derive(Debug, Object)]
#[oai(rename = "Item")]
struct ItemBody {
    /// Key, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key: Option<String>,
    /// Base64-encoded key, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key_base64: Option<Base64<Vec<u8>>>,
    /// `string`, `hash`, `list`, `set`, `zset` (sorted set) or `stream`.
    #[oai(rename = "type")]
    kind: String,
    /// Size of a string in bytes, or accounted bytes of the elements of a collection.
    size: u64,
    /// Version of the key, as in the ETag.
    version: u64,
    /// Remaining TTL in milliseconds. Omitted if the key has no TTL.
    #[oai(skip_serializing_if_is_none)]
    ttl_ms: Option<u64>,
    /// Value of a string, if requested and valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value: Option<String>,
    /// Base64-encoded value of a string, if requested and not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value_base64: Option<Base64<Vec<u8>>>,
}

impl From<KeyPage> for PageBody {
    fn from(page: KeyPage) -> PageBody {
        let now = page.now;
        let item = |(item, kind): (Item, Kind)| {
            let (key, key_base64) = text_or_base64(item.key.as_bytes());
            let (value, value_base64) =
                item.value.as_ref().map(|value| text_or_base64(value)).unwrap_or_default();
            let (size, version) = (item.size, item.version.0);
            let ttl_ms = service::remaining(item.deadline, now);
            ItemBody {
                key,
                key_base64,
                kind: kind.name().to_owned(),
                size,
                version,
                ttl_ms,
                value,
                value_base64,
            }
        };
        PageBody {
            items: page.items.into_iter().map(item).collect(),
            cursor: page.cursor.map(|cursor| cursor.to_string()),
            position: page.position.to_string(),
        }
    }
}

/// `prefix` of a scan or a watch.
pub(crate) struct Prefix(pub(crate) Vec<u8>);

impl Parameter for Prefix {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema { max_length: Some(MAX_KEY_BYTES), ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<Prefix, Refusal> {
        let prefix = query_bytes(request, name)?.unwrap_or_default();
        if prefix.len() > MAX_KEY_BYTES {
            return Err(Refusal::invalid(format!("{name} must be at most {MAX_KEY_BYTES} bytes")));
        }
        Ok(Prefix(prefix))
    }
}

/// `cursor` of a scan.
pub(crate) struct Cursor(pub(crate) u64);

impl Cursor {
    /// `None` is the start.
    pub(super) fn new(text: Option<&str>) -> Result<Cursor, Refusal> {
        let Some(text) = text else { return Ok(Cursor(0)) };
        let cursor = if text.len() <= 16 { number(text) } else { None };
        cursor.map(Cursor).ok_or_else(Cursor::rejection)
    }

    /// Only the cursors of a sharded cluster have more than ten digits.
    pub(crate) fn checked(self, is_sharded: bool) -> Result<u64, Refusal> {
        if is_sharded || self.0 < 10_000_000_000 { Ok(self.0) } else { Err(Cursor::rejection()) }
    }

    fn rejection() -> Refusal {
        Refusal::invalid("cursor must come from a previous page".to_owned())
    }
}

impl Parameter for Cursor {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        let pattern = Some("^[0-9]{1,16}$".to_owned());
        MetaSchema { pattern, ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<Cursor, Refusal> {
        Cursor::new(query(request, name)?.as_deref())
    }
}

/// `limit` of a list: at most `MOST`.
pub(crate) struct Limit<const MOST: usize, const DEFAULT: usize = DEFAULT_ITEMS>(pub(crate) usize);

impl<const MOST: usize, const DEFAULT: usize> Parameter for Limit<MOST, DEFAULT> {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(1.0),
            maximum: Some(MOST as f64),
            default: Some(DEFAULT.into()),
            ..MetaSchema::new_with_format("integer", "int32")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Self, Refusal> {
        let Some(text) = query(request, name)? else { return Ok(Limit(DEFAULT)) };
        let limit = number(&text).and_then(|limit| usize::try_from(limit).ok());
        limit
            .filter(|limit| (1..=MOST).contains(limit))
            .map(Limit)
            .ok_or_else(|| Refusal::invalid(format!("{name} must be an integer from 1 to {MOST}")))
    }
}

/// `confirm` of a clear.
pub(crate) struct ConfirmAll;

impl Parameter for ConfirmAll {
    const IN: MetaParamIn = MetaParamIn::Query;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        // No `enum` of one word: the documentation page would fill it in, and one click would remove everything.
        let (min_length, max_length) = (Some(3), Some(3));
        MetaSchema { pattern: Some("^all$".to_owned()), min_length, max_length, ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<ConfirmAll, Refusal> {
        match query(request, name)?.as_deref() {
            Some("all") => Ok(ConfirmAll),
            _ => Err(Refusal::invalid(format!("deleting all keys requires {name}=all"))),
        }
    }
}
