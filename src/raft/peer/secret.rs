//! The secret that members share.
//!
//! The file has one secret on each line. A node proves the first and accepts all of them. So a secret can be
//! replaced without a stop: add the new one as the second line on all nodes, then move it to the first line,
//! then remove the old one. The node reads the file again when it changes, also if it is a symbolic link that
//! now leads elsewhere. A secret that leaves the file ends the [connections](super::revocable) that have proven only it.
//!
//! A secret is never sent: the [`challenge`](super::challenge) proves it. Comments are never used or accepted.

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;

use super::revocable::{ProvenConnections, ProvenSecret};
use crate::platform::disk::Disk;
use crate::platform::text;

/// Longest file that is read.
const MAX_FILE_BYTES: u64 = 64 << 10;

/// Shortest secret that is accepted, in bytes.
const MIN_SECRET_BYTES: usize = 16;

/// The secret that every peer must know. Without a file no secret is needed.
pub(crate) struct Secret {
    file: Option<(Arc<dyn Disk>, PathBuf)>,
    secrets: RwLock<Vec<Vec<u8>>>,
    /// Changed only under the lock of `secrets`, so that a new connection cannot miss a withdrawal.
    connections: ProvenConnections,
}

impl Secret {
    /// Reads the secrets in `path`. Without a path no secret is proven or needed.
    ///
    /// # Errors
    /// A description of the fault in the file.
    pub(crate) fn load(disk: &Arc<dyn Disk>, path: Option<PathBuf>) -> Result<Secret, String> {
        let file = path.map(|path| (Arc::clone(disk), path));
        let secret = Secret { file, secrets: RwLock::default(), connections: ProvenConnections::default() };
        secret.reload()?;
        Ok(secret)
    }

    /// Reads the file again. Call this on a thread for blocking work. After an error the former secrets stay
    /// in force.
    ///
    /// # Errors
    /// A description of the fault in the file.
    pub(crate) fn reload(&self) -> Result<(), String> {
        let Some((disk, path)) = &self.file else { return Ok(()) };
        let bytes =
            disk.read_to_end(path, MAX_FILE_BYTES).map_err(|error| format!("{}: {error}", path.display()))?;
        let secrets = parse(&bytes).map_err(|reason| format!("{} {reason}", path.display()))?;
        let mut current = self.secrets.write();
        if *current != secrets {
            if secrets.iter().any(|secret| secret.starts_with(b"#")) {
                let file = path.display();
                tracing::warn!(%file, "the only line of the file begins with #, and is used as the secret");
            }
            let connections = self.connections.revoke_all_but(&secrets);
            if connections > 0 {
                tracing::info!(
                    connections,
                    "a cluster secret was withdrawn: this node closes its connections"
                );
            }
            *current = secrets;
        }
        Ok(())
    }

    /// The secret that this node proves, if it has any.
    pub(super) fn first(&self) -> Option<Vec<u8>> {
        self.secrets.read().first().cloned()
    }

    /// The secrets whose proofs this node accepts.
    pub(crate) fn all(&self) -> Vec<Vec<u8>> {
        self.secrets.read().clone()
    }

    /// Whether a peer must prove a secret.
    pub(super) fn is_required(&self) -> bool {
        self.file.is_some()
    }

    /// Whether a secret that a connection has proven is still in the file. If so, the connection stays open for as long as
    /// that holds.
    pub(super) fn admit(&self, connection: &ProvenSecret, proven: &[u8]) -> bool {
        let secrets = self.secrets.read();
        let is_valid = secrets.iter().any(|secret| secret == proven);
        if is_valid {
            self.connections.add(connection, proven, &secrets);
        }
        is_valid
    }
}

fn parse(bytes: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    let normalized = text::normalize(bytes);
    let is_alone = lines(&normalized).count() == 1;
    let secrets: Vec<_> =
        lines(&normalized).filter(|line| !is_comment(line, is_alone)).map(<[u8]>::to_vec).collect();
    if secrets.is_empty() {
        return Err("contains no secret, only empty lines or # comments".into());
    }
    if secrets.iter().any(|secret| secret.len() < MIN_SECRET_BYTES) {
        return Err(format!("is invalid: a secret is shorter than {MIN_SECRET_BYTES} bytes"));
    }
    Ok(secrets)
}

/// The lines that are not empty, trimmed.
fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty())
}

/// Whether a line is a comment. A generated secret may begin with `#` too, so the only line of a file is a comment only if
/// white space follows the `#`.
fn is_comment(line: &[u8], is_alone: bool) -> bool {
    // UTF-16 without a byte order mark counts as binary, but its comments must not become secrets.
    let line = String::from_utf8_lossy(line).replace('\0', "");
    let rest = text::trim(&line).strip_prefix('#');
    rest.is_some_and(|rest| !is_alone || rest.starts_with(|next: char| next.is_ascii_whitespace()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::Real;

    impl Secret {
        fn accepts(&self, proven: &[u8]) -> bool {
            self.admit(&ProvenSecret::default(), proven)
        }
    }

    #[test]
    fn the_first_line_is_proven_and_every_line_is_accepted() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("secret");
        let disk: Arc<dyn Disk> = Arc::new(Real);
        let write = |text: &str| {
            crate::platform::disk::replace(disk.as_ref(), directory.path(), "secret", text.as_bytes())
                .expect("written");
        };
        write("the-new-secret-of-us\nthe-old-secret-of-us\n\n");
        let secret = Secret::load(&disk, Some(path.clone())).expect("two secrets");
        assert_eq!(secret.first().as_deref(), Some(&b"the-new-secret-of-us"[..]));
        assert!(secret.accepts(b"the-old-secret-of-us"));
        assert!(!secret.accepts(b"the-old-secret-of-u"), "a prefix");
        assert!(!secret.accepts(b""));
        write("short\n");
        assert!(secret.reload().is_err());
        assert!(secret.accepts(b"the-old-secret-of-us"), "the former stay in force");
        write("the-new-secret-of-us\n");
        secret.reload().expect("one secret");
        assert!(!secret.accepts(b"the-old-secret-of-us"));
    }

    fn loaded(content: &[u8]) -> Result<Secret, String> {
        let directory = tempfile::tempdir().expect("a directory");
        crate::platform::disk::replace(&Real, directory.path(), "secret", content).expect("written");
        Secret::load(&(Arc::new(Real) as _), Some(directory.path().join("secret")))
    }

    /// Goal: whoever knows only a comment is no member.
    #[test]
    fn a_comment_is_no_secret() {
        for comment in [
            "# the secret of the cluster",
            "#the secret of the cluster",
            "#prod",
            "#fedcba9876543210",
            " \t#fedcba9876543210",
        ] {
            let secret =
                loaded(format!("\u{feff}{comment}\r\n0123456789abcdef\r\n").as_bytes()).expect(comment);
            assert_eq!(secret.first().as_deref(), Some(&b"0123456789abcdef"[..]), "{comment}");
            assert!(!secret.accepts(comment.as_bytes()), "{comment}");
            let unmarked = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_be_bytes));
            let secret = loaded(&unmarked(&format!("{comment}\n0123456789abcdef"))).expect(comment);
            assert_eq!(secret.first(), Some(unmarked("0123456789abcdef")), "{comment}");
        }
        for only_comments in ["# put the secret below this line\n", "#0123456789abcdef\n#fedcba9876543210\n"]
        {
            assert!(loaded(only_comments.as_bytes()).is_err(), "{only_comments}");
        }
    }

    /// Goal: the encoding of the file is no part of the secret, and an unusual only line stays as it is.
    #[test]
    fn every_encoding_gives_the_same_secret() {
        let marked = "\u{feff}0123456789abcdef";
        let encoded = [
            format!("{marked}\r\n").into_bytes(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            format!("{marked}\r\n").encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ];
        for file in encoded {
            assert_eq!(loaded(&file).expect("a secret").all(), [b"0123456789abcdef"], "{file:?}");
        }
        let odd: [&[u8]; 3] =
            [b"#0123456789abcdef\n", b"#1 of our pass phrases", b"\xff\x00binary\r0123456789"];
        for file in odd {
            assert_eq!(loaded(file).expect("a secret").all(), [file.trim_ascii()], "{file:?}");
        }
    }

    #[test]
    fn without_a_file_nothing_is_asked_for() {
        let disk: Arc<dyn Disk> = Arc::new(Real);
        let secret = Secret::load(&disk, None).expect("none");
        assert!(!secret.is_required() && secret.first().is_none());
    }
}
