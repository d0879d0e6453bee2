//! Accounts to bytes and back: in the log as changes, in snapshots as records.

use std::sync::Arc;

use bytes::Bytes;

use super::codes::{
    OP_ADD_USER, OP_ISSUE, OP_PERMIT, OP_REMOVE_USER, OP_RENEW, OP_REVOKE, OP_REVOKE_SESSIONS,
    OP_SET_PASSWORD, PRINCIPAL_NODE, RECORD_CREDENTIAL, RECORD_USER,
};
use super::decode::{DecodeError, Reader, unknown};
use super::encode::Writer;
use crate::model::limits::MAX_LABEL_BYTES;
use crate::model::{
    Access, AccountChange, AllKeys, Channels, Credential, CredentialId, CredentialKind, Grant, KeyPattern,
    Level, Modes, NewCredential, PasswordHash, Pattern, Patterns, Permissions, Principal, Reach,
    Restrictions, Role, SecretHash, Timestamp, Ttl, User, UserId, UserName,
};

/// A user, a session or a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AccountRecord {
    /// A user.
    User(Arc<User>),
    /// A session or a token.
    Credential(Arc<Credential>),
}

impl AccountRecord {
    /// Users, sessions and tokens take their ids from one counter.
    pub(crate) fn id(&self) -> u64 {
        match self {
            AccountRecord::User(user) => user.id.0,
            AccountRecord::Credential(held) => held.id.0,
        }
    }
}

/// Encodes an account record.
pub(crate) fn encode_account(record: &AccountRecord) -> Vec<u8> {
    let mut out = Writer(Vec::with_capacity(256), Level::ACCOUNTS);
    match record {
        AccountRecord::User(user) => out.user(user),
        AccountRecord::Credential(credential) => out.credential(credential),
    }
    out.0
}

/// Decodes an account record.
pub(crate) fn decode_account(bytes: &Bytes) -> Result<AccountRecord, DecodeError> {
    let mut input = Reader { bytes, offset: 0, level: Level::ACCOUNTS };
    let parts = input.array("an account")?;
    let record = match (input.code("a kind of account")?, parts) {
        (RECORD_USER, 7) => AccountRecord::User(Arc::new(input.user()?)),
        (RECORD_CREDENTIAL, 13) => AccountRecord::Credential(Arc::new(input.credential()?)),
        (RECORD_USER | RECORD_CREDENTIAL, _) => return Err(input.malformed("the parts of an account")),
        (code, _) => return Err(unknown("account", code)),
    };
    if input.offset != bytes.len() { Err(input.malformed("the end")) } else { Ok(record) }
}

impl Writer {
    pub(super) fn principal(&mut self, principal: Principal) {
        if self.1 < Level::ACCOUNTS {
            return self.nil();
        }
        match principal {
            Principal::Anonymous => self.nil(),
            Principal::Node => self.uint(PRINCIPAL_NODE),
            Principal::Credential(credential) => self.uint(credential.0),
            Principal::Password { user, epoch } => {
                self.array(2);
                self.uint(user.0);
                self.uint(epoch);
            }
        }
    }

    pub(super) fn account_change(&mut self, change: &AccountChange) {
        match change {
            AccountChange::AddUser { name, password, permissions } => {
                self.operation(OP_ADD_USER, 4);
                self.binary(name.as_str().as_bytes());
                self.password(password.as_ref());
                self.permissions(permissions);
            }
            AccountChange::Permit { user, permissions } => {
                self.operation(OP_PERMIT, 3);
                self.uint(user.0);
                self.permissions(permissions);
            }
            AccountChange::SetPassword { user, password, epoch, keep } => {
                self.operation(OP_SET_PASSWORD, 5);
                self.uint(user.0);
                self.password(Some(password));
                self.optional(*epoch);
                self.optional(keep.map(|keep| keep.0));
            }
            AccountChange::RemoveUser(user) => {
                self.operation(OP_REMOVE_USER, 2);
                self.uint(user.0);
            }
            AccountChange::Issue(new) => self.new_credential(new),
            AccountChange::Renew { credential, from, to } => {
                self.operation(OP_RENEW, 4);
                self.uint(credential.0);
                self.binary(&from.0);
                self.binary(&to.0);
            }
            AccountChange::Revoke(credential) => {
                self.operation(OP_REVOKE, 2);
                self.uint(credential.0);
            }
            AccountChange::RevokeSessions { user, keep } => {
                self.operation(OP_REVOKE_SESSIONS, 3);
                self.uint(user.0);
                self.optional(keep.map(|keep| keep.0));
            }
        }
    }

    fn new_credential(&mut self, new: &NewCredential) {
        self.operation(OP_ISSUE, 8);
        self.uint(new.user.0);
        self.uint(kind_code(new.kind));
        self.binary(&new.secret.0);
        self.binary(new.label.as_bytes());
        self.permissions(&new.permissions);
        self.optional(new.lifetime.map(Ttl::millis));
        self.optional(new.idle.map(Ttl::millis));
    }

    fn user(&mut self, user: &User) {
        self.operation(RECORD_USER, 7);
        self.uint(user.id.0);
        self.binary(user.name.as_str().as_bytes());
        self.password(user.password.as_ref());
        self.permissions(&user.permissions);
        self.uint(user.epoch);
        self.uint(user.created_at.0);
    }

    fn credential(&mut self, credential: &Credential) {
        self.operation(RECORD_CREDENTIAL, 13);
        self.uint(credential.id.0);
        self.uint(credential.user.0);
        self.uint(kind_code(credential.kind));
        self.binary(&credential.secret.0);
        for other in [&credential.next, &credential.previous] {
            match other {
                Some(hash) => self.binary(&hash.0),
                None => self.nil(),
            }
        }
        self.binary(credential.label.as_bytes());
        self.permissions(&credential.permissions);
        self.uint(credential.created_at.0);
        self.uint(credential.used_at.0);
        self.optional(credential.expires_at.map(|at| at.0));
        self.optional(credential.idle.map(Ttl::millis));
    }

    fn password(&mut self, password: Option<&PasswordHash>) {
        match password {
            Some(password) => self.binary(password.as_str().as_bytes()),
            None => self.nil(),
        }
    }

    /// The role, two parts for each grant, and from level 5 on perhaps one part with restrictions.
    fn permissions(&mut self, permissions: &Permissions) {
        let grants = if permissions.patterns().is_some() { &[] } else { permissions.grants() };
        self.array(1 + 2 * grants.len() + usize::from(permissions.restrictions().is_some()));
        self.uint(match permissions.role() {
            Role::Reader => 0,
            Role::Editor => 1,
            Role::Admin => 2,
        });
        for grant in grants {
            self.uint(u64::from(grant.access == Access::Write));
            self.binary(&grant.prefix);
        }
        if let Some(restrictions) = permissions.restrictions() {
            self.restrictions(restrictions);
        }
    }

    /// ```text
    /// grants    [is_off, all_keys, channels, commands, exact unless 0]
    /// patterns  [is_off, commands, [equals_role, [[modes, pattern], ...], [channel pattern, ...]]]
    /// ```
    ///
    /// `modes` is 0 to read, 1 to read and write, and 2 to write.
    fn restrictions(&mut self, Restrictions { is_off, commands, reach }: &Restrictions) {
        match reach {
            &Reach::Grants { all_keys, channels, exact } => {
                self.array(4 + usize::from(exact != 0));
                self.uint(u64::from(*is_off));
                self.uint(all_keys as u64);
                self.uint(channels as u64);
                self.binary(commands.as_bytes());
                if exact != 0 {
                    self.uint(exact);
                }
            }
            Reach::Patterns { patterns, equals_role } => {
                self.array(3);
                self.uint(u64::from(*is_off));
                self.binary(commands.as_bytes());
                self.array(3);
                self.uint(u64::from(*equals_role));
                self.array(patterns.keys().len());
                for key in patterns.keys() {
                    self.array(2);
                    self.uint(u64::from(key.modes.write) + u64::from(!key.modes.read));
                    self.binary(key.pattern.text());
                }
                self.array(patterns.channels().len());
                patterns.channels().iter().for_each(|pattern| self.binary(pattern.text()));
            }
        }
    }
}

/// The position in [`CredentialKind::ALL`].
fn kind_code(kind: CredentialKind) -> u64 {
    match kind {
        CredentialKind::Session => 0,
        CredentialKind::Remembered => 1,
        CredentialKind::Token => 2,
    }
}

impl Reader<'_> {
    pub(super) fn principal(&mut self) -> Result<Principal, DecodeError> {
        if self.nil() {
            return Ok(Principal::Anonymous);
        }
        if self.level < Level::ACCOUNTS {
            return Err(self.malformed("nobody in particular"));
        }
        // An array of two begins with 0x92, which no number does.
        if self.bytes.get(self.offset) == Some(&0x92) {
            self.array_of(2, "a user and an epoch")?;
            return Ok(Principal::Password { user: self.user_id()?, epoch: self.uint("an epoch")? });
        }
        Ok(match self.uint("a principal")? {
            PRINCIPAL_NODE => Principal::Node,
            credential => Principal::Credential(CredentialId(credential)),
        })
    }

    /// How many parts the change with this code has.
    pub(super) fn account_parts(&self, code: u8) -> Result<usize, DecodeError> {
        Ok(match code {
            _ if self.level < Level::ACCOUNTS => return Err(unknown("operation", code)),
            OP_REMOVE_USER | OP_REVOKE => 2,
            OP_PERMIT | OP_REVOKE_SESSIONS => 3,
            OP_ADD_USER | OP_RENEW => 4,
            OP_SET_PASSWORD => 5,
            OP_ISSUE => 8,
            code => return Err(unknown("operation", code)),
        })
    }

    pub(super) fn account_change(&mut self, code: u8) -> Result<AccountChange, DecodeError> {
        Ok(match code {
            OP_ADD_USER => AccountChange::AddUser {
                name: self.user_name()?,
                password: self.password()?,
                permissions: self.permissions()?,
            },
            OP_PERMIT => AccountChange::Permit { user: self.user_id()?, permissions: self.permissions()? },
            OP_SET_PASSWORD => AccountChange::SetPassword {
                user: self.user_id()?,
                password: self.password()?.ok_or_else(|| self.malformed("a password"))?,
                epoch: self.optional("an epoch")?,
                keep: self.kept_session()?,
            },
            OP_REMOVE_USER => AccountChange::RemoveUser(self.user_id()?),
            OP_ISSUE => AccountChange::Issue(Box::new(NewCredential {
                user: self.user_id()?,
                kind: self.kind()?,
                secret: self.secret()?,
                label: self.label()?,
                permissions: self.permissions()?,
                lifetime: self.lifetime()?,
                idle: self.lifetime()?,
            })),
            OP_RENEW => AccountChange::Renew {
                credential: self.credential_id()?,
                from: self.secret()?,
                to: self.secret()?,
            },
            OP_REVOKE => AccountChange::Revoke(self.credential_id()?),
            OP_REVOKE_SESSIONS => {
                AccountChange::RevokeSessions { user: self.user_id()?, keep: self.kept_session()? }
            }
            code => return Err(unknown("operation", code)),
        })
    }

    fn user(&mut self) -> Result<User, DecodeError> {
        Ok(User {
            id: self.user_id()?,
            name: self.user_name()?,
            password: self.password()?,
            permissions: self.permissions()?,
            epoch: self.uint("an epoch")?,
            created_at: Timestamp(self.uint("a time")?),
        })
    }

    fn credential(&mut self) -> Result<Credential, DecodeError> {
        Ok(Credential {
            id: self.credential_id()?,
            user: self.user_id()?,
            kind: self.kind()?,
            secret: self.secret()?,
            next: self.other_secret()?,
            previous: self.other_secret()?,
            label: self.label()?,
            permissions: self.permissions()?,
            created_at: Timestamp(self.uint("a time")?),
            used_at: Timestamp(self.uint("a time")?),
            expires_at: self.optional("a time")?.map(Timestamp),
            idle: self.lifetime()?,
        })
    }

    fn user_id(&mut self) -> Result<UserId, DecodeError> {
        self.uint("a user").map(UserId)
    }

    fn credential_id(&mut self) -> Result<CredentialId, DecodeError> {
        self.uint("a credential").map(CredentialId)
    }

    fn kept_session(&mut self) -> Result<Option<CredentialId>, DecodeError> {
        Ok(self.optional("a session")?.map(CredentialId))
    }

    pub(super) fn text(&mut self, what: &'static str) -> Result<String, DecodeError> {
        let bytes = self.binary(what)?;
        String::from_utf8(bytes.to_vec()).map_err(|_| self.malformed(what))
    }

    fn user_name(&mut self) -> Result<UserName, DecodeError> {
        let text = self.text("the name of a user")?;
        let name = UserName::new(&text).ok().filter(|name| name.as_str() == text);
        name.ok_or_else(|| self.malformed("the name of a user"))
    }

    fn label(&mut self) -> Result<Box<str>, DecodeError> {
        let label = self.text("a label")?;
        if label.len() > MAX_LABEL_BYTES { Err(self.malformed("a label")) } else { Ok(label.into()) }
    }

    fn password(&mut self) -> Result<Option<PasswordHash>, DecodeError> {
        if self.nil() {
            return Ok(None);
        }
        let hash = PasswordHash::new(self.text("the hash of a password")?);
        hash.map(Some).ok_or_else(|| self.malformed("the hash of a password"))
    }

    fn secret(&mut self) -> Result<SecretHash, DecodeError> {
        let bytes = self.binary("the hash of a secret")?;
        let hash = bytes.as_ref().try_into().map_err(|_| self.malformed("the hash of a secret"))?;
        Ok(SecretHash(hash))
    }

    fn other_secret(&mut self) -> Result<Option<SecretHash>, DecodeError> {
        if self.nil() { Ok(None) } else { self.secret().map(Some) }
    }

    fn lifetime(&mut self) -> Result<Option<Ttl>, DecodeError> {
        let millis = self.optional("a lifetime")?;
        millis.map(Ttl::from_millis).transpose().map_err(|_| self.malformed("a lifetime"))
    }

    fn kind(&mut self) -> Result<CredentialKind, DecodeError> {
        let code = self.code("a kind of credential")?;
        CredentialKind::ALL.get(usize::from(code)).copied().ok_or_else(|| unknown("kind of credential", code))
    }

    fn permissions(&mut self) -> Result<Permissions, DecodeError> {
        let parts = self.array("permissions")?;
        let code = self.code("a role")?;
        let role = Role::ALL.get(usize::from(code)).copied().ok_or_else(|| unknown("role", code))?;
        let rest = parts.checked_sub(1).ok_or_else(|| self.malformed("permissions"))?;
        let grants = (0..rest / 2).map(|_| self.grant()).collect::<Result<_, _>>()?;
        let permissions = Permissions::new(role, grants).map_err(|_| self.malformed("permissions"))?;
        if rest % 2 == 0 {
            return Ok(permissions);
        }
        let restrictions = self.restrictions()?;
        if rest > 1 && matches!(restrictions.reach, Reach::Patterns { .. }) {
            return Err(self.malformed("grants or patterns"));
        }
        Ok(permissions.restricted(restrictions))
    }

    fn restrictions(&mut self) -> Result<Restrictions, DecodeError> {
        let parts @ 3..=5 = self.array("restrictions")? else { return Err(self.malformed("restrictions")) };
        let is_off = self.one_of([false, true], "state of a user")?;
        if parts == 3 {
            return Ok(Restrictions {
                is_off,
                commands: self.text("command rules")?,
                reach: self.patterns()?,
            });
        }
        let all_keys = self.one_of(AllKeys::ALL, "access to all keys")?;
        let channels = self.one_of(Channels::ALL, "access to channels")?;
        let commands = self.text("command rules")?;
        let exact = if parts == 5 { self.uint("exact keys")? } else { 0 };
        Ok(Restrictions { is_off, commands, reach: Reach::Grants { all_keys, channels, exact } })
    }

    fn patterns(&mut self) -> Result<Reach, DecodeError> {
        self.array_of(3, "patterns")?;
        let equals_role = self.one_of([false, true], "kind of rules")?;
        let keys = (0..self.array("key patterns")?).map(|_| self.key_pattern()).collect::<Result<_, _>>()?;
        let channels =
            (0..self.array("channel patterns")?).map(|_| self.pattern()).collect::<Result<_, _>>()?;
        let patterns = Patterns::new(keys, channels).map_err(|_| self.malformed("patterns"))?;
        Ok(Reach::Patterns { patterns, equals_role })
    }

    fn key_pattern(&mut self) -> Result<KeyPattern, DecodeError> {
        self.array_of(2, "a key pattern")?;
        let modes = self.one_of([Modes::READ, Modes::BOTH, Modes::WRITE], "modes of a pattern")?;
        Ok(KeyPattern { modes, pattern: self.pattern()? })
    }

    fn pattern(&mut self) -> Result<Pattern, DecodeError> {
        Ok(Pattern::new(&self.binary("a pattern")?))
    }

    /// The choice whose position is the next code.
    fn one_of<T, const N: usize>(&mut self, choices: [T; N], what: &'static str) -> Result<T, DecodeError> {
        let code = self.code(what)?;
        choices.into_iter().nth(usize::from(code)).ok_or_else(|| unknown(what, code))
    }

    fn grant(&mut self) -> Result<Grant, DecodeError> {
        let access = match self.code("an access")? {
            0 => Access::Read,
            1 => Access::Write,
            code => return Err(unknown("access", code)),
        };
        // A copy: the grant outlives the entry and must not keep it in memory.
        let prefix = Bytes::copy_from_slice(&self.binary("a prefix")?);
        Ok(Grant { prefix, access })
    }
}
