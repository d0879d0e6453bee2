//! Arguments of `user`, `token`, `login` and `audit`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::server::Server;
use crate::cli::time;
use crate::model::Ttl;

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Role {
    /// Read keys and statistics
    Reader,
    /// Read and write keys, and read statistics
    Editor,
    /// Full access
    Admin,
}

impl Role {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Role::Reader => "reader",
            Role::Editor => "editor",
            Role::Admin => "admin",
        }
    }
}

/// Key prefixes.
#[derive(Args, Clone, Debug)]
pub(crate) struct Grants {
    /// Restrict to this key prefix, read-only (repeatable)
    #[arg(long, value_name = "PREFIX")]
    pub(crate) read: Vec<String>,
    /// Restrict to this key prefix, read and write (repeatable)
    #[arg(long, value_name = "PREFIX")]
    pub(crate) write: Vec<String>,
}

/// Where a password comes from.
#[derive(Args, Clone, Debug)]
pub(crate) struct PasswordSource {
    /// Read the password from the first line of this file, or - for standard input (default: prompt)
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum User {
    /// List users
    List(Server),
    /// Add a user. The first user is always an admin and enables authentication
    Add {
        /// User name or email address
        name: String,
        /// Role of the user
        #[arg(long, value_enum, default_value = "reader")]
        role: Role,
        #[command(flatten)]
        grants: Grants,
        #[command(flatten)]
        password: PasswordSource,
        /// Create the user without a password, for tokens only
        #[arg(long, conflicts_with = "password_file")]
        no_password: bool,
        #[command(flatten)]
        server: Server,
    },
    /// Change a user's password and revoke their sessions; without a name, change your own
    Passwd {
        /// User name
        name: Option<String>,
        #[command(flatten)]
        password: PasswordSource,
        #[command(flatten)]
        server: Server,
    },
    /// Change a user's role and key prefixes
    Role {
        /// User name
        name: String,
        /// New role of the user
        #[arg(value_enum)]
        role: Role,
        #[command(flatten)]
        grants: Grants,
        /// Remove all key prefix restrictions
        #[arg(long, conflicts_with_all = ["read", "write"])]
        all_keys: bool,
        #[command(flatten)]
        server: Server,
    },
    /// Remove a user and revoke their sessions and tokens
    Rm {
        /// User name
        name: String,
        #[command(flatten)]
        server: Server,
    },
}

/// The server of a `token` command, and a login for this one command.
#[derive(Args, Debug)]
pub(crate) struct TokenOwner {
    /// Log in as this user for this command; otherwise managing tokens requires an admin's token
    #[arg(long, value_name = "NAME", conflicts_with = "data_dir")]
    pub(crate) login: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordSource,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// List tokens
    List {
        /// List this user's tokens
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        #[command(flatten)]
        owner: TokenOwner,
    },
    /// Create an API token; it is shown only once
    Create {
        /// Token label
        label: String,
        /// Create the token for this user
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        /// Maximum role of the token (default: the user's role)
        #[arg(long, value_enum)]
        role: Option<Role>,
        #[command(flatten)]
        grants: Grants,
        /// Token lifetime, as in 12h or 90d (default: no expiry)
        #[arg(long, value_name = "TIME", value_parser = time::ttl)]
        ttl: Option<Ttl>,
        /// Write the token to this file (readable only by the owner) instead of printing it; never overwrites
        #[arg(long, value_name = "FILE")]
        output: Option<PathBuf>,
        #[command(flatten)]
        owner: TokenOwner,
    },
    /// Revoke a token
    Rm {
        /// Token ID
        id: u64,
        #[command(flatten)]
        owner: TokenOwner,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Login {
    /// User name (default: prompt)
    #[arg(long)]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordSource,
    /// Maximum role of the token (default: the user's role)
    #[arg(long, value_enum)]
    pub(crate) role: Option<Role>,
    #[command(flatten)]
    pub(crate) grants: Grants,
    /// Lifetime of the saved token
    #[arg(long, value_name = "TIME", value_parser = time::ttl, default_value = "30d")]
    pub(crate) ttl: Ttl,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Audit {
    /// Maximum number of entries
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub(crate) limit: u64,
    #[command(flatten)]
    pub(crate) server: Server,
}
