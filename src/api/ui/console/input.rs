//! A line that a person has typed.

use crate::engine::commands::{Requests, renames, split_words};

/// Longest line: 1 MiB.
const MAX_LINE_BYTES: usize = 1 << 20;

/// The commands that may hold a password, and the words that one follows. Most exist only in Redis, but people paste them.
const PASSWORDS: [(&str, &[&str]); 7] = [
    ("auth", &["auth"]),
    ("hello", &["auth"]),
    ("migrate", &["auth", "auth2"]),
    ("acl", &["setuser"]),
    (
        "config",
        &["requirepass", "masterauth", "primaryauth", "tls-key-file-pass", "tls-client-key-file-pass"],
    ),
    ("sentinel", &["auth-pass", "sentinel-pass"]),
    ("redis-cli", &["-a", "--pass", "-u", "auth"]),
];

/// The request of a line, which is quoted as for redis-cli. The error says why there is none.
pub(super) fn parse(line: &[u8]) -> Result<Requests, &'static str> {
    if line.len() > MAX_LINE_BYTES {
        return Err("ERR the line is longer than 1 MiB: send this command with a Redis client");
    }
    let (mut bytes, mut spans) = (line.to_vec(), Vec::new());
    split_words(&mut bytes, |start, end| spans.push(start..end))
        .ok_or("ERR unbalanced quotes: close each quote, and put a space after it")?;
    let words: Vec<&[u8]> = spans.into_iter().map(|span| &bytes[span]).collect();
    if words.is_empty() { Err("ERR enter a command") } else { Ok(Requests::of(&words)) }
}

/// The line up to its first password, if it has one.
pub(super) fn redacted(line: &[u8]) -> Option<String> {
    let words: Vec<String> = match parse(line) {
        Ok(requests) => {
            requests.iter().next()?.words(0).map(|word| String::from_utf8_lossy(word).into()).collect()
        }
        // A line with a wrong quote has its password all the same.
        Err(_) => {
            let text = String::from_utf8_lossy(line);
            text.split([' ', '\t', '"', '\'']).filter(|word| !word.is_empty()).map(str::to_owned).collect()
        }
    };
    let (name, (_, rest)) = (words.first()?, words.split_last()?);
    let name = renames::original(name.as_bytes()).unwrap_or(name);
    let (_, markers) = PASSWORDS.iter().find(|(command, _)| name.eq_ignore_ascii_case(command))?;
    let at = rest.iter().position(|word| markers.iter().any(|marker| word.eq_ignore_ascii_case(marker)))?;
    Some(format!("{} (redacted)", rest[..=at].join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_cut_off() {
        for (line, shown) in [
            ("AUTH secret", "AUTH"),
            (" auth ada secret", "auth"),
            (r#""\x41uth" secret"#, "Auth"),
            (r#"AUTH "secret"#, "AUTH"),
            ("HELLO 3 AUTH ada secret", "HELLO 3 AUTH"),
            ("config set maxmemory 1 RequirePass secret", "config set maxmemory 1 RequirePass"),
            ("ACL SETUSER ada >secret", "ACL SETUSER"),
            ("redis-cli -a secret PING", "redis-cli -a"),
        ] {
            assert_eq!(redacted(line.as_bytes()), Some(format!("{shown} (redacted)")));
        }
        for line in ["", "AUTH", "SET auth x", "CONFIG GET requirepass", "HELLO 3"] {
            assert_eq!(redacted(line.as_bytes()), None, "{line}");
        }
    }
}
