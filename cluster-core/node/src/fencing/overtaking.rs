//! A node that boots faster than its device strikes.
//!
//! The blow that was meant for one life then ends the next, which is lost and has to be fenced; it boots, and is struck
//! again, without end. No report tells which life a device has hit. So when that seems to have happened twice in a row,
//! the node gets the time to come back by itself before a device is asked: each round twice as much.

use super::wire::Word;
use crate::{Bug, Incarnation, Node, NodeId};

/// The last life of a node that a plan wanted fenced.
#[derive(Default)]
pub(super) struct Round {
    life: Incarnation,
    /// So many lives in a row were lost as a device rebooted the one before.
    count: u32,
    not_before: u64,
    /// The last reboot that a device has reported: of which life, when, and how long it took.
    reported: Option<(Incarnation, u64, u64)>,
}

impl Node {
    pub(super) fn note_reboot(&mut self, node: NodeId, life: Incarnation, took_ms: u64) {
        self.fencing.rounds.entry(node).or_default().reported = Some((life, self.now.mono_ms, took_ms));
    }

    /// How long the fencing of the present life of a node waits for its next one.
    pub(super) fn overtaking_wait_ms(&mut self, target: &str) -> u64 {
        let Some(node) = self.id_of(target).filter(|_| !self.has_bug(Bug::RebootsForEver)) else { return 0 };
        let life = self.replica.status.parts.get(&node).map_or(0, |part| part.incarnation);
        let (now, token_ms) = (self.now.mono_ms, self.config.corosync.token_ms);
        let mut acts = self.fencing.acts.iter().filter(|act| act.target == target && act.life < life);
        let at_work = acts.find(|act| act.asked.is_some() && act.word == Word::Reboot).map(|act| act.since);
        let round = self.fencing.rounds.entry(node).or_default();
        if round.life != life {
            let just_done = round.reported.filter(|(of, at, _)| *of < life && now < at + 3 * token_ms);
            let took_ms = just_done.map(|(_, _, took_ms)| took_ms).or(at_work.map(|since| now - since));
            (round.life, round.count) = (life, took_ms.map_or(0, |_| round.count + 1));
            let times = round.count.checked_sub(2).map_or(0, |more| 1 << more.min(5));
            round.not_before = now + times * (took_ms.unwrap_or(0) + token_ms);
        }
        round.not_before.saturating_sub(now)
    }
}
