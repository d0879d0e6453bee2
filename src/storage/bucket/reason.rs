//! Turns the error response of a server into a reason that holds no credential.
//!
//! A response may repeat the request, with the key's id and the session token. So only its code and its message stay, and
//! the message loses each word that has a part of a credential.

use hyper::Request;
use hyper::header::AUTHORIZATION;
use hyper::http::response::Parts;

const MAX_CODE_CHARS: usize = 64;
const MAX_MESSAGE_CHARS: usize = 400;

/// A part of this length gives a credential away, even if the server has shortened or encoded it.
const SECRET_PART_BYTES: usize = 8;

const SECRET_HEADERS: [&str; 4] = [
    "x-amz-security-token",
    "x-amz-s3session-token",
    "x-amz-server-side-encryption-customer-key",
    "x-aws-ec2-metadata-token",
];

const ENTITIES: [(&str, &str); 5] =
    [("&apos;", "'"), ("&#39;", "'"), ("&quot;", "\""), ("&#34;", "\""), ("&amp;", "&")];

/// The credentials of one request.
pub(super) struct Secrets(Vec<String>);

impl Secrets {
    pub(super) fn of<B>(request: &Request<B>) -> Secrets {
        let header = |name: &str| request.headers().get(name)?.to_str().ok();
        let mut secrets: Vec<_> = SECRET_HEADERS.into_iter().filter_map(header).collect();
        let authorization = header(AUTHORIZATION.as_str()).unwrap_or_default();
        match between(authorization, "Credential=", ',') {
            // The date, the region, the service and a constant follow the key's id.
            Some(scope) => secrets.extend(scope.rsplitn(5, '/').last()),
            None => secrets.push(authorization),
        }
        secrets.extend(between(authorization, "Signature=", ','));
        secrets.extend(between(request.uri().query().unwrap_or_default(), "WebIdentityToken=", '&'));
        let key = std::env::var("AWS_SECRET_ACCESS_KEY").unwrap_or_default();
        secrets.push(&key);
        Secrets(secrets.into_iter().flat_map(str::split_whitespace).map(str::to_owned).collect())
    }

    /// The code and the message of an error, on one line.
    pub(super) fn reason(&self, head: &Parts, body: &[u8]) -> String {
        let body = String::from_utf8_lossy(body);
        let code = between(&body, "<Code>", '<').unwrap_or_default();
        let mut reason: String =
            code.chars().take_while(char::is_ascii_alphanumeric).take(MAX_CODE_CHARS).collect();
        let message = self.message(&body);
        if !message.is_empty() && message.replace(' ', "") != reason {
            reason += &format!(": {message}");
        }
        let region = head.headers.get("x-amz-bucket-region").and_then(|region| region.to_str().ok());
        match region {
            Some(region) if head.status.is_redirection() => {
                format!("{reason} (the region of the bucket is {region}: set AWS_REGION={region})")
            }
            Some(region) => format!("{reason} (the region of the bucket is {region})"),
            None => reason,
        }
    }

    /// Replaces each word that has a part of a credential. The structure of XML stays.
    pub(super) fn hide(&self, text: &str) -> String {
        let ends_word = |letter: char| letter.is_whitespace() || "<>".contains(letter);
        let shown = |piece: &str| {
            let word = piece.trim_end_matches(ends_word);
            if self.are_in(word) { piece.replacen(word, "***", 1) } else { piece.to_owned() }
        };
        text.split_inclusive(ends_word).map(shown).collect()
    }

    fn message(&self, body: &str) -> String {
        let message = between(body, "<Message>", '<').unwrap_or_default().replace(char::is_control, " ");
        let message = ENTITIES.iter().fold(message, |text, (entity, letter)| text.replace(entity, letter));
        let words = message.split_whitespace().map(|word| self.hide(word) + " ");
        let message: String =
            words.flat_map(|word| Vec::from_iter(word.chars())).take(MAX_MESSAGE_CHARS).collect();
        message.trim_end_matches(['.', ' ']).to_owned()
    }

    fn are_in(&self, word: &str) -> bool {
        self.0.iter().map(String::as_bytes).any(|secret| {
            let length = secret.len().min(SECRET_PART_BYTES);
            word.as_bytes().windows(length).any(|part| secret.windows(length).any(|known| known == part))
        })
    }
}

/// The text after `start`, up to `end` if that follows.
fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    text.split_once(start)?.1.split(end).next()
}
