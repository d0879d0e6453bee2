//! Decides whether a start serves the store, loads the files of Redis, or exits. It has no effects.

use crate::server::config::StartFrom;

#[derive(Clone, Copy, Debug)]
pub(super) struct Facts {
    pub(super) files: Files,
    pub(super) store: Stored,
    /// A choice of the files that has acted before does not count.
    pub(super) choice: Option<StartFrom>,
    pub(super) role: Role,
    pub(super) flags: FlagChange,
    /// Whether the store may have users of its own, and the configuration has no login.
    pub(super) needs_stored_users: bool,
}

/// The files that Redis would load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Files {
    /// They are missing or empty.
    Absent,
    /// They are those of the latest save or load, or an earlier start has rejected them.
    Known,
    /// Version 0.5 has left them under other flags, and has not recorded whether the user rejected them.
    PassedOver,
    Unreadable,
    Foreign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stored {
    New,
    /// It is new, and the configuration names a backup for it.
    Backup,
    /// It has other members.
    Member,
    /// One of the following. Reading the store doubles the time of a start, so it waits for [`Decision::ReadStore`].
    Unread,
    Damaged,
    /// No client has ever written.
    Unused,
    /// No client has written since the last save or load.
    Saved,
    /// It has later writes, and the files predate the last one.
    Newer,
    /// It has later writes, and the files may have even later ones.
    Written,
}

/// The part of this node in a new cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It has no peer listener.
    Single,
    /// It is its own only seed.
    Founder,
    /// It is one of several seeds, any of which may create the cluster.
    Seed,
    Joiner,
}

/// The difference from the directives of the last start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FlagChange {
    Same,
    /// They select other files.
    Changed,
    /// They have other names too, and the earlier files remain: they may be those of another server.
    Neighbour,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    ReadStore,
    Serve,
    /// The cluster has the data, whatever the files have.
    Follow,
    /// The files replace the keys and functions of the store.
    Load,
    /// A new store begins with the files.
    Begin,
    Exit(Obstacle),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The files may have writes that the cluster lacks, and no member loads files.
    Cluster,
    Doubt,
    Damage,
    OtherServer,
    OtherSeeds,
    NoFiles,
    Unreadable,
    Users,
}

pub(super) fn decide(Facts { files, store, choice, role, flags, needs_stored_users }: Facts) -> Decision {
    use Decision::*;
    use Stored::*;
    match (choice, store) {
        (_, New | Backup) if files == Files::Absent => Serve,
        (None | Some(StartFrom::Store), Backup) => Serve,
        (_, New | Backup) => match role {
            Role::Single | Role::Founder => Begin,
            Role::Seed => Exit(Obstacle::OtherSeeds),
            Role::Joiner => Follow,
        },
        (None, _) if flags == FlagChange::Neighbour => Exit(Obstacle::OtherServer),
        (None | Some(StartFrom::Files), Member) if files == Files::Foreign => Exit(Obstacle::Cluster),
        (_, Member) => Follow,
        (Some(StartFrom::Store), _) => Serve,

        (Some(StartFrom::Files), Unread) => ReadStore,
        (Some(StartFrom::Files), _) if files == Files::Absent => Exit(Obstacle::NoFiles),
        (Some(StartFrom::Files), Damaged) if needs_stored_users => Exit(Obstacle::Users),
        (Some(StartFrom::Files), Damaged) if matches!(role, Role::Seed | Role::Joiner) => {
            Exit(Obstacle::OtherSeeds)
        }
        (Some(StartFrom::Files), Damaged) => Begin,
        (Some(StartFrom::Files), _) => Load,

        (None, Damaged) => Exit(Obstacle::Damage),
        (None, _) if matches!(files, Files::Absent | Files::Known) => Serve,
        (None, Unread) => ReadStore,
        (None, _) if files == Files::Unreadable => Exit(Obstacle::Unreadable),
        (None, Unused) if files == Files::Foreign => Load,
        (None, Saved) if files == Files::Foreign && flags == FlagChange::Same => Load,
        (None, Newer) => Serve,
        (None, Unused | Saved | Written) => Exit(Obstacle::Doubt),
    }
}

#[cfg(test)]
mod tests {
    use super::Decision::*;
    use super::Files::*;
    use super::Obstacle::*;
    use super::Stored::*;
    use super::*;

    #[test]
    fn each_start_has_its_decision() {
        let of = |files, store| Facts {
            files,
            store,
            choice: None,
            role: Role::Single,
            flags: FlagChange::Same,
            needs_stored_users: false,
        };
        // Without a choice, with `files`, and with `store`.
        let rows = [
            (of(Absent, New), [Serve; 3]),
            (of(Foreign, New), [Begin; 3]),
            (of(Foreign, Backup), [Serve, Begin, Serve]),
            (of(Absent, Unread), [Serve, ReadStore, Serve]),
            (of(Known, Unread), [Serve, ReadStore, Serve]),
            (of(Foreign, Unread), [ReadStore, ReadStore, Serve]),
            (of(Absent, Written), [Serve, Exit(NoFiles), Serve]),
            (of(Known, Written), [Serve, Load, Serve]),
            (of(Foreign, Saved), [Load, Load, Serve]),
            (of(Foreign, Newer), [Serve, Load, Serve]),
            (of(Foreign, Written), [Exit(Doubt), Load, Serve]),
            (of(PassedOver, Unused), [Exit(Doubt), Load, Serve]),
            (of(PassedOver, Saved), [Exit(Doubt), Load, Serve]),
            (of(Files::Unreadable, Newer), [Exit(Obstacle::Unreadable), Load, Serve]),
            (of(Files::Unreadable, Member), [Follow; 3]),
            (of(Known, Damaged), [Exit(Damage), Begin, Serve]),
            (of(Foreign, Member), [Exit(Cluster), Exit(Cluster), Follow]),
            (of(Known, Member), [Follow; 3]),
            (Facts { needs_stored_users: true, ..of(Known, Damaged) }, [Exit(Damage), Exit(Users), Serve]),
            (Facts { needs_stored_users: true, ..of(Foreign, Saved) }, [Load, Load, Serve]),
            (Facts { flags: FlagChange::Changed, ..of(Foreign, Saved) }, [Exit(Doubt), Load, Serve]),
            (Facts { flags: FlagChange::Changed, ..of(Foreign, Unused) }, [Load, Load, Serve]),
            (Facts { flags: FlagChange::Changed, ..of(Known, Saved) }, [Serve, Load, Serve]),
            (Facts { flags: FlagChange::Neighbour, ..of(Foreign, Saved) }, [Exit(OtherServer), Load, Serve]),
            (Facts { role: Role::Founder, ..of(Foreign, Saved) }, [Load, Load, Serve]),
            (Facts { role: Role::Founder, ..of(Foreign, New) }, [Begin; 3]),
            (Facts { role: Role::Seed, ..of(Foreign, New) }, [Exit(OtherSeeds); 3]),
            (Facts { role: Role::Joiner, ..of(Foreign, New) }, [Follow; 3]),
        ];
        for (facts, expected) in rows {
            let choices = [None, Some(StartFrom::Files), Some(StartFrom::Store)];
            assert_eq!(choices.map(|choice| decide(Facts { choice, ..facts })), expected, "{facts:?}");
        }
    }
}
