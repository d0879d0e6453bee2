//! Logins during faults: a new login is valid on every host at once, and an ended login on none.

use std::sync::Arc;

use bytes::Bytes;
use kvorum::model::{
    AccountChange, Accounted, Answer, Command, Condition, CredentialId, CredentialKind, Expiry, Key,
    NewCredential, Outcome, Permissions, Principal, Query, SecretHash, Transaction, UserId, UserName,
};
use kvorum::raft::{Consistency, Node};
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::history::History;
use crate::host::Host;
use crate::random::Random;

/// Limit for each request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// A host's answer to a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Accepted,
    Denied,
}

/// A client that logs in and out again, at any host.
pub(crate) struct Visitor {
    hosts: Arc<Vec<Arc<Host>>>,
    history: History,
    random: Random,
    user: UserId,
}

impl Visitor {
    /// Makes the first user of the cluster. From then on nothing is allowed without a login.
    pub(crate) async fn first(hosts: Arc<Vec<Arc<Host>>>, history: History, random: Random) -> Visitor {
        let mut visitor = Visitor { hosts, history, random, user: UserId(0) };
        let name = UserName::new("ada").expect("a name");
        let add = AccountChange::AddUser { name, password: None, permissions: Permissions::ALL };
        let id = loop {
            match visitor.change(add.clone()).await {
                Some(Accounted::Done { id }) => break id,
                Some(other) => panic!("the first user: {other:?}"),
                None => sleep(Duration::from_millis(20)).await,
            }
        };
        visitor.user = UserId(id);
        visitor
    }

    /// Logs in and out until `stop`. Returns how many logins were ended and found to be of no use.
    pub(crate) async fn run(mut self, stop: CancellationToken) -> usize {
        let mut ended = 0;
        while !stop.is_cancelled() {
            let pause = self.random.millis(5, 100);
            sleep(pause).await;
            let login = NewCredential {
                user: self.user,
                kind: CredentialKind::Token,
                secret: SecretHash([7; 32]),
                label: "".into(),
                permissions: Permissions::ALL,
                lifetime: None,
                idle: None,
            };
            let Some(Accounted::Done { id }) = self.change(AccountChange::Issue(Box::new(login))).await
            else {
                continue;
            };
            let id = CredentialId(id);
            self.expect(id, Verdict::Accepted).await;
            // After an unknown outcome the login may be valid or not: then there is nothing to check.
            if self.change(AccountChange::Revoke(id)).await.is_some() {
                self.expect(id, Verdict::Denied).await;
                ended += 1;
            }
        }
        ended
    }

    /// Has any host change the accounts. `None`: it is not known whether it did.
    async fn change(&mut self, change: AccountChange) -> Option<Accounted> {
        let at = self.random.index(self.hosts.len());
        let (node, _) = self.hosts[at].node()?;
        let change =
            Transaction { principal: Principal::Node, ..Transaction::single(Command::Account(change)) };
        match node.write(change, Instant::now() + REQUEST_TIMEOUT).await.ok()?.first() {
            Some(Outcome::Accounted(accounted)) => Some(*accounted),
            other => panic!("an outcome that nobody asked for: {other:?}"),
        }
    }

    /// Every host that answers must judge the login so.
    async fn expect(&mut self, login: CredentialId, right: Verdict) {
        let hosts = Arc::clone(&self.hosts);
        for host in hosts.iter() {
            let Some((node, _)) = host.node() else { continue };
            let lease = self.random.percent(30);
            for (what, verdict) in
                [("read", read(&node, login, lease).await), ("write", write(&node, login).await)]
            {
                if verdict.is_some_and(|verdict| verdict != right) {
                    let seen = format!(
                        "a {what} with {login:?} at host {}: {verdict:?}, not {right:?}",
                        host.number
                    );
                    self.history.wrong("a login counts everywhere or nowhere", seen);
                }
            }
        }
    }
}

fn key() -> Key {
    Key::new("of-ada").expect("a short key")
}

/// `None`: the host does not answer, or cannot.
async fn read(node: &Node, login: CredentialId, lease: bool) -> Option<Verdict> {
    let consistency = if lease { Consistency::Lease } else { Consistency::Linearizable };
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    let read =
        node.read(&Principal::Credential(login), &Query::Get(key()), consistency, deadline).await.ok()?;
    Some(if matches!(read.answer, Answer::Denied(_)) { Verdict::Denied } else { Verdict::Accepted })
}

async fn write(node: &Node, login: CredentialId) -> Option<Verdict> {
    let (value, expiry, condition) = (Bytes::from_static(b"1"), Expiry::Never, Condition::Always);
    let set = Command::Set { key: key(), value, expiry, condition };
    let set = Transaction { principal: Principal::Credential(login), ..Transaction::single(set) };
    let outcomes = node.write(set, Instant::now() + REQUEST_TIMEOUT).await.ok()?;
    Some(if matches!(outcomes.first(), Some(Outcome::Denied(_))) {
        Verdict::Denied
    } else {
        Verdict::Accepted
    })
}
