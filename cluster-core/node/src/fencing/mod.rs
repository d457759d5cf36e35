//! Fencing: one act on one life of a node.
//!
//! The coordinator *owns* an [act](acts): which devices in which order ([`levels`], [`course`]). Which
//! member uses a device for it is decided step by step, the one first where the device's monitor runs;
//! that member knows the agent, asks the device about its machines, waits for its turn and tries
//! again ([`calls`]). So a device that only one member reaches fences for all.
//!
//! An act is known by target, life (incarnation) and word. What a device reports late, or reports of
//! an `on`, ends nothing else. Done means confirmed by a device, or by a person, and is a fact that is
//! ordered in whatever view comes next.

pub(crate) mod acts;
mod agents;
mod alive;
mod asking;
mod bans;
mod calls;
mod course;
mod devices;
mod duel;
mod ends;
mod giving_way;
mod half_way;
mod kept_out;
mod levels;
mod overtaking;
mod panic;
mod race;
mod shut_out;
mod telling;
pub mod wire;

use crate::replica::entry::Entry;
use crate::{Bug, Incarnation, Node, NodeId};
use acts::{Act, Wanted};
use calls::Calls;
use rhapsody_cib::duration;
use rhapsody_protocol::FenceEvent;
use rhapsody_transition::Action;
use std::collections::{BTreeMap, BTreeSet};
use wire::{End, Word};

/// The attribute that says when a node was let in.
const UNFENCED: &str = "#node-unfenced";
/// And those that say with what, each with its name in the plan.
const DIGESTS: [(&str, &str); 2] = [("#digests-all", "digests_all"), ("#digests-secure", "digests_secure")];
/// Who has failed that often is tried only so often.
const GIVEN_UP_MS: u64 = 60_000;

#[derive(Default)]
pub(crate) struct Fencing {
    last_number: u64,
    acts: Vec<Act>,
    pub(crate) calls: Calls,
    /// What all members are to know of acts, until they know how those ended.
    told: BTreeMap<u64, Option<FenceEvent>>,
    /// Calls to this node itself that have ended.
    ended: Vec<(u64, End)>,
    /// Lives that are over for certain, until the status of a view says so.
    pub over: BTreeMap<NodeId, Incarnation>,
    /// By target, and whether its life was to end: that one cannot be let in is no reason to wait with that.
    failures: BTreeMap<(String, bool), Failures>,
    /// By target: devices that have switched off for a level that did not come to its end.
    half_off: BTreeMap<String, BTreeSet<String>>,
    rounds: BTreeMap<NodeId, overtaking::Round>,
    /// Of a pair, while the two are apart.
    race_unit_ms: Option<u64>,
    /// This node itself is held for fenced.
    condemned: Option<alive::Condemned>,
}

#[derive(Default)]
struct Failures {
    count: u32,
    not_before: u64,
}

impl Fencing {
    pub fn is_idle(&self) -> bool {
        self.acts.iter().all(Act::concerns_nobody)
    }

    pub fn has_failed(&self, target: &str) -> bool {
        self.failures.contains_key(&(target.to_owned(), true))
    }

    /// It has failed lately.
    fn rests(&self, target: &str, word: Word, now: u64) -> bool {
        self.failures.get(&(target.to_owned(), word.ends_a_life())).is_some_and(|f| now < f.not_before)
    }

    /// Different in every life of this node, so that no late answer meets another question.
    fn number(&mut self, incarnation: Incarnation) -> u64 {
        self.last_number += 1;
        (incarnation << 16) + self.last_number
    }
}

impl Node {
    /// The stonith action of a graph; false if it has to wait because it failed lately.
    pub(crate) fn fire_stonith(&mut self, action: &Action) -> bool {
        let Some(target) = action.node.clone() else { return false };
        let word = word_of(action);
        // A new life of a node that could not be let in is tried at once: plans wait for it.
        let is_new = word == Word::On && self.id_of(&target).is_some_and(|id| !self.is_kept_out(id));
        if !is_new && self.fencing.rests(&target, word, self.now.mono_ms) {
            return false;
        }
        if let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut()) {
            runner.flies(action.id);
        }
        self.pretend_fenced(action);
        let mut wanted = Wanted { planned: true, ..Wanted::new(&target, word) };
        wanted.reason = action.reason.clone().unwrap_or_else(|| "the cluster needs it".to_owned());
        if word == Word::On {
            for (name, meta) in DIGESTS {
                let value = action.meta(meta).filter(|digests| !digests.is_empty());
                wanted.attributes.push((name.to_owned(), value.map(str::to_owned)));
            }
        } else {
            let delay = action.meta("priority_fencing_delay").and_then(duration::parse_ms);
            let delay = delay.filter(|_| !self.has_bug(Bug::IgnoresDelays)).unwrap_or(0);
            wanted.wait_ms = self.race_wait_ms(&target, delay) + self.boot_wait_ms(&target);
            wanted.wait_ms += self.overtaking_wait_ms(&target);
        }
        self.begin_fencing(wanted);
        true
    }

    fn pretend_fenced(&mut self, action: &Action) {
        if self.has_bug(Bug::StartsBeforeFenced)
            && let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut())
        {
            runner.confirm(action.id);
        }
    }

    fn fencing_timeout_ms(&self) -> u64 {
        let positive = |text: &str| duration::parse_ms(text).filter(|ms| *ms > 0);
        self.options().parsed("fencing-timeout", positive).unwrap_or_default()
    }

    // ---- lives that are over

    /// Nothing of this life is left. It is said until the cluster knows it.
    pub(crate) fn life_is_over(&mut self, node: NodeId, incarnation: Incarnation) {
        let known = self.fencing.over.entry(node).or_insert(incarnation);
        *known = (*known).max(incarnation);
        let incarnation = *known;
        self.submit(Entry::Fenced { node, incarnation });
    }

    /// It is known now. Whoever still wanted to fence that life need not.
    pub(crate) fn fencing_applied(&mut self, node: NodeId, incarnation: Incarnation) {
        if self.fencing.over.get(&node).is_some_and(|life| *life <= incarnation) {
            self.fencing.over.remove(&node);
        }
        let target = self.name(node);
        self.fencing.failures.retain(|(failed, _), _| *failed != target);
        if !self.is_back(&target, incarnation + 1) {
            self.fencing.half_off.remove(&target);
        }
        self.end_acts_on(&target, incarnation);
        self.keep_that_partner_is_down();
    }

    pub(crate) fn fencing_view_began(&mut self) {
        self.know_agents();
        self.fix_race_unit();
        self.tell_again();
        self.ask_again_in_view();
        let status = &self.replica.status;
        let known = |node: &NodeId, life: &Incarnation| {
            status
                .parts
                .get(node)
                .is_some_and(|p| p.incarnation > *life || (p.fenced && p.incarnation == *life))
        };
        let over = std::mem::take(&mut self.fencing.over);
        let over: BTreeMap<_, _> = over.into_iter().filter(|(node, life)| !known(node, life)).collect();
        for (node, incarnation) in &over {
            self.submit(Entry::Fenced { node: *node, incarnation: *incarnation });
        }
        self.fencing.over = over;
    }

    /// Another configuration: what failed may work now.
    pub(crate) fn fencing_configured(&mut self) {
        self.know_agents();
        self.fencing.failures.values_mut().for_each(|failures| failures.not_before = 0);
    }

    // ---- time

    pub(crate) fn tick_fencing(&mut self) {
        self.tick_condemned();
        self.tick_calls();
        self.tick_kept_out();
        // Calls end acts, acts make calls; devices and members are finite.
        for _ in 0..1000 {
            self.advance_acts();
            self.tick_half_way();
            self.advance_calls();
            let ended = std::mem::take(&mut self.fencing.ended);
            if ended.is_empty() {
                return;
            }
            for (id, end) in ended {
                self.take_fence_end(self.me(), id, end);
            }
        }
    }

    pub(crate) fn fencing_deadline(&self) -> Option<u64> {
        let now = self.now.mono_ms;
        let again = self.fencing.failures.values().map(|f| f.not_before).filter(|at| *at > now).min();
        [
            again,
            self.acts_deadline(),
            self.kept_out_deadline(),
            self.calls_deadline(),
            self.condemned_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }
}

#[cfg(test)]
mod tests;

/// What a stonith action of a graph does.
pub(crate) fn word_of(action: &Action) -> Word {
    Word::read(action.meta("stonith_action").unwrap_or("reboot"))
}
