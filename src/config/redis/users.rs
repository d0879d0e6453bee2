//! Reads the users that `auth.users_dir` declares.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use crate::disk::Disk;
use crate::text;

/// The rules for ACL SETUSER with the password, or the error of a file.
type Declaration = Result<Vec<Vec<u8>>, String>;

/// The declarations by user name. Hidden files, such as `..data` of Kubernetes, are skipped.
pub(crate) fn read_users(disk: &dyn Disk, directory: &Path) -> Result<BTreeMap<String, Declaration>, String> {
    let files = disk.read_dir(directory).map_err(|error| format!("{}: {error}", directory.display()))?;
    let names =
        files.iter().filter(|file| !file.starts_with('.')).filter_map(|file| file.strip_suffix(".acl"));
    Ok(names.map(|name| (name.to_owned(), read_user(disk, directory, name))).collect())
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
