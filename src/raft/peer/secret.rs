//! The secret that members share.
//!
//! The file has one secret on each line. A node proves the first and accepts all of them. So a secret can be
//! replaced without a stop: add the new one as the second line on all nodes, then move it to the first line,
//! then remove the old one. The node reads the file again when it changes, also if it is a symbolic link that
//! now leads elsewhere. A secret that leaves the file ends the [connections](super::revocable) that have proven only it.
//!
//! Version 0.6 lacks the [`challenge`](super::challenge), and sends and expects the secret itself. Every node accepts that
//! form too. [`Disclosure`] decides whether it may send it.
//!
//! Comments are never used or accepted. Older versions take every line byte for byte. So that they can share a file
//! with this one, a node sends the first line in the encoding of the file, and accepts a secret in any encoding.

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;

use super::disclosure::Disclosure;
use super::revocable::{ProvenConnections, ProvenSecrets};
use crate::disk::Disk;
use crate::text;

/// Longest file that is read.
const MAX_FILE_BYTES: u64 = 64 << 10;

/// Shortest secret that is accepted, in bytes.
const MIN_SECRET_BYTES: usize = 16;

/// The secret that every peer must know. Without a file no secret is needed.
pub(crate) struct Secret {
    file: Option<(Arc<dyn Disk>, PathBuf)>,
    lines: RwLock<Lines>,
    /// Changed only under the lock of `lines`, so that a new connection cannot miss a withdrawal.
    connections: ProvenConnections,
    pub(crate) disclosure: Disclosure,
}

/// The content of the file.
#[derive(Default, PartialEq, Eq)]
struct Lines {
    sent: Option<Vec<u8>>,
    secrets: Vec<Vec<u8>>,
}

impl Secret {
    /// Reads the secrets in `path`. Without a path no secret is sent or needed.
    ///
    /// # Errors
    /// A description of the fault in the file.
    pub(crate) fn load(disk: &Arc<dyn Disk>, path: Option<PathBuf>) -> Result<Secret, String> {
        let file = path.map(|path| (Arc::clone(disk), path));
        let secret = Secret {
            file,
            lines: RwLock::default(),
            connections: ProvenConnections::default(),
            disclosure: Disclosure::default(),
        };
        secret.reload()?;
        Ok(secret)
    }

    /// Names the seeds, which may get the secret while this node is empty.
    pub(crate) fn with_seeds(self, seeds: Vec<String>) -> Secret {
        Secret { disclosure: Disclosure::new(seeds), ..self }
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
        let lines = Lines::parse(&bytes).map_err(|reason| format!("{} {reason}", path.display()))?;
        let mut current = self.lines.write();
        if *current != lines {
            if lines.secrets.iter().any(|secret| secret.starts_with(b"#")) {
                let file = path.display();
                tracing::warn!(%file, "the only line of the file begins with #, and is used as the secret");
            }
            let connections = self.connections.revoke_all_but(&lines.secrets);
            if connections > 0 {
                tracing::info!(
                    connections,
                    "a cluster secret was withdrawn: this node closes its connections"
                );
            }
            *current = lines;
        }
        Ok(())
    }

    /// The secret that this node proves, if it has any.
    pub(super) fn first(&self) -> Option<Vec<u8>> {
        self.lines.read().secrets.first().cloned()
    }

    /// The secrets whose proofs this node accepts.
    pub(crate) fn all(&self) -> Vec<Vec<u8>> {
        self.lines.read().secrets.clone()
    }

    /// The secret for a node at `address` that lacks the challenge. `None` if it must not get it.
    pub(super) fn disclose_to(&self, address: &str) -> Option<Vec<u8>> {
        self.sent().filter(|_| self.disclosure.allows(address))
    }

    fn sent(&self) -> Option<Vec<u8>> {
        self.lines.read().sent.clone()
    }

    /// Whether `given` is one of the secrets. If so, the connection may stay open for as long as that holds. The time does
    /// not depend on the position of the first difference.
    pub(super) fn admit(&self, connection: &ProvenSecrets, given: Option<&[u8]>) -> bool {
        if self.file.is_none() {
            return true;
        }
        let given = given.unwrap_or_default();
        let lines = self.lines.read();
        let admit = |secret: &[u8]| {
            let is_valid = contains(&lines.secrets, secret);
            if is_valid {
                self.connections.add(connection, secret, &lines.secrets);
            }
            is_valid
        };
        admit(given) || admit(&decoded(given))
    }
}

impl Lines {
    fn parse(bytes: &[u8]) -> Result<Lines, String> {
        let normalized = text::normalize(bytes);
        let is_alone = lines(&normalized).count() == 1;
        let secrets: Vec<_> =
            lines(&normalized).filter(|line| !is_comment(line, is_alone)).map(<[u8]>::to_vec).collect();
        let first = secrets.first().ok_or("contains no secret, only empty lines or # comments")?;
        if secrets.iter().any(|secret| secret.len() < MIN_SECRET_BYTES) {
            return Err(format!("is invalid: a secret is shorter than {MIN_SECRET_BYTES} bytes"));
        }
        let verbatim = lines(bytes).next().filter(|line| decoded(line) == *first);
        Ok(Lines { sent: Some(verbatim.unwrap_or(first).to_vec()), secrets })
    }
}

/// The lines that are not empty, trimmed.
fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty())
}

/// The secret in a line that still has the encoding of its file.
fn decoded(line: &[u8]) -> Vec<u8> {
    // A line of big-endian UTF-16 ends with the first half of its LF.
    let line = line.strip_suffix(b"\0").filter(|rest| rest.len().is_multiple_of(2)).unwrap_or(line);
    lines(&text::normalize(line)).next().unwrap_or_default().to_vec()
}

/// Whether a line is a comment. A generated secret may begin with `#` too, so the only line of a file is a comment only if
/// white space follows the `#`.
fn is_comment(line: &[u8], is_alone: bool) -> bool {
    // UTF-16 without a byte order mark counts as binary, but its comments must not become secrets.
    let line = String::from_utf8_lossy(line).replace('\0', "");
    let rest = text::trim(&line).strip_prefix('#');
    rest.is_some_and(|rest| !is_alone || rest.starts_with(|next: char| next.is_ascii_whitespace()))
}

fn contains(lines: &[Vec<u8>], given: &[u8]) -> bool {
    lines.iter().fold(false, |found, line| found | is_equal(line, given))
}

fn is_equal(a: &[u8], b: &[u8]) -> bool {
    let difference = a.iter().zip(b).fold(0, |difference, (a, b)| difference | (a ^ b));
    std::hint::black_box(difference) == 0 && a.len() == b.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::Real;

    impl Secret {
        fn accepts(&self, given: Option<&[u8]>) -> bool {
            self.admit(&ProvenSecrets::default(), given)
        }
    }

    #[test]
    fn the_first_line_is_sent_and_every_line_is_accepted() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("secret");
        let disk: Arc<dyn Disk> = Arc::new(Real);
        let write = |text: &str| {
            crate::disk::replace(disk.as_ref(), directory.path(), "secret", text.as_bytes())
                .expect("written");
        };
        write("the-new-secret-of-us\nthe-old-secret-of-us\n\n");
        let secret = Secret::load(&disk, Some(path.clone())).expect("two secrets");
        assert_eq!(secret.sent().as_deref(), Some(&b"the-new-secret-of-us"[..]));
        assert!(secret.accepts(Some(b"the-old-secret-of-us")));
        assert!(!secret.accepts(Some(b"the-old-secret-of-u")), "a prefix");
        assert!(!secret.accepts(Some(b"")));
        assert!(!secret.accepts(None));
        write("short\n");
        assert!(secret.reload().is_err());
        assert!(secret.accepts(Some(b"the-old-secret-of-us")), "the former stay in force");
        write("the-new-secret-of-us\n");
        secret.reload().expect("one secret");
        assert!(!secret.accepts(Some(b"the-old-secret-of-us")));
    }

    fn loaded(content: &[u8]) -> Result<Secret, String> {
        let directory = tempfile::tempdir().expect("a directory");
        crate::disk::replace(&Real, directory.path(), "secret", content).expect("written");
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
            assert_eq!(secret.sent().as_deref(), Some(&b"0123456789abcdef"[..]), "{comment}");
            assert!(!secret.accepts(Some(comment.as_bytes())), "{comment}");
            let unmarked = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_be_bytes));
            let secret = loaded(&unmarked(&format!("{comment}\n0123456789abcdef"))).expect(comment);
            assert_eq!(secret.sent(), Some(unmarked("0123456789abcdef")), "{comment}");
        }
        for only_comments in ["# put the secret below this line\n", "#0123456789abcdef\n#fedcba9876543210\n"]
        {
            assert!(loaded(only_comments.as_bytes()).is_err(), "{only_comments}");
        }
    }

    /// Goal: a node sends and accepts the same bytes as a version that takes the first line byte for byte.
    #[test]
    fn older_versions_can_share_the_file() {
        let plain = loaded(b"0123456789abcdef").expect("a secret");
        let marked = "\u{feff}0123456789abcdef";
        let encoded = [
            format!("{marked}\r\n").into_bytes(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            format!("{marked}\r\n").encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ];
        let odd: [&[u8]; 3] =
            [b"#0123456789abcdef\n", b"#1 of our pass phrases", b"\xff\x00binary\r0123456789"];
        for file in encoded.iter().map(Vec::as_slice).chain(odd) {
            let secret = loaded(file).expect("a secret");
            assert_eq!(secret.sent().as_deref(), Some(file.trim_ascii()));
            assert!(secret.accepts(Some(file.trim_ascii())), "{file:?}");
            assert_eq!(plain.accepts(Some(file.trim_ascii())), !odd.contains(&file), "{file:?}");
        }
    }

    #[test]
    fn without_a_file_nothing_is_asked_for() {
        let disk: Arc<dyn Disk> = Arc::new(Real);
        let secret = Secret::load(&disk, None).expect("none");
        assert!(secret.accepts(None) && secret.sent().is_none());
    }
}
