//! Creates the admin that a cluster without users begins with, as soon as its password is usable.

use std::path::PathBuf;
use std::time::Duration;

use crate::model::UserName;
use crate::platform::auth::{Hidden, Password};
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::Real;
use crate::platform::text;
use crate::server::config::Config;
use crate::service::Kv;
use crate::storage::snapshot::AdminPassword;

/// It is no setting, so that `config show` never prints it.
const VARIABLE: &str = "KVORUM_ADMIN_PASSWORD";

/// Interval between two reads of a file that is missing or invalid.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct FirstAdmin {
    pub(super) name: String,
    /// Without a file, the password is in [`VARIABLE`].
    file: Option<PathBuf>,
}

impl FirstAdmin {
    pub(super) fn configured(config: &Config) -> Option<FirstAdmin> {
        let file = config.auth.admin_password_file.clone();
        (file.is_some() || !variable().is_empty())
            .then(|| FirstAdmin { name: config.auth.admin_name.clone(), file })
    }

    pub(super) fn source(&self) -> &'static str {
        if self.file.is_some() { "auth.admin_password_file" } else { VARIABLE }
    }

    /// Reads and validates the password.
    pub(super) fn password(&self) -> Result<Hidden<String>, String> {
        let checked = |text: String| {
            Password::new(Hidden(text.clone())).map(|_| Hidden(text)).map_err(|error| error.to_string())
        };
        let Some(file) = &self.file else { return checked(variable()) };
        let bytes = text::read(&Real, file).map_err(|error| error.to_string());
        bytes
            .and_then(|bytes| checked(text::password(&bytes)?))
            .map_err(|reason| format!("{}: {reason}", file.display()))
    }

    /// The password for the admin of a restored cluster, whose old one was probably lost with the volumes. Blocks.
    pub(super) fn restored(&self) -> Option<AdminPassword> {
        let password = self.password().inspect_err(|error| {
            tracing::warn!(
                error,
                "cannot read {}: a restored admin keeps the password of the backup",
                self.source()
            );
        });
        Some(AdminPassword {
            name: UserName::new(&self.name).ok()?,
            hash: Password::unchecked(password.ok()?).hash(),
        })
    }

    /// Tries until the cluster has a user.
    pub(super) async fn create(&self, kv: &Kv) {
        let mut logged = None;
        while let Err(error) = self.attempt(kv).await {
            if kv.accounts.end_admin_wait() {
                return;
            }
            if logged.as_ref() != Some(&error) {
                tracing::error!(error, "cannot create the first admin from {}", self.source());
                logged = Some(error);
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn attempt(&self, kv: &Kv) -> Result<(), String> {
        let password = self.read_password().await?;
        kv.accounts.begin_with_admin(&self.name, password).await.map_err(|error| error.to_string())
    }

    pub(super) async fn read_password(&self) -> Result<Hidden<String>, String> {
        let admin = self.clone();
        spawn_blocking(move || admin.password()).await.map_err(|panic| panic.to_string())?
    }
}

fn variable() -> String {
    text::trim(&std::env::var_os(VARIABLE).unwrap_or_default().to_string_lossy()).to_owned()
}
