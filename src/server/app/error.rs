//! The error of a node's process.

use std::net::SocketAddr;

use crate::raft::{Failure, OpenError};

/// Why a node ended, other than by one signal.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The system refused something that a process needs.
    #[error("a system call failed")]
    System(#[from] std::io::Error),
    /// The listener cannot be bound.
    #[error("cannot listen on {address} (`{setting}`)")]
    Listen {
        /// The key of the setting.
        setting: &'static str,
        /// The address.
        address: SocketAddr,
        /// The system's error.
        #[source]
        source: std::io::Error,
    },
    /// The certificate of a listener cannot be used.
    #[error("cannot set up TLS: {0}")]
    Tls(String),
    /// The server would be open, although this variable has a password.
    #[error(
        "{0} is set, but the server does not read it and would serve clients without a password: start it with \
         --requirepass PASSWORD, or with --requirepass \"\" to leave it open"
    )]
    IgnoredPassword(String),
    /// The node did not open.
    #[error("the node did not start")]
    Open(#[from] OpenError),
    /// The node cannot go on.
    #[error("the node failed")]
    Node(#[from] Failure),
    /// A part of the process ended too early.
    #[error("a task exited unexpectedly: {0}")]
    Broken(String),
    /// A second signal came.
    #[error("stopped by a second signal")]
    Interrupted,
    /// Shutdown took too long.
    #[error("shutdown did not finish within shutdown.deadline_ms")]
    Deadline,
}
