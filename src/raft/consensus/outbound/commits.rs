//! Saves messages to a follower: commits travel with the next entries, and entries that nobody waits for travel together.
//!
//! openraft sends each commit to a follower at once, in a message without entries. That is every second message, and
//! each needs an answer. Here such a message waits for the next entries. They carry the commit too, so the waiting message
//! is dropped. It goes alone and at once if a reader, a subscriber or a watcher on the follower waits for it, unless entries
//! follow each other closely: under load somebody always waits.
//!
//! A follower that answers after a quorum has answered is a spare: no write waits for it. It gets its entries in larger
//! batches, which cost it fewer syncs, unless a reader waits there. It is no spare once a quorum needs its answer,
//! or while it has a read lease, watchers, subscribers or readers of streams.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until};

use crate::raft::types::TypeConfig;

/// How long a commit that somebody waits for waits for entries. The runtime's timers may double it.
const MAX_COMMIT_DELAY: Duration = Duration::from_millis(1);

/// The least time between two batches of entries for a spare, and the delay of a commit that nobody waits for.
const SPARE_INTERVAL: Duration = Duration::from_millis(10);

type Append = AppendEntriesRequest<TypeConfig>;

/// The same appends without those whose commit travels with the next one. `wanted` is notified when a reader
/// waits for a commit. `is_awaited` tells whether other clients wait for each one.
pub(super) fn with_entries(
    appends: impl Stream<Item = Append> + Send + Unpin + 'static,
    wanted: Arc<Notify>,
    is_spare: watch::Receiver<bool>,
    is_awaited: impl Fn() -> bool + Send + 'static,
) -> impl Stream<Item = Append> + Send + 'static {
    let waiting = CommitDelay {
        appends: appends.fuse(),
        wanted,
        is_spare,
        is_awaited,
        has_begun: false,
        entries: None,
        is_behind: false,
    };
    stream::unfold(waiting, |mut waiting| async move { Some((waiting.next().await?, waiting)) })
}

struct CommitDelay<S, F> {
    appends: stream::Fuse<S>,
    wanted: Arc<Notify>,
    is_spare: watch::Receiver<bool>,
    is_awaited: F,
    /// Whether the last entries ended before the commit.
    is_behind: bool,
    /// The first append of a stream asks how far the follower is, so it does not wait.
    has_begun: bool,
    /// When the last entries were sent, and the time since the ones before.
    entries: Option<(Instant, Duration)>,
}

impl<S: Stream<Item = Append> + Unpin, F: Fn() -> bool> CommitDelay<S, F> {
    async fn next(&mut self) -> Option<Append> {
        let is_wanted = self.rest().await;
        let append = self.appends.next().await?;
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if is_first || is_wanted || !append.entries.is_empty() {
            return Some(self.sent(append));
        }
        let mut commit = append;
        let now = Instant::now();
        let is_soon =
            |(last, gap): (Instant, Duration)| gap < MAX_COMMIT_DELAY && now < last + MAX_COMMIT_DELAY;
        let (is_busy, mut is_wanted) = (self.entries.is_some_and(is_soon), (self.is_awaited)());
        loop {
            let delay = match is_wanted {
                true if is_busy => MAX_COMMIT_DELAY,
                true => {
                    return Some(
                        self.appends.next().now_or_never().flatten().map_or(commit, |next| self.sent(next)),
                    );
                }
                false => SPARE_INTERVAL,
            };
            let next = tokio::select! {
                biased;
                next = self.appends.next() => next,
                () = self.wanted.notified(), if !is_wanted => {
                    is_wanted = true;
                    continue;
                }
                () = sleep_until(now + delay) => None,
            };
            match next {
                Some(append) if append.entries.is_empty() => commit = append,
                Some(append) => return Some(self.sent(append)),
                None => return Some(commit),
            }
        }
    }

    /// Lets entries gather for a spare. Returns whether a reader has ended the wait.
    async fn rest(&mut self) -> bool {
        let until = self.entries.map(|(last, _)| last + SPARE_INTERVAL);
        let may_rest =
            |until: &Instant| *self.is_spare.borrow() && !self.is_behind && Instant::now() < *until;
        let Some(until) = until.filter(may_rest) else { return false };
        tokio::select! {
            biased;
            () = self.wanted.notified() => true,
            _ = self.is_spare.wait_for(|is_spare| !is_spare) => false,
            () = sleep_until(until) => false,
        }
    }

    /// Notes when entries are sent.
    fn sent(&mut self, append: Append) -> Append {
        if let Some(last) = append.entries.last() {
            self.is_behind = append.leader_commit.is_some_and(|commit| last.log_id.index < commit.index);
            let now = Instant::now();
            self.entries = Some((now, self.entries.map_or(Duration::MAX, |(last, _)| now - last)));
        }
        append
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use openraft::EntryPayload;
    use tokio::sync::mpsc;

    use super::*;
    use crate::raft::types::{LogId, committed_leader, type_config};

    fn append(entry: Option<u64>, commit: u64) -> Append {
        let id = |index| LogId { leader_id: committed_leader(1), index };
        let entry = entry.map(|index| type_config::Entry { log_id: id(index), payload: EntryPayload::Blank });
        let vote = openraft::Vote::new_committed(1, 1);
        Append {
            vote,
            prev_log_id: None,
            entries: entry.into_iter().collect(),
            leader_commit: Some(id(commit)),
        }
    }

    struct Sent {
        appends: mpsc::UnboundedSender<Append>,
        wanted: Arc<Notify>,
        is_spare: watch::Sender<bool>,
        is_awaited: Arc<AtomicBool>,
        sent: stream::BoxStream<'static, Append>,
    }

    impl Sent {
        fn begin() -> Sent {
            let (appends, mut receiver) = mpsc::unbounded_channel();
            let (wanted, taken) =
                (Arc::new(Notify::new()), stream::poll_fn(move |cx| receiver.poll_recv(cx)));
            let is_spare = watch::Sender::new(false);
            let is_awaited = Arc::<AtomicBool>::default();
            let flag = Arc::clone(&is_awaited);
            let sent = with_entries(taken, Arc::clone(&wanted), is_spare.subscribe(), move || {
                flag.load(Ordering::Relaxed)
            });
            Sent { appends, sent: sent.boxed(), is_awaited, wanted, is_spare }
        }

        fn take(&mut self, entry: Option<u64>, commit: u64) {
            self.appends.send(append(entry, commit)).expect("somebody takes it");
        }

        /// The next append that is sent now: its entry and its commit.
        fn now(&mut self) -> Option<(Option<u64>, Option<u64>)> {
            self.sent.next().now_or_never().flatten().map(told)
        }
    }

    fn told(append: Append) -> (Option<u64>, Option<u64>) {
        (append.entries.first().map(|entry| entry.log_id.index), append.leader_commit.map(|id| id.index))
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_travels_with_the_entries_that_come_next() {
        let mut sent = Sent::begin();
        sent.take(None, 1);
        assert_eq!(sent.now(), Some((None, Some(1))), "what comes first does not wait");
        sent.take(Some(2), 1);
        assert_eq!(sent.now(), Some((Some(2), Some(1))));
        sent.take(None, 2);
        assert_eq!(sent.now(), None);
        sent.take(Some(3), 2);
        assert_eq!(sent.now(), Some((Some(3), Some(2))));
        assert_eq!(sent.now(), None, "it was told already");
        sent.take(None, 3);
        sent.take(None, 4);
        sent.take(Some(5), 4);
        assert_eq!(sent.now(), Some((Some(5), Some(4))), "of several as of one");
    }

    /// Goal: while entries follow each other closely, a reader does not cost a message. It waits no longer than
    /// it would without entries.
    #[tokio::test(start_paused = true)]
    async fn a_reader_waits_for_entries_that_come_soon() {
        let mut sent = Sent::begin();
        for index in 1..=2 {
            sent.take(Some(index), 0);
            assert!(sent.now().is_some());
            tokio::time::advance(MAX_COMMIT_DELAY / 4).await;
        }
        sent.wanted.notify_one();
        sent.take(None, 1);
        assert_eq!(sent.now(), None);
        sent.take(Some(3), 2);
        assert_eq!(sent.now(), Some((Some(3), Some(2))));
        sent.wanted.notify_one();
        sent.take(None, 3);
        let begun = Instant::now();
        assert_eq!(sent.sent.next().await.map(told), Some((None, Some(3))));
        assert!((MAX_COMMIT_DELAY..=2 * MAX_COMMIT_DELAY).contains(&begun.elapsed()));
        sent.wanted.notify_one();
        sent.take(None, 4);
        assert_eq!(sent.now(), Some((None, Some(4))), "no entries came for a while");
    }

    /// Goal: the entries of a spare wait, but not for a reader, not once a quorum needs it, and not while it catches up.
    #[tokio::test(start_paused = true)]
    async fn only_entries_that_nobody_waits_for_gather() {
        let mut sent = Sent::begin();
        sent.is_spare.send_replace(true);
        [(1, 2), (2, 2), (3, 2), (4, 3), (5, 4)]
            .into_iter()
            .for_each(|(entry, commit)| sent.take(Some(entry), commit));
        assert!(sent.now().is_some() && sent.now().is_some());
        let begun = Instant::now();
        assert_eq!(sent.sent.next().await.map(told), Some((Some(3), Some(2))));
        assert!(begun.elapsed() >= SPARE_INTERVAL);
        assert_eq!(sent.now(), None);
        sent.wanted.notify_one();
        assert_eq!((sent.now(), sent.now()), (Some((Some(4), Some(3))), None));
        sent.is_spare.send_replace(false);
        assert_eq!(sent.now(), Some((Some(5), Some(4))));
    }

    #[tokio::test(start_paused = true)]
    async fn later_commits_prolong_no_wait() {
        let mut sent = Sent::begin();
        sent.take(Some(1), 0);
        assert!(sent.now().is_some());
        let begun = Instant::now();
        sent.take(None, 1);
        assert_eq!(sent.now(), None);
        tokio::time::advance(SPARE_INTERVAL / 2).await;
        sent.take(None, 2);
        assert_eq!(sent.sent.next().await.map(told), Some((None, Some(2))));
        assert!(begun.elapsed() <= SPARE_INTERVAL + MAX_COMMIT_DELAY, "{:?}", begun.elapsed());
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_goes_alone_when_nothing_comes_or_somebody_waits_for_it() {
        let mut sent = Sent::begin();
        sent.take(Some(1), 0);
        assert!(sent.now().is_some());
        sent.take(None, 1);
        let begun = Instant::now();
        assert_eq!(sent.sent.next().await.map(told), Some((None, Some(1))));
        assert!(begun.elapsed() >= SPARE_INTERVAL);
        sent.take(None, 2);
        sent.wanted.notify_one();
        let begun = Instant::now();
        assert_eq!(sent.sent.next().await.map(told), Some((None, Some(2))));
        assert_eq!(begun.elapsed(), Duration::ZERO);
        sent.is_awaited.store(true, Ordering::Relaxed);
        sent.take(None, 3);
        assert_eq!(sent.now(), Some((None, Some(3))), "a subscriber waits for it");
        sent.is_awaited.store(false, Ordering::Relaxed);
        sent.take(None, 4);
        drop(sent.appends);
        assert_eq!(sent.sent.next().await.map(told), Some((None, Some(4))), "the last one is not lost");
        assert!(sent.sent.next().await.is_none());
    }
}
