//! The tables of shards and of moves.

use crate::api::ui::health::Tone;
use crate::api::ui::notice::sentence;
use crate::api::ui::words::{number, size};
use crate::service::{MoveView, ShardView, ShardsView};

/// The shards, as the last probes of this node have found them.
pub(super) struct Shards {
    /// The shard of this node.
    pub(super) own: u8,
    pub(super) rows: Vec<Shard>,
    pub(super) moves: Vec<Move>,
    /// Why the last plan ended early.
    pub(super) failure: Option<String>,
}

pub(super) struct Shard {
    pub(super) id: u8,
    pub(super) is_own: bool,
    pub(super) tone: Tone,
    pub(super) state: &'static str,
    pub(super) slots: String,
    pub(super) keys: String,
    pub(super) memory: String,
    /// The peer address of each member, and whether it is the leader.
    pub(super) members: Vec<(String, bool)>,
}

pub(super) struct Move {
    pub(super) from: u8,
    pub(super) to: u8,
    pub(super) slots: String,
    pub(super) progress: String,
    /// The copied part in percent; `None` while the move waits for an earlier one.
    pub(super) share: Option<u64>,
}

impl Shards {
    pub(super) fn new(view: &ShardsView) -> Shards {
        Shards {
            own: view.own.0,
            rows: view.shards.iter().map(Shard::new).collect(),
            moves: view.moves.iter().enumerate().map(|(at, planned)| Move::new(planned, at == 0)).collect(),
            failure: view.failure.as_deref().map(sentence),
        }
    }
}

impl Shard {
    fn new(view: &ShardView) -> Shard {
        let (state, unknown) = (view.state(), || "–".to_owned());
        let is_leader = |node| view.status.is_some_and(|status| status.leader.0 == node);
        Shard {
            id: view.id.0,
            is_own: view.is_own,
            tone: match state {
                "ok" => Tone::Good,
                "joining" | "draining" => Tone::Warning,
                _ => Tone::Bad,
            },
            state,
            slots: number(view.slot_count().into()),
            keys: view.status.map_or_else(unknown, |status| number(status.keys)),
            memory: view.status.map_or_else(unknown, |status| match status.max_bytes {
                0 => size(status.bytes),
                limit => format!("{} of {}", size(status.bytes), size(limit)),
            }),
            members: view
                .members
                .iter()
                .map(|member| (member.peer.clone(), is_leader(member.node)))
                .collect(),
        }
    }
}

impl Move {
    fn new(view: &MoveView, is_running: bool) -> Move {
        Move {
            from: view.from.0,
            to: view.to.0,
            slots: format!("{}–{}", view.slots.start, view.slots.end - 1),
            progress: match is_running {
                true => format!("{} of {}", size(view.copied_bytes), size(view.bytes)),
                false => format!("{}, waiting", size(view.bytes)),
            },
            share: is_running.then(|| (100 * view.copied_bytes).checked_div(view.bytes).unwrap_or(0)),
        }
    }
}
