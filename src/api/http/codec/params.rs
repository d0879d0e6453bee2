//! Parameters of path and query: each is parsed once, here, with an error that says what is wanted.

use poem::{Request, RequestBody};
use poem_openapi::registry::{MetaParamIn, MetaSchema, MetaSchemaRef};
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};

use super::problem::Refusal;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Database, Key, Kind, Ttl};
use crate::platform::text::percent;
use crate::service::{Consistencies, Consistency};

/// Where the paths of single keys begin.
pub(crate) const KEYS: &str = "/v1/kv/";

/// A parameter in the path, the query or the headers of a request.
pub(crate) trait Parameter: Send + Sized {
    /// Its place in the request.
    const IN: MetaParamIn;
    /// Whether it is required.
    const REQUIRED: bool = false;
    /// Its schema in the OpenAPI document.
    fn schema() -> MetaSchema;
    /// Parses it.
    fn parse(request: &Request, name: &str) -> Result<Self, Refusal>;
}

/// A parameter of an operation.
pub(crate) struct Param<P>(pub(crate) P);

impl<'a, P: Parameter> ApiExtractor<'a> for Param<P> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::Parameter];
    const PARAM_IS_REQUIRED: bool = P::REQUIRED;

    type ParamType = ();
    type ParamRawType = ();

    fn param_in() -> Option<MetaParamIn> {
        Some(P::IN)
    }

    fn param_schema_ref() -> Option<MetaSchemaRef> {
        Some(MetaSchemaRef::Inline(Box::new(P::schema())))
    }

    async fn from_request(
        request: &'a Request,
        _body: &mut RequestBody,
        options: ExtractParamOptions<()>,
    ) -> poem::Result<Param<P>> {
        Ok(Param(P::parse(request, options.name)?))
    }
}

/// The key in the path.
impl Parameter for Key {
    const IN: MetaParamIn = MetaParamIn::Path;
    const REQUIRED: bool = true;

    fn schema() -> MetaSchema {
        MetaSchema { min_length: Some(1), example: Some("greeting".into()), ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, _name: &str) -> Result<Key, Refusal> {
        let path = request.uri().path();
        let rest = path.strip_prefix(KEYS).unwrap_or_default();
        key(rest.split('/').next().unwrap_or_default())
    }
}

/// The key that a segment of a path stands for.
pub(crate) fn key(segment: &str) -> Result<Key, Refusal> {
    let bytes = percent::decode(segment).ok_or_else(|| {
        Refusal::invalid("invalid percent-encoding in the key: % must be followed by two hex digits")
    })?;
    Ok(Key::new(bytes).map_err(crate::service::Error::from)?)
}

/// `database` of an operation on keys.
impl Parameter for Database {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(0.0),
            maximum: Some((Database::COUNT - 1) as f64),
            default: Some(0.into()),
            ..MetaSchema::new_with_format("integer", "int32")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Database, Refusal> {
        Ok(<Option<Database>>::parse(request, name)?.unwrap_or(Database::DEFAULT))
    }
}

/// `database` of a command, whose body may have it instead.
impl Parameter for Option<Database> {
    const IN: MetaParamIn = MetaParamIn::Query;

    /// It has no default, which a generated client would send beside the field of the body.
    fn schema() -> MetaSchema {
        MetaSchema { default: None, ..Database::schema() }
    }

    fn parse(request: &Request, name: &str) -> Result<Option<Database>, Refusal> {
        Ok(query(request, name)?.map(|text| Database::parse(whole(&text))).transpose()?)
    }
}

/// `type` of a scan.
impl Parameter for Option<Kind> {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            enum_items: Kind::ALL.map(|kind| kind.name().into()).into(),
            ..MetaSchema::new("string")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Option<Kind>, Refusal> {
        let Some(text) = query(request, name)? else { return Ok(None) };
        let kind = Kind::ALL.into_iter().find(|kind| kind.name() == text);
        let names = || Kind::ALL.map(Kind::name).join(", ");
        kind.map(Some).ok_or_else(|| Refusal::invalid(format!("{name} must be one of {}", names())))
    }
}

/// `ttl_ms` of a write.
impl Parameter for Option<Ttl> {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(1.0),
            maximum: Some(MAX_DEADLINE_MS as f64),
            ..MetaSchema::new_with_format("integer", "int64")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Option<Ttl>, Refusal> {
        let Some(text) = query(request, name)? else { return Ok(None) };
        let wanted = || {
            Refusal::invalid(format!("{name} must be an integer from 1 to {MAX_DEADLINE_MS} (milliseconds)"))
        };
        let millis = number(&text).ok_or_else(wanted)?;
        Ttl::from_millis(millis).map(Some).map_err(|_| wanted())
    }
}

/// `keep_ttl` of a write.
impl Parameter for bool {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema { default: Some(false.into()), ..MetaSchema::new("boolean") }
    }

    fn parse(request: &Request, name: &str) -> Result<bool, Refusal> {
        match query(request, name)?.map(|text| text.to_ascii_lowercase()).as_deref() {
            None | Some("false" | "0") => Ok(false),
            Some("true" | "1") => Ok(true),
            Some(_) => Err(Refusal::invalid(format!("{name} must be true, false, 1 or 0"))),
        }
    }
}

/// `consistency` of a read.
impl Parameter for Option<Consistency> {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            enum_items: Consistencies::ALL.iter().map(|(name, _)| (*name).into()).collect(),
            ..MetaSchema::new("string")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Option<Consistency>, Refusal> {
        let Some(text) = query(request, name)? else { return Ok(None) };
        Consistencies::named(&text)
            .map(Some)
            .ok_or_else(|| Refusal::invalid(format!("{name} must be linearizable, lease or stale")))
    }
}

/// The pairs of a query string, still encoded.
pub(crate) fn pairs(query: &str) -> impl Iterator<Item = (&str, &str)> {
    query.split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('=').unwrap_or((pair, "")))
}

/// The value of a query parameter that cannot contain a space, such as a user name. So a `+` stands for itself.
pub(crate) fn query(request: &Request, name: &str) -> Result<Option<String>, Refusal> {
    encoded(request, name).map(|value| text(name, decoded(name, value)?)).transpose()
}

/// The value of a query parameter that may be any bytes. A `+` is a space, as encoders of queries write it.
pub(crate) fn query_bytes(request: &Request, name: &str) -> Result<Option<Vec<u8>>, Refusal> {
    encoded(request, name).map(|value| decoded(name, &value.replace('+', " "))).transpose()
}

/// [`query_bytes`], for any text.
pub(crate) fn query_text(request: &Request, name: &str) -> Result<Option<String>, Refusal> {
    query_bytes(request, name)?.map(|bytes| text(name, bytes)).transpose()
}

/// An earlier check has rejected names that come twice.
fn encoded<'a>(request: &'a Request, name: &str) -> Option<&'a str> {
    let is_meant =
        |given: &str| given == name || percent::decode_text(given).is_some_and(|given| given == name);
    pairs(request.uri().query()?).find(|(given, _)| is_meant(given)).map(|(_, value)| value)
}

fn decoded(name: &str, value: &str) -> Result<Vec<u8>, Refusal> {
    percent::decode(value).ok_or_else(|| Refusal::invalid(format!("invalid percent-encoding in {name}")))
}

fn text(name: &str, bytes: Vec<u8>) -> Result<String, Refusal> {
    String::from_utf8(bytes).map_err(|_| Refusal::invalid(format!("{name} is not valid UTF-8")))
}

/// A whole number in decimal digits, which may end in `.0`.
pub(crate) fn number(text: &str) -> Option<u64> {
    let digits = whole(text);
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| digits.parse().ok()).flatten()
}

/// A number without a fraction of zeros.
fn whole(text: &str) -> &str {
    let is_zero = |fraction: &str| !fraction.is_empty() && fraction.bytes().all(|digit| digit == b'0');
    text.split_once('.').filter(|(_, fraction)| is_zero(fraction)).map_or(text, |(digits, _)| digits)
}
