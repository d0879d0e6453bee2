//! Slows down password guessing, and nobody else.
//!
//! Failures are counted in three ways. Each count allows some failures at once. They fade one by one, and each that
//! fades allows another attempt:
//!
//! | counted by | at once | one fades each | stops |
//! |---|---|---|---|
//! | account and address | 10 | 2 min | guessing one user's password |
//! | address | 100 | 30 s | trying a few passwords with many names |
//! | account | 100 | 10 s | joint guessing from many addresses |
//!
//! Many people can share an address: an office, or everybody behind a proxy. So a success takes back the failures of its
//! user there, and only those: somebody with an account cannot clear the count of guesses at others. A user who has
//! logged in at an address before is held up there by the first count alone. Whoever guesses from the same office, or
//! from everywhere, does not keep that user out.
//!
//! Each node counts by itself.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::recent::make_room;

/// How long a user is known at an address after a login: 30 days.
const KNOWN: Duration = Duration::from_secs(30 * 86_400);

/// The bits of an IPv6 address that a client cannot choose: it owns the rest.
const NETWORK_BITS: u32 = 64;

/// An account at an address. Names are whatever clients send, so only their hashes are kept.
type Pair = (u64, IpAddr);

/// The key of a failure count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Count {
    Pair(Pair),
    Address(IpAddr),
    Account(u64),
}

impl Count {
    /// The failures that are allowed at once, and the time in which one fades.
    fn limit(self) -> (u32, Duration) {
        match self {
            Count::Pair(_) => (10, Duration::from_secs(120)),
            Count::Address(_) => (100, Duration::from_secs(30)),
            Count::Account(_) => (100, Duration::from_secs(10)),
        }
    }
}

/// Failed and successful logins at this node.
#[derive(Debug, Default)]
struct Memory {
    /// When the last failure of each count fades.
    failures: HashMap<Count, Instant>,
    /// Users who have logged in at an address, and until when that counts.
    known: HashMap<Pair, Instant>,
}

impl Memory {
    /// Time until all failures of `count` have faded.
    fn left(&self, count: Count, now: Instant) -> Duration {
        self.failures.get(&count).map(|faded| faded.saturating_duration_since(now)).unwrap_or_default()
    }

    /// How long `count` holds up the next attempt.
    fn wait(&self, count: Count, now: Instant) -> Duration {
        let (at_once, fades) = count.limit();
        self.left(count, now).saturating_sub(fades * (at_once - 1))
    }

    fn add(&mut self, count: Count, now: Instant) {
        let (at_once, fades) = count.limit();
        let faded = self.failures.entry(count).or_insert(now);
        // Attempts at the same time may be more than are allowed. They never make the wait longer.
        *faded = ((*faded).max(now) + fades).min(now + fades * at_once);
    }

    /// Takes back the failures of `pair`, here and in the counts that they are part of.
    fn take_back(&mut self, pair: Pair, now: Instant) {
        let (own, (account, address)) = (Count::Pair(pair), pair);
        let failures = self.left(own, now).as_millis().div_ceil(own.limit().1.as_millis()) as u32;
        self.failures.remove(&own);
        for count in [Count::Address(address), Count::Account(account)] {
            if let Some(faded) = self.failures.get_mut(&count) {
                *faded = faded.checked_sub(count.limit().1 * failures).unwrap_or(*faded);
            }
        }
    }
}

/// Failed attempts to log in at this node.
#[derive(Debug, Default)]
pub(crate) struct Throttle {
    hasher: RandomState,
    memory: Mutex<Memory>,
}

impl Throttle {
    /// Seconds that an attempt has to wait, if any, rounded up.
    pub(crate) fn wait_s(&self, account: &str, address: Option<IpAddr>) -> Option<u32> {
        let (account, now) = (self.hasher.hash_one(account), Instant::now());
        let memory = self.memory.lock();
        let pair = address.map(|address| (account, network(address)));
        let is_known = pair.and_then(|pair| memory.known.get(&pair)).is_some_and(|until| *until > now);
        let counts = counts(account, address).filter(|count| !is_known || matches!(count, Count::Pair(_)));
        let wait = counts.map(|count| memory.wait(count, now)).max().filter(|wait| !wait.is_zero())?;
        Some(u32::try_from(wait.as_millis().div_ceil(1_000)).unwrap_or(u32::MAX))
    }

    /// Notes a failure.
    pub(crate) fn failed(&self, account: &str, address: Option<IpAddr>) {
        let (account, now) = (self.hasher.hash_one(account), Instant::now());
        let mut memory = self.memory.lock();
        make_room(&mut memory.failures, now);
        counts(account, address).for_each(|count| memory.add(count, now));
    }

    /// Notes a success.
    pub(crate) fn succeeded(&self, account: &str, address: Option<IpAddr>) {
        let (account, now) = (self.hasher.hash_one(account), Instant::now());
        let Some(address) = address.map(network) else { return };
        let mut memory = self.memory.lock();
        memory.take_back((account, address), now);
        make_room(&mut memory.known, now);
        memory.known.insert((account, address), now + KNOWN);
    }
}

/// The counts of an attempt. Over a socket of the machine there is no address.
fn counts(account: u64, address: Option<IpAddr>) -> impl Iterator<Item = Count> {
    let here = address.map(network).map(|address| [Count::Pair((account, address)), Count::Address(address)]);
    here.into_iter().flatten().chain([Count::Account(account)])
}

/// The address, or for IPv6 its network.
pub(super) fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => {
            let mask = u128::MAX << (u128::BITS - NETWORK_BITS);
            IpAddr::V6((u128::from(address) & mask).into())
        }
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::logins::recent::MAX_ENTRIES;

    const MINUTE: Duration = Duration::from_secs(60);

    fn address(last: u8) -> Option<IpAddr> {
        Some(IpAddr::from([192, 0, 2, last]))
    }

    fn fail(throttle: &Throttle, times: u32, account: &str, address: Option<IpAddr>) {
        (0..times).for_each(|_| throttle.failed(account, address));
    }

    /// Goal: a guesser gets ten attempts, and then one each two minutes, however long it goes on. Failures fade.
    #[tokio::test(start_paused = true)]
    async fn guessing_one_password_is_slow() {
        let throttle = Throttle::default();
        fail(&throttle, 9, "ada", address(1));
        assert_eq!(throttle.wait_s("ada", address(1)), None);
        for _ in 0..50 {
            throttle.failed("ada", address(1));
            assert_eq!(throttle.wait_s("ada", address(1)), Some(120));
            tokio::time::advance(2 * MINUTE).await;
            assert_eq!(throttle.wait_s("ada", address(1)), None);
        }
        assert_eq!(throttle.wait_s("ada", address(2)), None, "the owner is elsewhere");
        assert_eq!(throttle.wait_s("bob", address(1)), None, "somebody else is here");
        tokio::time::advance(20 * MINUTE).await;
        fail(&throttle, 9, "ada", address(1));
        assert_eq!(throttle.wait_s("ada", address(1)), None, "all is forgotten");
    }

    /// Goal: an office where everybody mistypes now and then is never held up.
    #[tokio::test(start_paused = true)]
    async fn typing_errors_of_many_at_one_address_hold_nobody_up() {
        let throttle = Throttle::default();
        for n in 0..500 {
            let name = format!("user-{n}");
            fail(&throttle, 3, &name, address(1));
            assert_eq!(throttle.wait_s(&name, address(1)), None, "{n}");
            throttle.succeeded(&name, address(1));
        }
    }

    /// Goal: an address that tries many names is slowed down, and an IPv6 network counts as one address. A login with an
    /// account of its own clears nothing but the failures of that account.
    #[tokio::test(start_paused = true)]
    async fn trying_many_names_is_slow() {
        let throttle = Throttle::default();
        let host = |n: u16| Some(IpAddr::from([0x2001, 0xdb8, 0, 7, n, n, n, n]));
        (0..100).for_each(|n| throttle.failed(&format!("user-{n}"), host(n)));
        assert_eq!(throttle.wait_s("somebody", host(999)), Some(30));
        throttle.succeeded("mallory", host(1));
        assert_eq!(throttle.wait_s("somebody", host(999)), Some(30));
        assert_eq!(throttle.wait_s("somebody", address(1)), None);
    }

    /// Goal: users log in where they have logged in before, whoever guesses beside them or from everywhere. There, too,
    /// their own password cannot be guessed.
    #[tokio::test(start_paused = true)]
    async fn a_known_user_is_not_kept_out_by_others() {
        let throttle = Throttle::default();
        throttle.succeeded("ada", address(1));
        (0..100).for_each(|n| throttle.failed(&format!("user-{n}"), address(1)));
        (2..=101).for_each(|n| throttle.failed("ada", address(n)));
        assert_eq!(throttle.wait_s("ada", address(1)), None);
        assert_eq!(throttle.wait_s("bob", address(1)), Some(30));
        assert_eq!(throttle.wait_s("ada", address(200)), Some(10));
        fail(&throttle, 10, "ada", address(1));
        assert_eq!(throttle.wait_s("ada", address(1)), Some(120));
        throttle.succeeded("ada", address(1));
        assert_eq!(throttle.wait_s("ada", address(1)), None);
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_kept_is_bounded() {
        let throttle = Throttle::default();
        for n in 0..30_000_u32 {
            let address = Some(IpAddr::from(n.to_be_bytes()));
            throttle.failed("a", address);
            throttle.succeeded("b", address);
            tokio::time::advance(Duration::from_millis(1)).await;
        }
        let memory = throttle.memory.lock();
        assert!(memory.failures.len() <= MAX_ENTRIES && memory.known.len() <= MAX_ENTRIES);
        let last = Count::Address(IpAddr::from(29_999_u32.to_be_bytes()));
        assert!(!memory.left(last, Instant::now()).is_zero(), "the newest stay");
    }
}
