//! [`Owner`]: the file that names the one cluster which may add backups to a prefix.

use std::io;

use object_store::UpdateVersion;
use serde::{Deserialize, Serialize};

use super::folder::Folder;

const FILE: &str = "owner.json";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The id of the cluster, in 32 hex digits.
    pub(crate) cluster: String,
    pub(crate) line: u64,
    /// It grows with every write, which shows that the cluster runs.
    pub(crate) renewals: u64,
    /// The cluster counts as gone after this long without a write.
    pub(crate) timeout_s: u64,
    pub(crate) saved: Option<Saved>,
    /// The reason why the last attempt failed.
    pub(crate) error: Option<String>,
    /// The version that was read; `None` for a new file.
    #[serde(skip)]
    pub(crate) version: Option<UpdateVersion>,
}

/// The last verified backup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Saved {
    pub(crate) name: String,
    /// For each shard, a hash of its content just before the backup.
    pub(crate) fingerprints: Vec<u64>,
    /// The backup has every write up to this Unix time.
    pub(crate) current_at_ms: u64,
}

impl Folder {
    pub(crate) fn owner(&self) -> io::Result<Option<Owner>> {
        let Some((content, version)) = self.read(FILE)? else { return Ok(None) };
        let owner = serde_json::from_slice(&content);
        let owner = owner.map_err(|error| io::Error::other(format!("{FILE} is invalid: {error}")))?;
        Ok(Some(Owner { version: Some(version), ..owner }))
    }

    /// Fails if the file has changed since it was read.
    pub(crate) fn renew(&self, mut owner: Owner) -> io::Result<Owner> {
        owner.renewals = owner.renewals.wrapping_add(1);
        let content = serde_json::to_vec_pretty(&owner)?.into();
        let version = self.replace(FILE, &content, owner.version.take())?;
        Ok(Owner { version: Some(version), ..owner })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: later versions read the file of this one, and this one ignores their further fields.
    #[test]
    fn the_format_stays() {
        let text = r#"{"cluster":"c","line":1,"renewals":2,"timeout_s":3,"saved":{"name":"n","fingerprints":[4],"current_at_ms":5},"error":null}"#;
        let owner: Owner = serde_json::from_str(&text.replace('{', r#"{"later":0,"#)).unwrap();
        assert_eq!(serde_json::to_string(&owner).unwrap(), text);
    }
}
