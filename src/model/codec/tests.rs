//! The codec keeps values, refuses damaged input and never panics.

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{
    Access, AccountChange, Check, Command, Condition, Credential, CredentialId, CredentialKind, Eviction,
    Expiry, Grant, Key, Level, LogEntry, Mode, NewCredential, PasswordHash, Permissions, Principal, Role,
    SecretHash, Settings, SettingsChange, Slot, Timestamp, Touch, Transaction, Ttl, User, UserId, UserName,
    Version,
};

fn key() -> impl Strategy<Value = Key> {
    prop::collection::vec(any::<u8>(), 1..40).prop_map(|bytes| Key::new(bytes).expect("1 to 39 bytes"))
}

fn condition() -> impl Strategy<Value = Condition> {
    prop_oneof![
        Just(Condition::Always),
        Just(Condition::Absent),
        Just(Condition::Present),
        any::<u64>().prop_map(|v| Condition::Version(Version(v))),
    ]
}

fn expiry() -> impl Strategy<Value = Expiry> {
    prop_oneof![
        Just(Expiry::Never),
        Just(Expiry::Keep),
        (1..=MAX_DEADLINE_MS).prop_map(|ms| Expiry::After(Ttl::from_millis(ms).expect("in range"))),
        any::<u64>().prop_map(|ms| Expiry::At(Timestamp(ms))),
    ]
}

fn eviction() -> impl Strategy<Value = Eviction> {
    prop::sample::select(Eviction::ALL.to_vec())
}

fn change() -> impl Strategy<Value = SettingsChange> {
    let numbers = [(); 4].map(|()| any::<Option<u64>>());
    (numbers, prop::option::of(eviction())).prop_map(
        |([max_bytes, max_keys, max_value_bytes, voters], eviction)| SettingsChange {
            max_bytes,
            max_keys,
            eviction,
            max_value_bytes,
            voters,
        },
    )
}

fn command() -> impl Strategy<Value = Command> {
    let value = prop::collection::vec(any::<u8>(), 0..300).prop_map(Bytes::from);
    prop_oneof![
        (key(), value, expiry(), condition()).prop_map(|(key, value, expiry, condition)| Command::Set {
            key,
            value,
            expiry,
            condition
        }),
        (key(), condition()).prop_map(|(key, condition)| Command::Delete { key, condition }),
        (key(), expiry(), condition()).prop_map(|(key, expiry, condition)| Command::Expire {
            key,
            expiry,
            condition
        }),
        (key(), any::<i64>()).prop_map(|(key, by)| Command::Add { key, by }),
        Just(Command::Clear),
        change().prop_map(Command::Configure),
        (any::<u128>(), change()).prop_map(|(hash_seed, change)| Command::Initialize {
            hash_seed,
            settings: change.applied_to(Settings::default()),
        }),
        any::<u16>().prop_map(|level| Command::Raise(Level(level))),
        account_change().prop_map(Command::Account),
    ]
}

fn permissions() -> impl Strategy<Value = Permissions> {
    let access = prop::sample::select(vec![Access::Read, Access::Write]);
    let prefix = prop::collection::vec(any::<u8>(), 0..20).prop_map(Bytes::from);
    let grant = (prefix, access).prop_map(|(prefix, access)| Grant { prefix, access });
    let limited =
        (prop::sample::select(vec![Role::Reader, Role::Editor]), prop::collection::vec(grant, 0..4))
            .prop_map(|(role, grants)| Permissions::new(role, grants).expect("few and short"));
    prop_oneof![Just(Permissions::ALL), limited]
}

fn name() -> impl Strategy<Value = UserName> {
    "[a-z0-9][a-z0-9._+@-]{0,20}".prop_map(|text| UserName::new(&text).expect("a name"))
}

fn password() -> impl Strategy<Value = PasswordHash> {
    "[ -~]{0,90}".prop_map(|text| PasswordHash::new(text).expect("short"))
}

fn secret() -> impl Strategy<Value = SecretHash> {
    any::<[u8; 32]>().prop_map(SecretHash)
}

fn kind() -> impl Strategy<Value = CredentialKind> {
    prop::sample::select(CredentialKind::ALL.to_vec())
}

fn lifetime() -> impl Strategy<Value = Option<Ttl>> {
    prop::option::of((1..=MAX_DEADLINE_MS).prop_map(|ms| Ttl::from_millis(ms).expect("in range")))
}

fn account_change() -> impl Strategy<Value = AccountChange> {
    let user = || any::<u64>().prop_map(UserId);
    let credential = || any::<u64>().prop_map(CredentialId);
    let keep = || prop::option::of(credential());
    let new = (user(), kind(), secret(), "\\PC{0,20}", permissions(), lifetime(), lifetime());
    prop_oneof![
        (name(), prop::option::of(password()), permissions())
            .prop_map(|(name, password, permissions)| AccountChange::AddUser { name, password, permissions }),
        (user(), permissions()).prop_map(|(user, permissions)| AccountChange::Permit { user, permissions }),
        (user(), password(), any::<Option<u64>>(), keep()).prop_map(|(user, password, epoch, keep)| {
            AccountChange::SetPassword { user, password, epoch, keep }
        }),
        user().prop_map(AccountChange::RemoveUser),
        new.prop_map(|(user, kind, secret, label, permissions, lifetime, idle)| {
            let label = label.into();
            AccountChange::Issue(Box::new(NewCredential {
                user,
                kind,
                secret,
                label,
                permissions,
                lifetime,
                idle,
            }))
        }),
        (credential(), secret(), secret()).prop_map(|(credential, from, to)| AccountChange::Renew {
            credential,
            from,
            to
        }),
        credential().prop_map(AccountChange::Revoke),
        (user(), keep()).prop_map(|(user, keep)| AccountChange::RevokeSessions { user, keep }),
    ]
}

fn principal() -> impl Strategy<Value = Principal> {
    prop_oneof![
        Just(Principal::Anonymous),
        Just(Principal::Node),
        (1..=u64::MAX).prop_map(|id| Principal::Credential(CredentialId(id))),
        any::<(u64, u64)>().prop_map(|(user, epoch)| Principal::Password { user: UserId(user), epoch }),
    ]
}

fn record() -> impl Strategy<Value = AccountRecord> {
    let user = (any::<(u64, u64, u64)>(), name(), prop::option::of(password()), permissions()).prop_map(
        |((id, epoch, created_at), name, password, permissions)| {
            let (id, created_at) = (UserId(id), Timestamp(created_at));
            AccountRecord::User(User { id, name, permissions, password, epoch, created_at }.into())
        },
    );
    let numbers = any::<(u64, u64, u64, u64, Option<u64>)>();
    let secrets = (secret(), prop::option::of(secret()), prop::option::of(secret()));
    let held = (numbers, secrets, kind(), "\\PC{0,20}", permissions(), lifetime()).prop_map(
        |((id, user, created, used, end), (secret, next, previous), kind, label, permissions, idle)| {
            let held = Credential {
                id: CredentialId(id),
                user: UserId(user),
                kind,
                secret,
                next,
                previous,
                label: label.into(),
                permissions,
                created_at: Timestamp(created),
                used_at: Timestamp(used),
                expires_at: end.map(Timestamp),
                idle,
            };
            AccountRecord::Credential(held.into())
        },
    );
    prop_oneof![user, held]
}

fn transaction() -> impl Strategy<Value = Transaction> {
    let mode = prop::sample::select(vec![Mode::Each, Mode::Multi, Mode::All]);
    let check = (key(), condition(), prop::option::of(any::<Vec<u8>>()))
        .prop_map(|(key, condition, value)| Check { key, condition, value: value.map(Bytes::from) });
    let (checks, commands) = (prop::collection::vec(check, 0..3), prop::collection::vec(command(), 0..5));
    (mode, principal(), checks, commands).prop_map(|(mode, principal, checks, commands)| Transaction {
        mode,
        principal,
        checks,
        commands,
    })
}

fn entry() -> impl Strategy<Value = LogEntry> {
    let touch = (any::<u32>(), any::<u64>())
        .prop_map(|(slot, version)| Touch { slot: Slot(slot), version: Version(version) });
    (
        // At a lower level, encoding leaves parts out.
        Level::ACCOUNTS.0..,
        any::<u64>(),
        prop::collection::vec(touch, 0..5),
        prop::collection::vec(transaction(), 0..4),
    )
        .prop_map(|(level, at, touches, transactions)| LogEntry {
            level: Level(level),
            at: Timestamp(at),
            touches,
            transactions,
        })
}

proptest! {
    #[test]
    fn what_is_encoded_is_decoded(entry in entry()) {
        let bytes = encode(&entry);
        prop_assert_eq!(decode(&bytes).expect("own encoding"), entry);
    }

    #[test]
    fn accounts_come_back_as_they_were(record in record(), at in any::<prop::sample::Index>(), bit in 0..8_u32) {
        let mut bytes = encode_account(&record);
        prop_assert_eq!(decode_account(&Bytes::from(bytes.clone())).expect("own encoding"), record);
        let at = at.index(bytes.len());
        prop_assert!(decode_account(&Bytes::copy_from_slice(&bytes[..at])).is_err());
        bytes[at] ^= 1_u8 << bit;
        let _ = decode_account(&Bytes::from(bytes));
    }

    #[test]
    fn damage_is_an_error_or_another_entry_but_no_panic(entry in entry(), at in any::<prop::sample::Index>(), bit in 0..8_u32) {
        let mut bytes = encode(&entry).to_vec();
        let at = at.index(bytes.len());
        bytes[at] ^= 1_u8 << bit;
        let _ = decode(&Bytes::from(bytes));
    }

    #[test]
    fn every_truncation_is_refused(entry in entry()) {
        let bytes = encode(&entry);
        for end in 0..bytes.len() {
            prop_assert!(decode(&bytes.slice(..end)).is_err());
        }
    }
}

/// Goal: entries of level 2 have no principal, so that a node of level 2 does not stop on them.
#[test]
fn a_lower_level_knows_no_principals() {
    let by = |level, principal| LogEntry {
        level,
        at: Timestamp(1),
        touches: Vec::new(),
        transactions: vec![Transaction { principal, ..Transaction::single(Command::Clear) }],
    };
    assert_eq!(encode(&by(Level::VOTERS, Principal::Node)), encode(&by(Level::VOTERS, Principal::Anonymous)));
    assert_ne!(
        encode(&by(Level::ACCOUNTS, Principal::Node)),
        encode(&by(Level::ACCOUNTS, Principal::Anonymous))
    );
}

#[test]
fn a_newer_format_is_named_unknown() {
    let bytes = Bytes::from_static(&[2, 0x94]);
    assert_eq!(decode(&bytes), Err(DecodeError::Unknown { what: "format", code: 2 }));
}

#[test]
fn a_huge_count_is_refused_before_anything_is_allocated() {
    let bytes = Bytes::from_static(&[1, 0x94, 1, 1, 0x90, 0xdd, 0xff, 0xff, 0xff, 0xff]);
    assert!(matches!(decode(&bytes), Err(DecodeError::Malformed { .. })));
}

#[test]
fn an_entry_of_a_lower_level_has_no_part_that_came_later() {
    let change = SettingsChange { max_keys: Some(5), voters: Some(3), ..SettingsChange::default() };
    let entry = |level| LogEntry {
        level,
        at: Timestamp(1),
        touches: Vec::new(),
        transactions: vec![Transaction::single(Command::Configure(change))],
    };
    let read = |level| decode(&encode(&entry(level))).expect("own encoding");
    assert_eq!(read(Level::VOTERS), entry(Level::VOTERS));
    let without = SettingsChange { voters: None, ..change };
    assert_eq!(read(Level::FIRST).transactions[0].commands, [Command::Configure(without)]);
}

/// Goal: the patterns of a user keep their encoding.
#[test]
fn patterns_have_a_fixed_encoding() {
    let bytes = b"\x97\x01\x01\xc4\x01u\xc0\x92\x01\x93\x00\xc4\x04+get\
                  \x93\x00\x93\x92\x02\xc4\x02a*\x92\x01\xc4\x02?b\x92\x00\xc4\x01c\x91\xc4\x01n\x00\x00";
    let record = decode_account(&Bytes::from_static(bytes)).expect("a user");
    assert_eq!(encode_account(&record), bytes);
    let AccountRecord::User(user) = record else { panic!("no user") };
    let allows = |access| ["aa", "bb", "c"].map(|key| user.permissions.allow(access, key.as_bytes()));
    assert_eq!([Access::Read, Access::Write].map(allows), [[false, true, true], [false, true, false]]);
    assert!(user.permissions.allow_channel(Access::Write, b"n") && user.permissions.has_acl_rules());
}

/// Goal: the value of a check keeps its encoding.
#[test]
fn a_check_of_a_value_has_a_fixed_encoding() {
    let checks = vec![Check::of_value(Key::new("k").expect("a key"), "v".into())];
    let transaction =
        Transaction { mode: Mode::All, principal: Principal::Anonymous, checks, commands: Vec::new() };
    let entry = LogEntry {
        level: Level::ACCESS,
        at: Timestamp(1),
        touches: Vec::new(),
        transactions: vec![transaction],
    };
    assert!(encode(&entry).ends_with(b"\x91\x94\xc4\x01k\x06\x00\xc4\x01v\x90"), "{:x}", encode(&entry));
    assert_eq!(decode(&encode(&entry)), Ok(entry));
}
