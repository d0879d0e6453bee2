//! [`AclMemory`]: the parts of ACL SETUSER that the accounts do not store, and that an `aclfile` needs.
//!
//! Only a server with an `aclfile` has this, and only until it stops: an unsalted digest must not reach the log.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::take;

use parking_lot::Mutex;

use crate::engine::commands::{is_absent, is_rule_name};
use crate::model::{PasswordHash, UserName};

/// More than a file has users. ACL SAVE fails for a user whose digest was dropped.
const MAX_DIGESTS: usize = 10_000;

/// Rules such as `-debug`. They have no effect here, because Kvorum lacks their commands, but Redis needs them.
pub(crate) type Denials = BTreeSet<String>;

#[derive(Default)]
pub(crate) struct AclMemory {
    /// The SHA-256 of the password of each stored hash, the newest first.
    digests: Mutex<VecDeque<(PasswordHash, String)>>,
    /// The users that ACL SETUSER has edited since their last load.
    edits: Mutex<BTreeMap<UserName, Denials>>,
}

impl AclMemory {
    pub(crate) fn note_digest(&self, hash: &PasswordHash, digest: String) {
        let mut digests = self.digests.lock();
        digests.retain(|(known, _)| known != hash);
        digests.push_front((hash.clone(), digest));
        digests.truncate(MAX_DIGESTS);
    }

    pub(crate) fn digest(&self, hash: &PasswordHash) -> Option<String> {
        self.digests.lock().iter().find(|(known, _)| known == hash).map(|(_, digest)| digest.clone())
    }

    pub(crate) fn note_rules(&self, name: UserName, rules: &[&[u8]]) {
        let mut edits = self.edits.lock();
        let denials = edits.entry(name).or_default();
        *denials = denials_after(take(denials), rules.iter().filter_map(|rule| str::from_utf8(rule).ok()));
    }

    pub(crate) fn forget_rules(&self, name: &UserName) {
        self.edits.lock().remove(name);
    }

    /// `None` if the user is not edited.
    pub(crate) fn edit(&self, name: &UserName) -> Option<Denials> {
        self.edits.lock().get(name).cloned()
    }
}

/// The denials that hold after these rules.
pub(crate) fn denials_after<'a>(mut denials: Denials, rules: impl Iterator<Item = &'a str>) -> Denials {
    for rule in rules.map(str::to_ascii_lowercase) {
        if ["reset", "+@all", "-@all", "allcommands", "nocommands"].contains(&rule.as_str()) {
            denials.clear();
        } else if rule.strip_prefix('-').is_some_and(|name| !is_rule_name(name) && is_absent(name)) {
            denials.insert(rule);
        }
    }
    denials
}
