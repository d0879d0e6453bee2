//! Users' text in messages.

use std::path::{Path, PathBuf};

/// Hides the credentials of a URL, or of a message that contains one.
///
/// The URL may be malformed, and a password may contain any character. So this hides everything from the scheme to the
/// last `@`.
pub(crate) fn redact(text: &str) -> String {
    let Some((before, host)) = text.rsplit_once('@') else { return text.to_owned() };
    match before.split_once("://") {
        Some((scheme, _)) => format!("{scheme}://***@{host}"),
        None if before.contains(':') => format!("***@{host}"),
        None => text.to_owned(),
    }
}

/// A path as one word of a POSIX shell, for commands that the user copies from a message.
pub(crate) fn shell_word(path: &Path) -> String {
    let path = path.to_string_lossy();
    shell_quoted(&if path.starts_with('-') { format!("./{path}") } else { path.into_owned() })
}

/// Text as one word of a POSIX shell. No word can hold a zero byte, so that is shown as U+FFFD.
pub(crate) fn shell_quoted(text: &str) -> String {
    shlex::try_quote(&text.replace('\0', "\u{fffd}")).expect("only a zero byte cannot be quoted").into_owned()
}

/// The start of a command line that runs `kvorum undo`.
#[derive(Clone, Debug, Default)]
pub(crate) struct UndoCommand {
    /// The command of the deployment. `{shard}` stands for `-N`, and for nothing in shard 0.
    template: Option<String>,
    data_dir: Option<PathBuf>,
}

impl UndoCommand {
    pub(crate) fn new(data_dir: &Path) -> UndoCommand {
        let template = std::env::var("KVORUM_UNDO_COMMAND").ok().map(|text| text.trim().to_owned());
        UndoCommand {
            template: template.filter(|text| !text.is_empty()),
            data_dir: std::path::absolute(data_dir).ok(),
        }
    }

    /// Whether the user has to run it on a node of the shard.
    pub(crate) fn is_local(&self) -> bool {
        self.template.is_none()
    }

    pub(crate) fn for_shard(&self, shard: u8) -> String {
        match (&self.template, &self.data_dir) {
            (Some(template), _) if shard == 0 => template.replace("{shard}", ""),
            (Some(template), _) => template.replace("{shard}", &format!("-{shard}")),
            (None, Some(data_dir)) => format!("kvorum undo --data-dir {}", shell_word(data_dir)),
            (None, None) => "kvorum undo".to_owned(),
        }
    }

    /// Brings back a key that the log entry `index` has removed. Like any write, it may evict. `key` is a word of a shell.
    pub(crate) fn for_key(&self, shard: u8, index: u64, database: u8, key: &str) -> String {
        format!(
            "{} --before-index {index} --database {database} --only={key} --evict --yes",
            self.for_shard(shard)
        )
    }
}

/// A short time for people, such as `0.4 ms` or `120 ms`.
pub(crate) fn latency(time_us: u64) -> String {
    let decimals = usize::from(time_us < 10_000);
    format!("{:.decimals$} ms", time_us as f64 / 1_000.0)
}

/// A count with its digits in groups of three: 1,000,000.
pub(crate) fn grouped(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Bytes, in the largest unit that gives at least 1.
pub(crate) fn readable_bytes(bytes: u64) -> String {
    const UNITS: [(&str, u64); 4] = [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match UNITS.iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / *unit as f64),
        None if bytes == 1 => "1 byte".to_owned(),
        None => format!("{bytes} bytes"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_hidden() {
        assert_eq!(redact("https://ada:p@ss /w,d@host:1/kv"), "https://***@host:1/kv");
        assert_eq!(redact("ada:password@host"), "***@host");
        assert_eq!(redact("ada@example.com"), "ada@example.com");
    }

    #[test]
    fn paths_are_one_word() {
        let words = ["/data", "-d", "Ada's $HOME"].map(|path| shell_word(Path::new(path)));
        assert_eq!(words, ["/data", "./-d", r#""Ada's "'$HOME'"#]);
    }
}
