//! Reads the users that `auth.users_dir` declares.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use crate::platform::disk::Disk;
use crate::platform::text;

/// The rules for ACL SETUSER with the password, or the error of a file.
type Declaration = Result<Vec<Vec<u8>>, String>;

/// The content of the directory.
pub(crate) struct UserFiles {
    /// The declarations by the names of their files, without `.acl`.
    pub(crate) users: BTreeMap<String, Declaration>,
    is_empty: bool,
}

impl UserFiles {
    /// Whether the files of a user are gone. An empty directory does not tell that, because its mount may have failed.
    pub(crate) fn lacks(&self, name: &str) -> bool {
        !self.is_empty && !self.users.keys().any(|known| known.eq_ignore_ascii_case(name))
    }
}

/// Skips the entries that an empty volume has too: `lost+found`, and hidden ones such as `..data` of Kubernetes.
pub(crate) fn read_users(disk: &dyn Disk, directory: &Path) -> Result<UserFiles, String> {
    let mut files = disk.read_dir(directory).map_err(|error| format!("{}: {error}", directory.display()))?;
    files.retain(|file| !file.starts_with('.') && file != "lost+found");
    let names = files.iter().filter_map(|file| file.strip_suffix(".acl"));
    let users = names.map(|name| (name.to_owned(), read_user(disk, directory, name))).collect();
    Ok(UserFiles { users, is_empty: files.is_empty() })
}

fn read_user(disk: &dyn Disk, directory: &Path, name: &str) -> Declaration {
    let read = |suffix| text::read(disk, &directory.join(format!("{name}.{suffix}")));
    let bytes = read("acl").map_err(|error| format!("{name}.acl: {error}"))?;
    let mut rules: Vec<_> =
        bytes.split(u8::is_ascii_whitespace).filter(|rule| !rule.is_empty()).map(Vec::from).collect();
    if rules.is_empty() {
        return Err(format!("{name}.acl has no rules"));
    }
    let has_hash = rules.iter().any(|rule| rule.starts_with(b"#"));
    let password = match read("password") {
        Err(error) if has_hash && error.kind() == ErrorKind::NotFound => return Ok(rules),
        read => read.map_err(|error| error.to_string()).and_then(|bytes| text::password(&bytes)),
    };
    let password = password.map_err(|reason| format!("{name}.password: {reason}"))?;
    rules.push(format!(">{password}").into_bytes());
    Ok(rules)
}
