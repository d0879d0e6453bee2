//! Content negotiation: a client gets a value as bare bytes or in an envelope.

use poem::http::{HeaderMap, header};
use poem::{FromRequest, Request, RequestBody};

use super::coding::{Coding, MESSAGE_PACK};
use super::problem::{PROBLEM, Refusal};

/// Media type of a bare value.
pub(crate) const OCTETS: &str = "application/octet-stream";

/// Media type of text.
pub(crate) const TEXT: &str = "text/plain";

/// Media type of server-sent events.
pub(crate) const EVENTS: &str = "text/event-stream";

/// The form of an answer that carries a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// The bytes of the value.
    Raw,
    /// A document that contains the value.
    Enveloped(Coding),
}

impl<'a> FromRequest<'a> for Form {
    async fn from_request(request: &'a Request, _body: &mut RequestBody) -> poem::Result<Form> {
        Ok(Form::asked_for(request.headers())?)
    }
}

impl Form {
    /// The form that `Accept` asks for.
    pub(crate) fn asked_for(headers: &HeaderMap) -> Result<Form, Refusal> {
        negotiate(headers, &VALUES).map_err(|Unacceptable| Refusal::NotAcceptable(A_VALUE))
    }
}

/// The client accepts bytes, for answers that have no other form.
#[derive(Clone, Copy)]
pub(crate) struct Octets;

impl<'a> FromRequest<'a> for Octets {
    async fn from_request(request: &'a Request, _body: &mut RequestBody) -> poem::Result<Octets> {
        Ok(negotiate(request.headers(), &[(OCTETS, Octets)])
            .map_err(|Unacceptable| Refusal::NotAcceptable(SOME_BYTES))?)
    }
}

/// The client accepts server-sent events.
#[derive(Clone, Copy)]
pub(crate) struct AcceptsEvents;

impl<'a> FromRequest<'a> for AcceptsEvents {
    async fn from_request(request: &'a Request, _body: &mut RequestBody) -> poem::Result<AcceptsEvents> {
        Ok(negotiate(request.headers(), &[(EVENTS, AcceptsEvents)])
            .map_err(|Unacceptable| Refusal::NotAcceptable("Accept must allow text/event-stream"))?)
    }
}

impl<'a> FromRequest<'a> for Coding {
    async fn from_request(request: &'a Request, _body: &mut RequestBody) -> poem::Result<Coding> {
        Ok(negotiate(request.headers(), &DOCUMENTS)
            .map_err(|Unacceptable| Refusal::NotAcceptable(A_DOCUMENT))?)
    }
}

const A_VALUE: &str = "Accept must allow application/octet-stream, application/json or application/msgpack";
const SOME_BYTES: &str = "Accept must allow application/octet-stream";
const A_DOCUMENT: &str = "Accept must allow application/json or application/msgpack";

/// The forms of a value. The first one wins if a client wants several equally.
const VALUES: [(&str, Form); 5] = [
    (OCTETS, Form::Raw),
    ("application/json", Form::Enveloped(Coding::Json)),
    (MESSAGE_PACK, Form::Enveloped(Coding::MessagePack)),
    ("application/vnd.msgpack", Form::Enveloped(Coding::MessagePack)),
    ("application/x-msgpack", Form::Enveloped(Coding::MessagePack)),
];

/// The forms of a document.
const DOCUMENTS: [(&str, Coding); 4] = [
    ("application/json", Coding::Json),
    (MESSAGE_PACK, Coding::MessagePack),
    ("application/vnd.msgpack", Coding::MessagePack),
    ("application/x-msgpack", Coding::MessagePack),
];

/// The client accepts none of the offers.
struct Unacceptable;

/// Picks the offer that `Accept` gives the highest quality; of equals the one that it names most exactly, else the
/// first. Ignores malformed parts of the header, as RFC 9110, 12.4.1, allows.
///
/// The media type of errors is ignored too. Generated clients ask for it alone if a success has no form in JSON.
fn negotiate<T: Copy>(headers: &HeaderMap, offers: &[(&str, T)]) -> Result<T, Unacceptable> {
    let mut asked = false;
    let mut preferences = [Preference::default(); VALUES.len()];
    for value in headers.get_all(header::ACCEPT) {
        let ranges = value.to_str().unwrap_or_default().split(',').map(str::trim);
        let ranges = ranges.filter(|range| !range.is_empty()).filter_map(parse);
        for (range, quality) in ranges.filter(|(range, _)| !range.eq_ignore_ascii_case(PROBLEM)) {
            asked = true;
            for (preference, (media_type, _)) in preferences.iter_mut().zip(offers) {
                preference.consider(range, media_type, quality);
            }
        }
    }
    let offered = offers.iter().zip(preferences).rev();
    let best = offered.max_by_key(|(_, preference)| preference.rank()).ok_or(Unacceptable)?;
    match best {
        _ if !asked => offers.first().map(|(_, first)| *first).ok_or(Unacceptable),
        (_, Preference { quality: 0, .. }) => Err(Unacceptable),
        ((_, offer), _) => Ok(*offer),
    }
}

/// How much a client wants one media type. The most exact range that matches counts.
#[derive(Clone, Copy, Default)]
struct Preference {
    exactness: u8,
    quality: u16,
}

impl Preference {
    fn consider(&mut self, range: &str, media_type: &str, quality: u16) {
        let (kind, _) = media_type.split_once('/').unwrap_or_default();
        let exactness = match range {
            _ if range.eq_ignore_ascii_case(media_type) => 3,
            _ if range.strip_suffix("/*").is_some_and(|range| range.eq_ignore_ascii_case(kind)) => 2,
            "*/*" => 1,
            _ => return,
        };
        if exactness > self.exactness || (exactness == self.exactness && quality > self.quality) {
            *self = Preference { exactness, quality };
        }
    }

    fn rank(self) -> (u16, u8) {
        (self.quality, self.exactness)
    }
}

/// A media range and its quality in thousandths.
fn parse(range: &str) -> Option<(&str, u16)> {
    let mut parts = range.split(';').map(str::trim);
    let name = parts.next().unwrap_or_default();
    let quality = parts.find_map(|part| part.strip_prefix("q=").or_else(|| part.strip_prefix("Q=")));
    match quality.map_or(Ok(1.0), str::parse::<f32>) {
        Ok(quality) if (0.0..=1.0).contains(&quality) => Some((name, (quality * 1_000.0).round() as u16)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JSON: Form = Form::Enveloped(Coding::Json);
    const PACKED: Form = Form::Enveloped(Coding::MessagePack);

    fn asking(accept: &'static str) -> HeaderMap {
        let mut headers = HeaderMap::new();
        headers.insert(header::ACCEPT, poem::http::HeaderValue::from_static(accept));
        headers
    }

    #[test]
    fn the_best_form_wins() {
        let cases = [
            ("", Some(Form::Raw)),
            ("*/*", Some(Form::Raw)),
            ("application/*", Some(Form::Raw)),
            ("application/json", Some(JSON)),
            ("Application/JSON", Some(JSON)),
            ("application/msgpack", Some(PACKED)),
            ("application/x-msgpack, application/json;q=0.9", Some(PACKED)),
            ("application/msgpack;q=0.1, application/json;q=0.9", Some(JSON)),
            ("application/json, */*", Some(JSON)),
            ("application/json;q=0.5, */*", Some(Form::Raw)),
            ("text/html,application/xhtml+xml,*/*;q=0.8", Some(Form::Raw)),
            ("application/octet-stream;q=0, */*", Some(JSON)),
            ("application/problem+json", Some(Form::Raw)),
            ("application/problem+json, application/json", Some(JSON)),
            ("application/problem+json, text/html", None),
            ("text/html", None),
            ("*/*;q=0", None),
            ("application/json;q=2", Some(Form::Raw)),
        ];
        for (accept, wanted) in cases {
            assert_eq!(negotiate(&asking(accept), &VALUES).ok(), wanted, "{accept:?}");
        }
        assert_eq!(negotiate(&HeaderMap::new(), &VALUES).ok(), Some(Form::Raw));
    }

    #[test]
    fn documents_are_json_unless_something_else_is_wanted() {
        let cases = [
            ("*/*", Some(Coding::Json)),
            ("application/vnd.msgpack", Some(Coding::MessagePack)),
            ("application/octet-stream", None),
        ];
        for (accept, wanted) in cases {
            assert_eq!(negotiate(&asking(accept), &DOCUMENTS).ok(), wanted, "{accept:?}");
        }
    }
}
