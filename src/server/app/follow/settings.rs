//! [`FollowedSettings`]: applies the settings that have changed in `cluster.settings_file`.
//!
//! A changed setting waits, and is reported, in four cases:
//!
//! * The node is new, and its cluster has other settings: those of a backup or of an admin. They stay until the file changes.
//! * The file has `keep_keys`, the change costs keys, and it may belong to a reinstall. It is known not to if the node has
//!   applied the limits of this file before, in this process or under the same StatefulSet.
//! * The change costs keys that are about to move to further shards.
//! * The change costs keys, and the StatefulSet does not carry this file. Kubernetes has rejected the release then.
//!
//! A pod that is stopping gets no new files. So its node takes the settings from the StatefulSet before it stops, and a store
//! shrinks before its container does.

use std::path::PathBuf;
use std::sync::Arc;

use super::reverts;
use crate::model::{Assignment, Principal, SETTINGS, SettingsChange, Storage, sha1_hex};
use crate::platform::disk::Real;
use crate::raft::Node;
use crate::server::app::due_flags::{Record, has_changed, record as record_of, split_due};
use crate::server::app::open::Opened;
use crate::server::app::retry::{await_quorum, settle_briefly};
use crate::server::app::settings_file::read;
use crate::server::config::{Config, SettingsFile};
use crate::server::kubernetes::{ApiServer, Pod};
use crate::service::{FollowedFile, Kv};

/// The key of the record for the checksum of the file that a new node has found.
const FIRST_FILE: &str = "first-file";

/// The key of the record for the uid of the StatefulSet under which the limits were last applied.
const STATEFUL_SET: &str = "stateful-set";

/// The key of the record for the policy. Version 0.7 records `lru` for a file without one, and adds the second key.
const POLICY: &str = "eviction";
const NO_POLICY: &str = "file-without-policy";

const KEEP_KEYS_ADVICE: &str = "give the settings that the cluster has, or remove keep_keys; with Helm, set the values \
                                `store.*` or settingsJob.allowEviction=true";

pub(super) struct FollowedSettings {
    node: Arc<Node>,
    path: PathBuf,
    /// The contents at the last attempt, and whether all of them are applied.
    contents: Option<Vec<u8>>,
    is_applied: bool,
    /// Whether the next contents are the first of a node that has joined or restored a cluster.
    is_first_file: bool,
    /// Whether they are those with which this node has created its cluster. Such settings have no earlier value.
    is_founding_file: bool,
    /// Whether a change is known to be no part of a reinstall.
    is_upgrade: bool,
    api: Option<(ApiServer, Pod)>,
    stateful_set: Option<String>,
    /// The contents that the next pod gets, once this one has asked to stop.
    next_contents: Option<Vec<u8>>,
}

impl FollowedSettings {
    pub(super) fn new(opened: &Opened) -> Option<FollowedSettings> {
        let path = opened.setup.config.cluster.settings_file.clone()?;
        let is_empty = opened.is_founder() && opened.node.store_status().keys == 0;
        let api = api_server(&opened.setup.config);
        opened.node.report().stop_request().hold(api.is_some());
        Some(FollowedSettings {
            node: opened.node.clone(),
            path,
            contents: None,
            is_applied: false,
            is_first_file: opened.is_new && !is_empty,
            is_founding_file: opened.is_new && is_empty,
            is_upgrade: opened.is_founder(),
            api,
            stateful_set: None,
            next_contents: None,
        })
    }

    pub(super) async fn apply(&mut self, kv: &Kv, record: &mut Record) -> Result<(), String> {
        let prepares_stop =
            self.node.report().stop_request().has_asked() && self.node.report().stop_request().is_held();
        if prepares_stop {
            self.next_contents = self.carried_contents().await.ok();
        }
        let applied = self.apply_contents(kv, record).await;
        if prepares_stop {
            self.node.report().stop_request().hold(false);
        }
        applied
    }

    async fn read(&self) -> Result<Vec<u8>, String> {
        match &self.next_contents {
            Some(contents) => Ok(contents.clone()),
            None => read(&self.path).await,
        }
    }

    /// The settings file of the release that Kubernetes has accepted.
    async fn carried_contents(&self) -> Result<Vec<u8>, String> {
        let (api, pod) = self.api.as_ref().ok_or("this node does not read its StatefulSet")?;
        api.settings_file(pod).await.map(String::into_bytes)
    }

    async fn apply_contents(&mut self, kv: &Kv, record: &mut Record) -> Result<(), String> {
        let mut contents = self.read().await?;
        if self.contents.as_ref() != Some(&contents) {
            await_quorum(kv).await?;
            // The file may have changed during the wait.
            contents = self.read().await?;
        } else if self.is_applied {
            return Ok(());
        }
        let checksum = sha1_hex(&contents);
        let file = SettingsFile::parse(&self.path, &contents);
        self.contents = Some(contents);
        self.is_applied = false;
        if std::mem::take(&mut self.is_first_file) {
            record.insert(FIRST_FILE.to_owned(), checksum.clone());
        }
        record.retain(|key, value| key != FIRST_FILE || *value == checksum);
        let applied = match &file {
            Ok(file) => self.apply_file(kv, record, file).await,
            Err(error) => Err(error.clone()),
        };
        self.is_founding_file = false;
        let is_kept_on_purpose = file.is_ok() && record.contains_key(FIRST_FILE);
        let error = applied.clone().err().filter(|_| !is_kept_on_purpose);
        kv.settings.note_file(FollowedFile { sha1: checksum, error });
        applied?;
        record.remove(FIRST_FILE);
        self.is_applied = true;
        Ok(())
    }

    /// The limits apply together, and each other setting by itself: it may need a higher feature level.
    async fn apply_file(&mut self, kv: &Kv, record: &mut Record, file: &SettingsFile) -> Result<(), String> {
        let is_in_file = |label: &str| file.assignments.iter().any(|(setting, _)| setting.label() == label);
        record.retain(|key, _| is_in_file(key) || SETTINGS.iter().all(|setting| setting.label() != key));
        if record.remove(NO_POLICY).is_some() {
            record.remove(POLICY);
        }
        let (_, policy) = SettingsChange::of(&file.assignments);
        if let Some(policy) = policy {
            settle_briefly(|| kv.settings.name_policy(policy)).await?;
        }
        let (due, _) = split_due(&file.assignments, |value| has_changed(record, value));
        let (others, limits): (Vec<_>, Vec<_>) =
            due.into_iter().partition(|(setting, _)| setting.is_in_registry());
        self.find_stateful_set(record).await;
        let mut errors = Vec::from_iter(self.apply_part(kv, record, file, &limits).await.err());
        self.is_upgrade |= errors.is_empty();
        if let Some(uid) = self.stateful_set.clone().filter(|_| self.is_upgrade) {
            record.insert(STATEFUL_SET.to_owned(), uid);
        }
        for part in others.chunks(1) {
            errors.extend(self.apply_part(kv, record, file, part).await.err());
        }
        if !file.is_paused {
            errors.extend(self.revert(kv, record, file).await.err());
        }
        if errors.is_empty() { Ok(()) } else { Err(errors.join("; ")) }
    }

    async fn find_stateful_set(&mut self, record: &Record) {
        if let (None, Some((api, pod))) = (&self.stateful_set, &self.api) {
            self.stateful_set = api.stateful_set_uid(pod).await;
        }
        self.is_upgrade |=
            self.stateful_set.as_ref().is_some_and(|uid| record.get(STATEFUL_SET) == Some(uid));
    }

    async fn apply_part(
        &self,
        kv: &Kv,
        record: &mut Record,
        file: &SettingsFile,
        part: &[Assignment],
    ) -> Result<(), String> {
        let (same, new): (Vec<_>, Vec<_>) =
            part.iter().cloned().partition(|one| is_in_force(kv, &self.node, file, one));
        record.extend(record_of(same.iter()));
        reverts::note_values(record, &same);
        let changed = reverts::with_effects(&new);
        let old = Vec::from_iter(changed.iter().map(|(setting, _)| (*setting, kv.settings.value(setting))));
        self.store(kv, record, file, &new).await?;
        if !self.is_founding_file {
            reverts::note_changes(record, &old, &changed);
        }
        record.extend(record_of(new.iter()));
        Ok(())
    }

    async fn revert(&self, kv: &Kv, record: &mut Record, file: &SettingsFile) -> Result<(), String> {
        let earlier = reverts::due(record, file, |setting| kv.settings.value(setting));
        self.store(kv, record, file, &earlier).await?;
        earlier.iter().for_each(|(setting, _)| reverts::forget(record, setting));
        Ok(())
    }

    async fn store(
        &self,
        kv: &Kv,
        record: &Record,
        file: &SettingsFile,
        new: &[Assignment],
    ) -> Result<(), String> {
        if new.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(new.iter().map(|(setting, value)| format!("{}={value}", setting.label())));
        let names = names.join(" ");
        let caller = Principal::Node.into();
        let stored = match self.reason_to_wait(kv, record, file, new).await {
            Some(reason) => Err(reason),
            None => settle_briefly(|| kv.settings.change(&caller, new.to_vec())).await,
        };
        stored.map_err(|reason| format!("{names}: {reason}"))?;
        tracing::info!(settings = names, "the cluster has the changes of the settings file");
        Ok(())
    }

    async fn reason_to_wait(
        &self,
        kv: &Kv,
        record: &Record,
        file: &SettingsFile,
        new: &[Assignment],
    ) -> Option<String> {
        if record.contains_key(FIRST_FILE) {
            return Some(
                "a restored or joined cluster keeps its settings until the settings file changes".to_owned(),
            );
        }
        let loss = kv.settings.loss(new)?;
        if file.keep_keys && !self.is_upgrade {
            return Some(format!("{loss}: {KEEP_KEYS_ADVICE}"));
        }
        if file.needs_stateful_set {
            let obstacle = match self.carried_contents().await {
                Ok(carried) if Some(&carried) == self.contents.as_ref() => None,
                Ok(_) => Some(
                    "the StatefulSet has other settings, as after a release that Kubernetes has rejected"
                        .to_owned(),
                ),
                Err(error) => Some(error),
            };
            if let Some(obstacle) = obstacle {
                return Some(format!("{loss}: it waits for the StatefulSet of its release: {obstacle}"));
            }
        }
        (!is_spread(&self.node, file.shards))
            .then(|| format!("{loss}: it waits for the rebalance to {} shards", file.shards))
    }
}

fn is_in_force(kv: &Kv, node: &Node, file: &SettingsFile, (setting, value): &Assignment) -> bool {
    let is_prefixes = |(other, _): &Assignment| matches!(other.storage, Storage::RedeliveryPrefixes);
    // `redeliver_pops` replaces the prefixes, also if it is off already.
    let has_old_prefixes = matches!(setting.storage, Storage::Redelivery)
        && !file.assignments.iter().any(is_prefixes)
        && !node.registry().redelivery_prefixes.is_empty();
    !has_old_prefixes && kv.settings.value(setting) == *value
}

/// Whether so many shards have hash slots, and none is on its way.
fn is_spread(node: &Node, shards: u64) -> bool {
    shards <= 1
        || node.shard().is_some_and(|state| {
            let owners = state.catalog.shards.iter().filter(|shard| !shard.slots.is_empty());
            state.catalog.moves.is_empty() && owners.count() as u64 >= shards
        })
}

/// A node may read its StatefulSet only if it leaves on a scale-down.
fn api_server(config: &Config) -> Option<(ApiServer, Pod)> {
    let pod = Pod::of_member(config.peer.advertise.as_deref()?).filter(|_| config.kubernetes.leave)?;
    Some((ApiServer::of_this_process(Arc::new(Real), config.kubernetes.clone()).ok()?, pod))
}
