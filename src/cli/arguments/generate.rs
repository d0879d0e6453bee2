//! The arguments of the commands that generate files: secrets, certificates, completions and man pages.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Args, Debug)]
pub(crate) struct Generate {
    #[command(subcommand)]
    pub(crate) action: GenerateAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GenerateAction {
    /// Write a random secret to each file that does not exist, for example cluster.secret_file
    Secret(SecretFiles),
    /// Create a CA and one certificate for all nodes; keeps a certificate with over 60 days left
    Certificates(Certificates),
}

#[derive(Args, Debug)]
pub(crate) struct Certificates {
    /// Directory for ca.pem, ca-key.pem, cert.pem and key.pem (readable only by the owner)
    #[arg(value_hint = clap::ValueHint::DirPath)]
    pub(crate) dir: PathBuf,
    /// Comma-separated host names and IP addresses of the nodes, as clients and members reach them
    #[arg(long, value_name = "HOST", value_delimiter = ',', default_value = "localhost,127.0.0.1")]
    pub(crate) host: Vec<String>,
    /// Replace the certificate even if it is still valid, for example to add hosts
    #[arg(long)]
    pub(crate) renew: bool,
}

#[derive(Args, Debug)]
pub(crate) struct SecretFiles {
    /// Secret files (readable only by the owner)
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Rotate the secret while the nodes run. Takes 10 seconds; all nodes must read this same file
    #[arg(long)]
    pub(crate) exchange: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Completions {
    /// Target shell
    pub(crate) shell: clap_complete::Shell,
}

#[derive(Args, Debug)]
pub(crate) struct Man {
    /// Write one page per command to this directory
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}
