//! The replies that a client wants (CLIENT REPLY).

/// Whether the node sends replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Replies {
    /// They are sent.
    #[default]
    On,
    /// None is sent.
    Off,
    /// That of the next command is not sent.
    SkipNext,
}
