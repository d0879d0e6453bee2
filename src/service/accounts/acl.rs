//! ACL SETUSER, DELUSER and DRYRUN as operations on accounts, and the checks of a user's ACL rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::acl_passwords::{NO_SUCH_PASSWORD, PasswordRules};
use super::acl_rules::AclUser;
use super::login::{Accounts, LAST_ADMIN, new_password, user_name};
use crate::engine::commands::{Call, Flags, Refusal, all, check_admin, names_singly, refusal};
use crate::engine::store::Rights;
use crate::model::{
    AccountChange, AllKeys, PasswordHash, Permissions, Principal, Role, ShardId, User, UserId, UserName,
};
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;

/// Maximum rules of one ACL SETUSER, and users of one ACL DELUSER.
const MAX_WORDS: usize = 1_024;

/// Most bytes of a rule in an error.
const SHOWN_BYTES: usize = 128;

/// A change with its action and subject in the audit trail.
type Step = (AccountChange, &'static str, String);

/// The rules for one user.
#[derive(Clone, Copy)]
struct Edit<'a> {
    name: &'a UserName,
    rules: &'a [&'a [u8]],
    /// Whether they come from the configuration, so that all members apply them at once.
    is_declared: bool,
}

impl Accounts {
    /// Applies all rules to a user, or none. Returns the caller's next login if the change has ended the present one.
    pub(crate) async fn set_user(
        &self,
        caller: &Requester,
        name: &str,
        rules: &[&[u8]],
    ) -> Result<Option<Principal>, Error> {
        check_count(rules.len(), "rules")?;
        let name = user_name(name)?;
        let edit = Edit { name: &name, rules, is_declared: false };
        let (mut known, mut admins) = self.find_as_admin(caller, &name).await?;
        let mut caller = caller.clone();
        // In Redis, the default user stays beside a new one.
        if admins == 0 && self.access.configured.get().is_some() && name.as_str() != "default" {
            permissions_after(edit, None)?;
            read_passwords(rules)?;
            self.store_default_user().await?;
            if caller.principal == Principal::Anonymous {
                caller.principal = self.access.nobody();
            }
            admins = 1;
        }
        let caller = &caller;
        let mut result = self.apply_rules(caller, edit, known.as_deref(), admins).await;
        // Cluster clients send the command to all nodes at once, and only one of them adds the user.
        if known.is_none() && admins > 0 && matches!(result, Err(Error::Conflict(_))) {
            (known, admins) = self.find_as_admin(caller, &name).await?;
            if known.is_some() {
                result = self.apply_rules(caller, edit, known.as_deref(), admins).await;
            }
        }
        result
    }

    /// Makes a user equal to a declaration. Writes nothing if it is, or if this node only copies the accounts of shard 0.
    pub(crate) async fn declare_user(&self, name: &str, rules: &[Vec<u8>]) -> Result<(), Error> {
        let caller = Principal::Node.into();
        let name = user_name(name)?;
        let (known, admins) = self.find_as_admin(&caller, &name).await?;
        if self.node.shard().is_some_and(|shard| shard.id != ShardId::FIRST) {
            return Ok(());
        }
        if admins == 0 {
            return Err(invalid(
                "there is no admin yet: set KVORUM_ADMIN_PASSWORD or auth.admin_password_file",
            ));
        }
        let rules: Vec<_> = [&b"reset"[..]].into_iter().chain(rules.iter().map(Vec::as_slice)).collect();
        let edit = Edit { name: &name, rules: &rules, is_declared: true };
        self.apply_rules(&caller, edit, known.as_deref(), admins).await.map(drop)
    }

    /// Removes the users that exist, all or none. Returns their number.
    pub(crate) async fn remove_users(&self, caller: &Requester, names: &[&[u8]]) -> Result<usize, Error> {
        check_count(names.len(), "users")?;
        let users = self.look_at_accounts(|accounts, now| {
            accounts.rights(&caller.principal, now).as_role(Role::Admin)?;
            let names = names.iter().filter_map(|name| UserName::new(str::from_utf8(name).ok()?).ok());
            let users: BTreeMap<_, _> =
                names.filter_map(|name| accounts.find_user(&name)).map(|user| (user.id, user)).collect();
            let admins = users.values().filter(|user| user.permissions == Permissions::ALL).count() as u64;
            if admins > 0 && admins == accounts.admins() {
                return Err(Error::Conflict(LAST_ADMIN.into()));
            }
            let step =
                |user: &Arc<User>| (AccountChange::RemoveUser(user.id), "user-remove", user.name.to_string());
            Ok(users.into_values().map(step).collect::<Vec<Step>>())
        });
        let steps = users.await?;
        let count = steps.len();
        if count > 0 {
            self.take_steps(caller, steps).await?;
        }
        Ok(count)
    }

    /// All users, in the order of their names.
    pub(crate) async fn acl_users(&self, caller: &Requester) -> Result<Vec<Arc<User>>, Error> {
        let users = self.look_at_accounts(|accounts, now| {
            check_admin(accounts.rights(&caller.principal, now), caller.command)?;
            Ok(accounts.users_after(None).cloned().collect())
        });
        users.await
    }

    /// The reason for which the user `name` could not run a command.
    pub(crate) async fn dry_run<'a>(
        &self,
        caller: &Requester,
        name: &str,
        call: &'a Call<'_>,
    ) -> Result<Option<Refusal<'a>>, Error> {
        let name = UserName::new(name).map_err(|_| Error::NoSuchAccount)?;
        let user = self.find_as_admin(caller, &name).await?.0.ok_or(Error::NoSuchAccount)?;
        Ok(refusal(Rights::Of(&user, None), call))
    }

    /// A user, and the number of admins without restrictions. Only a cluster without users has none.
    async fn find_as_admin(
        &self,
        caller: &Requester,
        name: &UserName,
    ) -> Result<(Option<Arc<User>>, u64), Error> {
        let found = self.look_at_accounts(|accounts, now| {
            check_admin(accounts.rights(&caller.principal, now), caller.command)?;
            Ok((accounts.find_user(name).cloned(), accounts.admins()))
        });
        found.await
    }

    async fn apply_rules(
        &self,
        caller: &Requester,
        edit: Edit<'_>,
        known: Option<&User>,
        admins: u64,
    ) -> Result<Option<Principal>, Error> {
        let Edit { name, rules, .. } = edit;
        // Without users, every client is the default user of Redis.
        let is_implicit = admins == 0 && name.as_str() == "default";
        let before = known.map(|user| user.permissions.clone()).or(is_implicit.then_some(Permissions::ALL));
        let permissions = permissions_after(edit, before.as_ref())?;
        let mut passwords = read_passwords(rules)?;
        if is_implicit && permissions == Permissions::ALL && passwords.is_open() {
            return Ok(None);
        }
        if passwords.is_nopass && name.as_str() == "default" && self.access.open_default_user().is_some() {
            passwords = PasswordRules::default();
        }
        let stored = known.and_then(|user| user.password.as_ref()).map(PasswordHash::unmarked);
        let password = self.next_password(edit, &passwords, stored.as_ref()).await?;
        let removes_password = password == Some(PasswordHash::removal());
        if admins == 0 && (permissions != Permissions::ALL || password.is_none()) {
            return Err(invalid(
                "the first user must be an admin with a password (on >PASSWORD ~* &* +@all): once it exists, every \
                 client must log in",
            ));
        }
        let is_last_admin = admins == 1 && known.is_some_and(|user| user.permissions == Permissions::ALL);
        if is_last_admin && (permissions != Permissions::ALL || removes_password) {
            return Err(Error::Conflict(LAST_ADMIN.into()));
        }
        // Every shard has a copy of the accounts.
        if permissions.patterns().is_some() {
            self.shards.check_floor(self.config.deadline()).await?;
        }
        let has_new_password = password.is_some();
        let steps = steps(caller, edit, known, permissions, password);
        if steps.is_empty() {
            return Ok(None);
        }
        let id = UserId(self.take_steps(caller, steps).await?);
        Ok(match caller.principal {
            Principal::Anonymous => Some(Principal::Password { user: id, epoch: 0 }),
            Principal::Password { user, epoch } if user == id && has_new_password && !removes_password => {
                Some(Principal::Password { user, epoch: epoch + 1 })
            }
            _ => None,
        })
    }

    /// The hash to store in place of `stored`. `None` if the password stays, so that its logins stay too.
    async fn next_password(
        &self,
        edit: Edit<'_>,
        rules: &PasswordRules<'_>,
        stored: Option<&PasswordHash>,
    ) -> Result<Option<PasswordHash>, Error> {
        if rules.is_nopass {
            return Err(rejected(b"nopass", "Every user needs a password or a token"));
        }
        if let Some(removed) = rules.removed
            && !removed.matches(stored, &self.logins).await?
        {
            return Err(rejected(b"<", NO_SUCH_PASSWORD));
        }
        match rules.added {
            Some(added) if added.matches(stored, &self.logins).await? => Ok(None),
            Some(added) => {
                if !edit.is_declared && self.access.configured.get().is_none() {
                    new_password(added.text.into())?;
                }
                added.hash(&self.logins).await.map(Some)
            }
            None => Ok(stored
                .filter(|_| rules.is_reset || rules.removed.is_some())
                .map(|_| PasswordHash::removal())),
        }
    }

    /// Makes the changes in one entry of the log, and notes them as [`AuditTrail::audited`] does.
    async fn take_steps(&self, caller: &Requester, steps: Vec<Step>) -> Result<u64, Error> {
        let (changes, entries): (Vec<_>, Vec<_>) =
            steps.into_iter().map(|(change, action, about)| (change, (action, about))).unzip();
        entries.iter().for_each(|(action, about)| self.audit.note(caller, action, about));
        let id = self.change_accounts(caller, changes).await.inspect_err(|error| {
            for (action, about) in &entries {
                self.audit.note(
                    caller,
                    &format!("{action}-failed"),
                    &format!("{about} ({})", error.code().name()),
                );
            }
        })?;
        // The change is made. After the barrier, the next command on this node meets it too.
        _ = self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await;
        Ok(id)
    }
}

/// The permissions of a user after an edit.
fn permissions_after(edit: Edit<'_>, before: Option<&Permissions>) -> Result<Permissions, Error> {
    let stored = before.map(AclUser::stored).unwrap_or_default();
    let edited = read_rules(stored.clone(), edit.rules);
    if edit.is_declared {
        let forms = edited?.forms().map_err(Error::InvalidArgument)?;
        let permissions = forms.declared(before);
        forms.warn_if_narrowed(edit.name.as_str(), &permissions);
        return Ok(permissions);
    }
    // Grants allow less than the same rules would as patterns. They stay until a rule asks for what they lack.
    let narrowed = before.filter(|before| is_narrowed(before));
    if let (Some(before), Ok(edited)) = (before, &edited)
        && (narrowed.is_none() || !edit.rules.iter().any(|rule| asks_for_patterns(rule)))
    {
        if *edited == stored {
            return Ok(before.clone());
        }
        if let (Some(_), Ok(granted)) = (narrowed, edited.granted()) {
            return Ok(granted);
        }
    }
    let edited = narrowed.map_or(edited, |before| read_rules(AclUser::from(before), edit.rules))?;
    Ok(edited.forms().map_err(Error::InvalidArgument)?.exact)
}

/// Applies the rules that are not about passwords.
fn read_rules(mut user: AclUser, rules: &[&[u8]]) -> Result<AclUser, Error> {
    let mut passwords = PasswordRules::default();
    for &rule in rules {
        if !passwords.apply(rule).map_err(|reason| rejected(rule, reason))? {
            user.apply(rule).map_err(|reason| rejected(rule, reason))?;
        }
    }
    Ok(user)
}

fn read_passwords<'a>(rules: &[&'a [u8]]) -> Result<PasswordRules<'a>, Error> {
    let mut passwords = PasswordRules::default();
    for &rule in rules {
        passwords.apply(rule).map_err(|reason| rejected(rule, reason))?;
    }
    Ok(passwords)
}

/// Whether grants limit the channels and the commands for admins of a user.
fn is_narrowed(permissions: &Permissions) -> bool {
    permissions.patterns().is_none() && AclUser::stored(permissions).all_keys() != AllKeys::Write
}

/// Whether a rule sets channels, or names a command for admins.
fn asks_for_patterns(rule: &[u8]) -> bool {
    let rule = String::from_utf8_lossy(rule).to_ascii_lowercase();
    rule.starts_with('&')
        || ["reset", "resetchannels", "allchannels"].contains(&rule.as_str())
        || all().iter().any(|spec| spec.flags.has(Flags::ADMIN) && names_singly(&rule, spec))
}

/// The changes that give a user these permissions, and perhaps a new password.
fn steps(
    caller: &Requester,
    Edit { name, is_declared, .. }: Edit<'_>,
    known: Option<&User>,
    permissions: Permissions,
    password: Option<PasswordHash>,
) -> Vec<Step> {
    let suffix = if permissions.has_acl_rules() { " with ACL rules" } else { "" };
    let about = format!("{name}, {}{suffix}", permissions.role());
    let Some(known) = known else {
        return vec![(
            AccountChange::AddUser { name: name.clone(), password, permissions },
            "user-add",
            about,
        )];
    };
    let (user, mut steps) = (known.id, Vec::new());
    if permissions != known.permissions {
        steps.push((AccountChange::Permit { user, permissions }, "user-change", about));
    }
    if let Some(password) = password {
        // A second write of the same password would end the logins that have followed the first.
        let epoch = is_declared.then_some(known.epoch);
        let change = AccountChange::SetPassword { user, password, epoch, keep: caller.credential() };
        steps.push((change, "user-password", name.to_string()));
    }
    steps
}

fn check_count(count: usize, what: &str) -> Result<(), Error> {
    if count > MAX_WORDS {
        Err(invalid(&format!("the command takes at most {MAX_WORDS} {what}")))
    } else {
        Ok(())
    }
}

fn invalid(reason: &str) -> Error {
    Error::InvalidArgument(reason.to_owned())
}

/// The error for a rule. It never repeats a password.
fn rejected(rule: &[u8], reason: &str) -> Error {
    let shown = match rule {
        [sign @ (b'>' | b'<' | b'#' | b'!'), ..] => format!("{}...", char::from(*sign)),
        _ => String::from_utf8_lossy(rule.get(..SHOWN_BYTES).unwrap_or(rule)).into_owned(),
    };
    invalid(&format!("Error in ACL SETUSER modifier '{shown}': {reason}"))
}
