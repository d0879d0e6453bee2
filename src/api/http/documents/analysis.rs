//! A step of a memory analysis. `kvorum analyze` reads the steps, and prints their sum in the same form.

use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};
use poem_openapi::types::{Base64, ParseFromJSON, ToJSON};
use serde_json::Value;

use super::keys::text_or_base64;
use crate::api::http::codec::{Parameter, Refusal, query_text};
use crate::model::{Class, Database, Kind};
use crate::service::{
    Analysis, DEFAULT_DELIMITER, LargeKey, MAX_DELIMITER_CHARS, TTL_RANGES, Usage, protect,
};

/// Memory usage of the keys of one step. Bytes are accounted bytes, as in `max_bytes` and `MEMORY USAGE`.
#[derive(Object)]
#[oai(rename = "Analysis")]
pub(crate) struct AnalysisBody {
    /// Number of keys in this step.
    keys: u64,
    /// Their bytes.
    bytes: u64,
    /// Usage by prefix, largest first. At most 1,000 prefixes.
    prefixes: Vec<PrefixBody>,
    /// False if there are more than 1,000 prefixes. Small ones are then left out, and the values are lower bounds.
    prefixes_exact: bool,
    /// Usage of each type that has keys.
    types: Vec<TypeBody>,
    /// Usage of each range of TTLs that has keys.
    ttls: Vec<TtlBody>,
    /// Usage of each eviction class that has keys.
    #[oai(default)]
    classes: Vec<ClassBody>,
    /// Shell command that protects the keys with the requested prefix from eviction. Omitted without a prefix.
    #[oai(skip_serializing_if_is_none)]
    protect: Option<String>,
    /// The 20 largest keys, largest first.
    largest: Vec<KeyBody>,
    /// The `cursor` parameter for the next step, or null after the last step.
    #[oai(nullable)]
    cursor: Option<String>,
    /// Estimated share of the database that this step and the earlier ones have covered, from 0 to 100.
    progress_percent: u8,
}

/// Keys with a prefix. Keys without a further delimiter have the prefix of the request, by default the empty one.
#[derive(Object)]
#[oai(rename = "PrefixUsage")]
struct PrefixBody {
    /// Prefix with its delimiter, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    prefix: Option<String>,
    /// Base64-encoded prefix, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    prefix_base64: Option<Base64<Vec<u8>>>,
    /// Number of keys.
    keys: u64,
    /// Their bytes.
    bytes: u64,
}

/// Keys of a type.
#[derive(Object)]
#[oai(rename = "TypeUsage")]
struct TypeBody {
    /// `string`, `hash`, `list`, `set`, `zset` (sorted set) or `stream`.
    #[oai(rename = "type")]
    kind: String,
    /// Number of keys.
    keys: u64,
    /// Their bytes.
    bytes: u64,
}

/// Keys in a range of remaining TTLs.
#[derive(Object)]
#[oai(rename = "TtlUsage")]
struct TtlBody {
    /// The first of `minute`, `hour`, `day` and `week` within which the keys expire, else `longer`, or `none`.
    ttl: String,
    /// Number of keys.
    keys: u64,
    /// Their bytes.
    bytes: u64,
}

/// Keys of an eviction class.
#[derive(Object)]
#[oai(rename = "ClassUsage")]
struct ClassBody {
    /// `normal`, `last` or `never`.
    class: String,
    /// Number of keys.
    keys: u64,
    /// Their bytes.
    bytes: u64,
}

/// One of the largest keys.
#[derive(Object)]
#[oai(rename = "LargeKey")]
struct KeyBody {
    /// Key, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key: Option<String>,
    /// Base64-encoded key, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key_base64: Option<Base64<Vec<u8>>>,
    /// Its type.
    #[oai(rename = "type")]
    kind: String,
    /// Its bytes.
    bytes: u64,
    /// Remaining TTL in milliseconds. Omitted if the key has no TTL.
    #[oai(skip_serializing_if_is_none)]
    ttl_ms: Option<u64>,
    /// Its eviction class. Versions without eviction rules omit it.
    class: Option<String>,
}

impl AnalysisBody {
    /// The document of an analysis of the keys with `prefix`.
    pub(crate) fn new(analysis: &Analysis, database: Database, prefix: &[u8]) -> AnalysisBody {
        let prefixes = analysis.prefixes.largest().into_iter().map(|(prefix, Usage { keys, bytes })| {
            let (prefix, prefix_base64) = text_or_base64(prefix);
            PrefixBody { prefix, prefix_base64, keys, bytes }
        });
        let types = analysis.by_kind().map(|(kind, Usage { keys, bytes })| TypeBody {
            kind: kind.name().to_owned(),
            keys,
            bytes,
        });
        let ttls = analysis.by_ttl().map(|(range, Usage { keys, bytes })| TtlBody {
            ttl: range.name.to_owned(),
            keys,
            bytes,
        });
        let classes = analysis.by_class().map(|(class, Usage { keys, bytes })| ClassBody {
            class: class.name().to_owned(),
            keys,
            bytes,
        });
        let largest = analysis.largest.iter().map(|large| {
            let (key, key_base64) = text_or_base64(&large.key);
            KeyBody {
                key,
                key_base64,
                kind: large.kind.name().to_owned(),
                bytes: large.bytes,
                ttl_ms: large.ttl_ms,
                class: Some(large.class.name().to_owned()),
            }
        });
        AnalysisBody {
            keys: analysis.total.keys,
            bytes: analysis.total.bytes,
            prefixes: prefixes.collect(),
            prefixes_exact: analysis.prefixes.is_exact(),
            types: types.collect(),
            ttls: ttls.collect(),
            classes: classes.collect(),
            protect: protect(database, prefix),
            largest: largest.collect(),
            cursor: analysis.cursor.map(|cursor| cursor.to_string()),
            progress_percent: analysis.progress_percent,
        }
    }

    pub(crate) fn write(&self) -> Value {
        self.to_json().unwrap_or_default()
    }

    /// The analysis in a document; `None` if it is invalid.
    pub(crate) fn read(document: Value) -> Option<Analysis> {
        let body = AnalysisBody::parse_from_json(Some(document)).ok()?;
        let decode = |text: Option<String>, base64: Option<Base64<Vec<u8>>>| {
            text.map(String::into_bytes).or(base64.map(|base64| base64.0))
        };
        let mut analysis = Analysis {
            total: Usage { keys: body.keys, bytes: body.bytes },
            cursor: body.cursor.map(|cursor| cursor.parse()).transpose().ok()?,
            progress_percent: body.progress_percent,
            ..Analysis::default()
        };
        analysis.prefixes.is_trimmed = !body.prefixes_exact;
        for PrefixBody { prefix, prefix_base64, keys, bytes } in body.prefixes {
            analysis.prefixes.add(&decode(prefix, prefix_base64)?, Usage { keys, bytes });
        }
        for TypeBody { kind, keys, bytes } in body.types {
            analysis.kinds[Kind::named(kind.as_bytes())? as usize] = Usage { keys, bytes };
        }
        for TtlBody { ttl, keys, bytes } in body.ttls {
            analysis.ttls[TTL_RANGES.iter().position(|range| range.name == ttl)?] = Usage { keys, bytes };
        }
        for ClassBody { class, keys, bytes } in body.classes {
            analysis.classes[Class::named(&class)? as usize] = Usage { keys, bytes };
        }
        for KeyBody { key, key_base64, kind, bytes, ttl_ms, class } in body.largest {
            let (key, kind) = (decode(key, key_base64)?, Kind::named(kind.as_bytes())?);
            let class = class.as_deref().map_or(Some(Class::Normal), Class::named)?;
            analysis.largest.push(LargeKey { key, kind, bytes, ttl_ms, class });
        }
        Some(analysis)
    }
}

/// `delimiter` of an analysis. The service checks its length.
pub(crate) struct Delimiter(pub(crate) String);

impl Parameter for Delimiter {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            min_length: Some(1),
            max_length: Some(MAX_DELIMITER_CHARS),
            default: Some(DEFAULT_DELIMITER.into()),
            ..MetaSchema::new("string")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Delimiter, Refusal> {
        Ok(Delimiter(query_text(request, name)?.unwrap_or_else(|| DEFAULT_DELIMITER.to_owned())))
    }
}
