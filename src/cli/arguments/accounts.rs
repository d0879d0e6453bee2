//! Arguments of `user`, `token`, `login` and `audit`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::server::Server;
use crate::cli::time;
use crate::model::Ttl;

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Role {
    /// Reads keys, and looks at figures
    Reader,
    /// Writes keys as well
    Editor,
    /// Does everything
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
    /// Only keys that begin with this can be read; may be repeated
    #[arg(long, value_name = "PREFIX")]
    pub(crate) read: Vec<String>,
    /// Only keys that begin with this can be read and written; may be repeated
    #[arg(long, value_name = "PREFIX")]
    pub(crate) write: Vec<String>,
}

/// Where a password comes from.
#[derive(Args, Clone, Debug)]
pub(crate) struct PasswordSource {
    /// File with the password in its first line, or - for standard input; by default ask on the terminal
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum User {
    /// Print the users
    List(Server),
    /// Add a user. The first one is an admin, and from then on everybody has to log in
    Add {
        /// An e-mail address or a plain name
        name: String,
        /// Role of the user
        #[arg(long, value_enum, default_value = "reader")]
        role: Role,
        #[command(flatten)]
        grants: Grants,
        #[command(flatten)]
        password: PasswordSource,
        /// Set no password: the user can only use tokens
        #[arg(long, conflicts_with = "password_file")]
        no_password: bool,
        #[command(flatten)]
        server: Server,
    },
    /// Change a user's password, and end their sessions; without a name, change your own
    Passwd {
        /// The user
        name: Option<String>,
        #[command(flatten)]
        password: PasswordSource,
        #[command(flatten)]
        server: Server,
    },
    /// Change what a user may do
    Role {
        /// The user
        name: String,
        /// New role of the user
        #[arg(value_enum)]
        role: Role,
        #[command(flatten)]
        grants: Grants,
        /// Remove the limit to key prefixes
        #[arg(long, conflicts_with_all = ["read", "write"])]
        all_keys: bool,
        #[command(flatten)]
        server: Server,
    },
    /// Remove a user with all sessions and tokens
    Rm {
        /// The user
        name: String,
        #[command(flatten)]
        server: Server,
    },
}

/// The server of a `token` command, and a login for this one command.
#[derive(Args, Debug)]
pub(crate) struct TokenOwner {
    /// Log in as this user for the command; only an admin's token can manage tokens
    #[arg(long, value_name = "NAME", conflicts_with = "data_dir")]
    pub(crate) login: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordSource,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Token {
    /// Print tokens
    List {
        /// Tokens of this user
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        #[command(flatten)]
        owner: TokenOwner,
    },
    /// Make a token for a program, and print it: it cannot be seen again
    Create {
        /// Name of the token
        label: String,
        /// User that the token is for
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        /// Highest role of the token; by default it may do all that its user may
        #[arg(long, value_enum)]
        role: Option<Role>,
        #[command(flatten)]
        grants: Grants,
        /// Time after which the token ends, as in 12h or 90d; by default never
        #[arg(long, value_name = "TIME", value_parser = time::ttl)]
        ttl: Option<Ttl>,
        /// Write the token to this file, for its owner alone, instead of printing it; an existing file stays
        #[arg(long, value_name = "FILE")]
        output: Option<PathBuf>,
        #[command(flatten)]
        owner: TokenOwner,
    },
    /// End a token
    Rm {
        /// Id of the token
        id: u64,
        #[command(flatten)]
        owner: TokenOwner,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Login {
    /// Name of the user; by default ask on the terminal
    #[arg(long)]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordSource,
    /// Highest role of the token; by default it may do all that its user may
    #[arg(long, value_enum)]
    pub(crate) role: Option<Role>,
    #[command(flatten)]
    pub(crate) grants: Grants,
    /// How long to stay logged in
    #[arg(long, value_name = "TIME", value_parser = time::ttl, default_value = "30d")]
    pub(crate) ttl: Ttl,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Audit {
    /// Print at most this many entries
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub(crate) limit: u64,
    #[command(flatten)]
    pub(crate) server: Server,
}
