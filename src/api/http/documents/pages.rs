//! Pages of keys.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};
use poem_openapi::types::Base64;

use super::keys::text_or_base64;
use crate::api::http::codec::{Parameter, Refusal, number, query, query_bytes, query_text};
use crate::model::limits::MAX_KEY_BYTES;
use crate::model::{Item, Kind};
use crate::service::{self, KeyPage, MAX_DELIMITER_CHARS, Order, PageCursor};

/// Items of a page unless the request says otherwise.
const DEFAULT_ITEMS: usize = 100;

/// Begins the cursor of an ordered page.
const NAME_MARK: char = 'k';

/// One page of keys. It may be short or empty before the end: only a null `cursor` ends the scan.
#[derive(Debug, Object)]
#[oai(rename = "Page")]
pub(crate) struct PageBody {
    /// Keys in this page.
    items: Vec<ItemBody>,
    /// Folders in an ordered page, each with its delimiter. Omitted unless `order` is `key`.
    #[oai(skip_serializing_if_is_none)]
    prefixes: Option<Vec<String>>,
    /// Base64-encoded folders that are not valid UTF-8. Omitted if there is none.
    #[oai(skip_serializing_if_is_none)]
    prefixes_base64: Option<Vec<Base64<Vec<u8>>>>,
    /// The `cursor` parameter for the next page, or null on the last page.
    #[oai(nullable)]
    cursor: Option<String>,
    /// The `after` parameter of a watch that misses no change of this page or of later pages. An ordered page shows its keys
    /// exactly at this position.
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
        let folders = page.folders.iter().flatten().map(|folder| text_or_base64(folder));
        let (texts, binaries): (Vec<_>, Vec<_>) = folders.unzip();
        let binaries = Vec::from_iter(binaries.into_iter().flatten());
        let cursor = page.cursor.map(|cursor| match cursor {
            PageCursor::Slot(slot) => slot.to_string(),
            PageCursor::Name(name) => format!("{NAME_MARK}{}", URL_SAFE_NO_PAD.encode(name)),
        });
        PageBody {
            items: page.items.into_iter().map(item).collect(),
            prefixes: page.folders.map(|_| texts.into_iter().flatten().collect()),
            prefixes_base64: (!binaries.is_empty()).then_some(binaries),
            cursor,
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

/// `cursor` of a listing, with or without an order.
pub(crate) struct ListCursor(Option<String>);

impl ListCursor {
    /// The cursor of a scan, or the order that these parameters ask for.
    pub(crate) fn with_order(
        self,
        ByKey(is_ordered): ByKey,
        FolderEnd(delimiter): FolderEnd,
        Prefix(start_after): Prefix,
    ) -> Result<(Cursor, Option<Order>), Refusal> {
        let start_after = (!start_after.is_empty()).then(|| start_after.into());
        if !is_ordered && delimiter.is_none() && start_after.is_none() {
            return Ok((Cursor::new(self.0.as_deref())?, None));
        }
        let decode = |text: &str| URL_SAFE_NO_PAD.decode(text.strip_prefix(NAME_MARK)?).ok();
        let cursor = self.0.as_deref().map_or(Some(Vec::new()), decode).ok_or_else(Cursor::rejection)?;
        Ok((Cursor(0), Some(Order { delimiter, start_after, cursor: cursor.into() })))
    }
}

impl Parameter for ListCursor {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        let pattern = Some(format!("^([0-9]{{1,16}}|{NAME_MARK}[A-Za-z0-9_-]+)$"));
        MetaSchema { pattern, ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<ListCursor, Refusal> {
        query(request, name).map(ListCursor)
    }
}

/// `order` of a listing.
pub(crate) struct ByKey(bool);

impl Parameter for ByKey {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema { enum_items: vec!["key".into()], ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<ByKey, Refusal> {
        match query(request, name)?.as_deref() {
            order @ (None | Some("key")) => Ok(ByKey(order.is_some())),
            Some(_) => Err(Refusal::invalid(format!("{name} must be key"))),
        }
    }
}

/// `delimiter` of a listing. The service checks its length.
pub(crate) struct FolderEnd(Option<String>);

impl Parameter for FolderEnd {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema { min_length: Some(1), max_length: Some(MAX_DELIMITER_CHARS), ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<FolderEnd, Refusal> {
        query_text(request, name).map(FolderEnd)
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
