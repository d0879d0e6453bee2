//! The secrets of remembered sessions, on a node whose clock the tests move.

use std::sync::Arc;
use std::time::Duration;

use super::{Credentials, Identity, NewUser};
use crate::model::{Permissions, Principal, Timestamp};
use crate::platform::auth::{Hidden, Presented};
use crate::platform::clock::ManualClock;
use crate::platform::disk::Faulty;
use crate::raft::{Node, Options};
use crate::service::{Config, Error, Kv, Origin, SessionChange};
use crate::storage::wal;

const NAME: &str = "ada";
const PASSWORD: &str = "correct horse";

/// After this long a session is offered a new secret: an hour and a second.
const ROTATION: Duration = Duration::from_secs(3_601);

/// The old secret counts for less than this after the first use of the new one: a minute and a second.
const CROSSING: Duration = Duration::from_secs(61);

struct Stage {
    kv: Kv,
    clock: Arc<ManualClock>,
}

impl Stage {
    /// A node with a user, and that user's remembered session.
    async fn set() -> (Stage, Hidden<String>) {
        let clock = Arc::new(ManualClock::new(Timestamp(1_700_000_000_000)));
        let options = Options {
            wal: wal::Config { segment_bytes: 1 << 20, ..wal::Config::default() },
            ..Options::new("/data", Arc::new(Faulty::new()), clock.clone())
        };
        let node = Node::open(options).await.expect("a node on a disk in memory opens");
        let kv = Kv::new(node, Config::default(), None);
        let user =
            NewUser { name: NAME.into(), password: Some(PASSWORD.into()), permissions: Permissions::ALL };
        kv.accounts.add_user(&(&Principal::Anonymous).into(), user).await.expect("the first user");
        let login = Credentials { name: NAME.into(), password: PASSWORD.into(), remember: true };
        let change = kv.login(&Origin::default(), login).await.expect("a session");
        let secret = secret(Some(change)).expect("a new session has a secret");
        (Stage { kv, clock }, secret)
    }

    /// Shows a secret. Returns the new one that the browser is offered, if any.
    async fn show(&self, secret: &Hidden<String>) -> Result<Option<Hidden<String>>, Error> {
        let presented = Presented::parse(&secret.0).expect("its own form");
        let Identity { change, .. } = self.kv.accounts.identify(&presented, None).await?;
        Ok(self::secret(change))
    }

    /// Waits until a new secret is due, and returns it.
    async fn offered(&self, secret: &Hidden<String>) -> Hidden<String> {
        self.clock.advance(ROTATION);
        self.show(secret).await.expect("a known session").expect("a new secret is due")
    }
}

fn secret(change: Option<SessionChange>) -> Option<Hidden<String>> {
    match change {
        Some(SessionChange::Begin { token, .. }) => Some(token),
        _ => None,
    }
}

/// Goal: the answer with a new secret may be lost, again and again and for as long as the session lasts. The browser
/// comes back with the old secret, stays logged in, and gets another new one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_answer_ends_no_session() {
    let (stage, old) = Stage::set().await;
    assert!(stage.show(&old).await.expect("a known session").is_none(), "nothing is due");
    for _ in 0..3 {
        let _lost = stage.offered(&old).await;
        assert!(stage.show(&old).await.expect("still known").is_none(), "an answer may be under way");
        stage.clock.advance(24 * ROTATION);
    }
    let new = stage.offered(&old).await;
    for _ in 0..2 {
        assert!(stage.show(&new).await.expect("the new secret counts").is_none());
        assert!(stage.show(&old).await.expect("requests cross").is_none());
    }
    stage.clock.advance(CROSSING);
    let newer = stage.offered(&new).await;
    assert!(stage.show(&newer).await.is_ok());
}

/// Goal: once the new secret is in use, the old one is a copy in other hands. It ends the session for both holders.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copied_secret_ends_the_session() {
    for uses_another_offer in [false, true] {
        let (stage, old) = Stage::set().await;
        let new = stage.offered(&old).await;
        stage.show(&new).await.expect("the new secret counts");
        stage.clock.advance(CROSSING);
        if uses_another_offer {
            stage.offered(&new).await;
        }
        assert_eq!(stage.show(&old).await.err(), Some(Error::Unauthenticated));
        assert_eq!(stage.show(&new).await.err(), Some(Error::Unauthenticated), "{uses_another_offer}");
    }
}
