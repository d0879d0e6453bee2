//! The conditions that end the wait of a blocking command.

use std::time::Duration;

use crate::engine::commands::protocol::{Request, Requests};
use crate::model::{Demand, Key, StreamId};

/// The wait of one request.
#[derive(Debug)]
pub(crate) struct Wait {
    /// `None` waits for ever.
    pub(crate) timeout: Option<Duration>,
    pub(crate) demands: Vec<(Key, Demand)>,
    /// Set if time alone can give the command a reply. It then runs at least this often.
    pub(crate) poll_interval: Option<Duration>,
    /// The streams whose id is `$`: the index of the demand, and the position of the word.
    pub(crate) unresolved: Vec<(usize, usize)>,
}

impl Wait {
    pub(crate) fn unresolved_keys(&self) -> Vec<Key> {
        self.unresolved.iter().map(|(index, _)| self.demands[*index].0.clone()).collect()
    }

    /// Replaces each `$` by one of `ids`: in the demands, and in a copy of the request, which it returns.
    pub(crate) fn resolve(&mut self, request: &Request<'_>, ids: &[StreamId]) -> Requests {
        let texts: Vec<_> = ids.iter().map(StreamId::to_string).collect();
        let mut words: Vec<_> = request.words(0).collect();
        for (((index, at), id), text) in self.unresolved.drain(..).zip(ids).zip(&texts) {
            self.demands[index].1 = Demand::After(*id);
            words[at] = text.as_bytes();
        }
        Requests::of(&words)
    }
}
