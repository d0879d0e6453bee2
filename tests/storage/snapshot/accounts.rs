//! Accounts in snapshots.

use kvorum::engine::store::{Effects, Store};
use kvorum::model::{
    AccountChange, Command, CredentialKind, Level, NewCredential, PasswordHash, Permissions, Principal,
    SecretHash, Timestamp, Transaction, UserId, UserName,
};
use kvorum::platform::disk::Faulty;
use kvorum::storage::snapshot::{Change, Deadlines, Progress, Rewrite, build, verify};
use parking_lot::RwLock;

use super::support::*;

fn change(store: &mut Store, change: AccountChange) {
    let transaction =
        Transaction { principal: Principal::Node, ..Transaction::single(Command::Account(change)) };
    store.transact(&transaction, &[], &mut Effects::new());
}

fn add_user(n: u64) -> AccountChange {
    AccountChange::AddUser {
        name: UserName::new(&format!("user-{n}")).unwrap(),
        password: PasswordHash::new("a hash"),
        permissions: Permissions::ALL,
    }
}

fn issue(user: u64, kind: CredentialKind) -> AccountChange {
    AccountChange::Issue(Box::new(NewCredential {
        user: UserId(user),
        kind,
        secret: SecretHash([7; 32]),
        label: "it".into(),
        permissions: Permissions::ALL,
        lifetime: None,
        idle: None,
    }))
}

/// More users than a block holds, a session and a token.
fn store() -> Store {
    let mut store = new_store();
    apply(&mut store, 1, Command::Raise(Level::ACCOUNTS));
    (0..1_500).for_each(|n| change(&mut store, add_user(n)));
    change(&mut store, issue(1, CredentialKind::Session));
    change(&mut store, issue(1, CredentialKind::Token));
    store
}

/// Goal: accounts come back as they were at the cut, whatever became of them while the snapshot was written; and the store
/// goes on as the one that it was taken from.
#[test]
fn accounts_come_back_as_they_were_at_the_cut() {
    let (disk, mut store) = (Faulty::new(), store());
    let folder = open(&disk);
    let globals = store.begin_cut(BUDGET).unwrap();
    assert_eq!((globals.accounts.users, globals.accounts.credentials), (1_500, 2));
    let since = [AccountChange::RemoveUser(UserId(7)), add_user(9_999), AccountChange::RemoveUser(UserId(1))];
    since.iter().for_each(|since| change(&mut store, since.clone()));
    let store = RwLock::new(store);
    let built = build(&store, globals, meta(9), &folder, &Progress::default()).unwrap();
    assert_eq!(verify(&disk, &built.path).unwrap().globals, globals);
    let mut loaded = folder.load_newest(CLUSTER).unwrap().unwrap().store;
    assert_eq!(loaded.globals(), globals);
    assert!(
        loaded.accounts().user(UserId(7)).is_some()
            && loaded.accounts().credentials_of(UserId(1)).count() == 2
    );
    since.iter().for_each(|since| change(&mut loaded, since.clone()));
    assert_eq!(loaded.state_hash(), store.read().state_hash());
}

/// Goal: a restored cluster has the users and the tokens of programs, and no session of a browser.
#[test]
fn another_cluster_has_users_and_tokens_but_no_sessions() {
    let (disk, mut store) = (Faulty::new(), store());
    let folder = open(&disk);
    let globals = store.begin_cut(BUDGET).unwrap();
    let built = build(&RwLock::new(store), globals, meta(9), &folder, &Progress::default()).unwrap();
    let change = Change { hash_seed: 5, at: Timestamp(0), deadlines: Deadlines::Kept };
    let rewrite = Rewrite::survey(&disk, &built.path, None, change, None, &mut |_, _| {}).unwrap();
    let other = Faulty::new();
    let new_folder = open(&other);
    let membership = (CLUSTER, b"one voter".as_slice().into());
    rewrite.write(&disk, &new_folder, membership, &mut |_, _| {}).unwrap();
    let restored = new_folder.load_newest(CLUSTER).unwrap().unwrap().store;
    let held: Vec<_> = restored.accounts().credentials_of(UserId(1)).map(|held| held.kind).collect();
    assert_eq!(held, [CredentialKind::Token]);
    assert_eq!(restored.accounts().totals().users, 1_500);
}
