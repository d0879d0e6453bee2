//! [`Presence`]: whether a member lives, as its leader sees it.
//!
//! A member is silent only while it gets heartbeats. A new leader has sent few yet, and one without a quorum pauses them.
//! Counting those times would report healthy members as down.

use std::time::Duration;

/// A member counts as present for this time after a response.
pub(super) const PRESENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// At the usual pace of heartbeats, the last response of a member is younger than this.
const RECENT_RESPONSE: Duration = Duration::from_millis(300);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    /// It is this node, or it has lately responded to this lead.
    Present,
    /// It has lately responded, but only before this lead began.
    Carried,
    /// It has responded to this lead, and has missed few heartbeats since, because they have paused.
    Paused,
    /// The lead is new, so its first response may still come.
    Awaited,
    Absent,
}

impl Presence {
    /// Whether its last report is recent enough for decisions.
    pub(crate) fn is_present(self) -> bool {
        matches!(self, Presence::Present | Presence::Carried)
    }

    /// Whether operators see it as up.
    pub(crate) fn responds(self) -> bool {
        self.is_present() || self == Presence::Paused
    }

    /// Whether it has not responded to this lead yet, but still may.
    pub(super) fn is_awaited(self) -> bool {
        matches!(self, Presence::Carried | Presence::Awaited)
    }
}

/// The ages of the events between a leader and one member.
#[derive(Clone, Copy)]
pub(super) struct Heartbeats {
    /// The start of the present lead, if this node has one.
    pub(super) lead: Option<Duration>,
    /// The last response, to any lead.
    pub(super) response: Option<Duration>,
    /// The first heartbeat since then, or zero without one.
    pub(super) unanswered: Duration,
}

impl Heartbeats {
    pub(super) fn presence(self) -> Presence {
        let is_fresh = self.response.is_some_and(|age| age < PRESENCE_TIMEOUT);
        match (self.response_to_lead().is_some(), is_fresh) {
            (true, true) => Presence::Present,
            (false, true) => Presence::Carried,
            _ if self.silence() >= PRESENCE_TIMEOUT => Presence::Absent,
            (true, false) => Presence::Paused,
            (false, false) => Presence::Awaited,
        }
    }

    /// For how long the member has missed heartbeats of this lead.
    pub(super) fn silence(self) -> Duration {
        match self.response_to_lead() {
            Some(age) => age.min(self.unanswered + RECENT_RESPONSE),
            None => self.lead.unwrap_or_default(),
        }
    }

    /// Whether the member has responded to one of the last few heartbeats.
    pub(super) fn is_recent(self) -> bool {
        self.response.is_some_and(|age| age < RECENT_RESPONSE)
    }

    fn response_to_lead(self) -> Option<Duration> {
        self.response.filter(|age| self.lead.is_some_and(|lead| *age <= lead))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missed_heartbeats_make_a_member_absent() {
        for (lead_ms, response_ms, unanswered_ms, presence, silence_ms) in [
            (Some(9_000), Some(50), 0, Presence::Present, 50),
            (Some(9_000), Some(1_999), 1_950, Presence::Present, 1_999),
            (Some(9_000), Some(2_000), 1_950, Presence::Absent, 2_000),
            (Some(9_000), Some(5_000), 100, Presence::Paused, 400),
            (Some(9_000), Some(5_000), 1_700, Presence::Absent, 2_000),
            (Some(100), Some(500), 0, Presence::Carried, 100),
            (Some(100), Some(5_000), 4_950, Presence::Awaited, 100),
            (Some(1_999), None, 1_999, Presence::Awaited, 1_999),
            (Some(2_000), None, 2_000, Presence::Absent, 2_000),
            (None, Some(500), 0, Presence::Carried, 0),
            (None, None, 0, Presence::Awaited, 0),
        ] {
            let ms = Duration::from_millis;
            let heartbeats = Heartbeats {
                lead: lead_ms.map(ms),
                response: response_ms.map(ms),
                unanswered: ms(unanswered_ms),
            };
            assert_eq!(
                (heartbeats.presence(), heartbeats.silence()),
                (presence, ms(silence_ms)),
                "{lead_ms:?} {response_ms:?}"
            );
        }
    }
}
