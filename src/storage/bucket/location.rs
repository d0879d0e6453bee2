//! [`Location`]: the URL of a prefix or of a file.

use std::fmt;
use std::path::{Path, PathBuf};

use object_store::path::Path as Key;

const EXPECTED: &str = "expected s3://BUCKET/PREFIX or file:///PATH";

/// A URL with one of these endings is a file, so a typo in its name is an error and no empty prefix.
const FILE_ENDINGS: [&str; 5] = [".backup", ".snap", ".rdb", ".aof", ".gz"];

/// The path is literal, as for the AWS command line: it has no percent-encoding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Location {
    /// `None` for the file system.
    pub(super) bucket: Option<String>,
    pub(super) key: Key,
}

impl Location {
    /// The error does not repeat the text, which may hold a secret.
    pub(crate) fn parse(text: &str) -> Result<Location, &'static str> {
        let (scheme, rest) = text.trim().split_once("://").ok_or(EXPECTED)?;
        let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
        if host.contains([':', '@']) || rest.contains('?') {
            return Err("the URL takes no credentials, port or options: use the AWS_* variables");
        }
        let is_name = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        let bucket = match (scheme.to_ascii_lowercase().as_str(), host) {
            ("file", "") if !path.is_empty() => None,
            ("s3", name) if is_name && !name.is_empty() => Some(name.to_owned()),
            _ => return Err(EXPECTED),
        };
        let key = Key::parse(path.trim_end_matches('/'));
        Ok(Location { bucket, key: key.map_err(|_| "the path has `//`, `.`, `..` or a control character")? })
    }

    /// Parses a path that starts with a scheme. `None` for any other path.
    pub(crate) fn of_path(path: &Path) -> Result<Option<Location>, &'static str> {
        let is_scheme = |scheme: &str| scheme.trim().bytes().all(|byte| byte.is_ascii_alphanumeric());
        let url =
            path.to_str().filter(|text| text.split_once("://").is_some_and(|(start, _)| is_scheme(start)));
        url.map(Location::parse).transpose()
    }

    pub(crate) fn is_url(path: &Path) -> bool {
        matches!(Location::of_path(path), Ok(Some(_)))
    }

    pub(crate) fn is_file(&self) -> bool {
        self.key.filename().is_some_and(is_file_name)
    }

    /// The prefix above, and the last name.
    pub(crate) fn split(&self) -> (Location, &str) {
        let key = self.key.parent().unwrap_or_default();
        (Location { bucket: self.bucket.clone(), key }, self.key.filename().unwrap_or_default())
    }

    /// The URL of a file in this prefix, as [`open_read`](super::download::open_read) takes it.
    pub(crate) fn join(&self, name: &str) -> PathBuf {
        PathBuf::from(self.to_string()).join(name)
    }

    pub(super) fn directory(&self) -> PathBuf {
        Path::new("/").join(self.key.as_ref())
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.bucket {
            Some(bucket) => write!(f, "s3://{bucket}/{}", self.key),
            None => write!(f, "file:///{}", self.key),
        }
    }
}

pub(super) fn is_file_name(name: &str) -> bool {
    FILE_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_final_slash_changes_nothing() {
        for (texts, file) in [
            (["s3://b/a b/c", " S3://b/a b/c//\r\n"], "s3://b/a b/c/f"),
            (["s3://b", "s3://b/"], "s3://b/f"),
            (["file:///var/b", "file:///var/b/"], "file:///var/b/f"),
        ] {
            let [first, second] = texts.map(|text| Location::parse(text).unwrap());
            assert_eq!(second.join("f").to_str(), Some(file));
            assert_eq!(Location::parse(file).unwrap().split(), (first, "f"));
        }
    }

    #[test]
    fn other_urls_are_rejected() {
        for text in
            ["s3://", "gs://b", "file://relative/b", "s3://id:sec/ret@b", "s3://b?key=1", "s3://b/../c"]
        {
            assert!(Location::of_path(Path::new(text)).is_err(), "{text}");
        }
        assert_eq!(Location::of_path(Path::new("./s3://b")), Ok(None));
    }
}
