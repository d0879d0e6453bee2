//! Gives a connection of `kvorum undo` one entry in the audit trail, with the number of its keys.

use super::state::Session;
use crate::engine::commands::{Call, Replies, Verdict};

impl Session {
    /// Counts the keys that these commands have brought back.
    pub(crate) fn count_undone(&mut self, calls: &[Call<'_>], replies: &Replies) {
        let has_value = |Call { spec, request }: &Call<'_>| {
            spec.name == "undo" && (request.len() > 4 || !request.word(2).is_empty())
        };
        let is_written = |reply: &[u8]| match reply {
            [b':', digit @ b'0'..=b'9', b'\r', b'\n'] => {
                Verdict::from_code((digit - b'0').into()).is_some_and(Verdict::writes)
            }
            _ => false,
        };
        let pairs = calls.iter().zip(replies.iter());
        self.undone_keys += pairs.filter(|(call, reply)| has_value(call) && is_written(reply)).count();
    }
}

/// The entry is written at the end of the connection, so an undo that is killed has one too.
impl Drop for Session {
    fn drop(&mut self) {
        if self.undone_keys > 0
            && let Ok(kv) = self.shared.gate.kv()
        {
            let plural = if self.undone_keys == 1 { "" } else { "s" };
            kv.audit.note(&self.caller(), "undo", &format!("{} key{plural}", self.undone_keys));
        }
    }
}
