//! A level has failed half way, and its target is back: with one power supply, or without its storage.

use super::UNFENCED;
use super::wire::{Call, End};
use crate::replica::entry::Entry;
use crate::{Bug, Node};

/// When it was last ordered that a member be switched on again, in seconds since 1970.
const SWITCHED_ON: &str = "#switched-on";

impl Node {
    /// A device has done its part with a lost node, and that has not decided the act.
    pub(super) fn note_half_way(&mut self, call: &Call) {
        if call.word.ends_a_life() && !self.has_bug(Bug::LeavesHalfOff) {
            self.fencing.half_off.entry(call.target.clone()).or_default().insert(call.device.clone());
        }
    }

    /// A device that has failed may have shut a lost node out all the same; one that was slow, its next life.
    pub(super) fn note_shut_out_in_vain(&mut self, call: &Call, end: &End) {
        let may_have = match end {
            End::Failed(_) => true,
            End::Done => self.is_back(&call.target, call.life + 1),
            _ => false,
        };
        let device = self.own_device(&call.device);
        if may_have && device.is_some_and(|device| device.unfences) {
            self.note_half_way(call);
        }
    }

    /// An `on` was ordered for it lately, after a reboot or a level that failed. It may be with a member
    /// that is lost by now.
    pub(super) fn may_yet_be_switched_on(&self, target: &str) -> bool {
        let since = self.wall_s() - (2 * self.fencing_timeout_ms() / 1000) as i64;
        let status = &self.replica.status;
        let part = self.id_of(target).and_then(|id| status.parts.get(&id));
        let ordered = part.and_then(|part| part.attributes.get(SWITCHED_ON)?.parse().ok());
        (ordered >= Some(since) || status.fencings.has_ended_since(target, since))
            && !self.has_bug(Bug::OverlooksLateOns)
    }

    pub(super) fn tick_half_way(&mut self) {
        // Not before the acts on it are over: their next device may yet take the rest.
        let is_back = |target: &&String| {
            let is_free = self.is_dc() || !self.replica.status.fencings.is_pending(target);
            self.id_of(target).is_some_and(|id| self.is_member(id)) && !self.acts_on(target) && is_free
        };
        let Some(target) = self.fencing.half_off.keys().find(is_back).cloned() else { return };
        // Another coordinator may be fencing it, and an `on` would undo a part of that.
        let off = self.fencing.half_off.remove(&target).filter(|_| self.may_decide());
        let Some((off, node)) = off.zip(self.id_of(&target)) else { return };
        let unfences = |id: &String| self.own_device(id).is_some_and(|d| d.unfences);
        let (storage, power): (Vec<String>, Vec<String>) = off.into_iter().partition(unfences);
        if !storage.is_empty() {
            // The scheduler has it let in again, and restarts what has lost its storage.
            self.submit(Entry::Attribute { node, name: UNFENCED.to_owned(), value: None });
            // At once: starts there have only waited for the device.
            self.abort_transition(&format!("{target} may be fabric-fenced"));
        }
        if !power.is_empty() {
            let value = Some(self.wall_s().to_string());
            self.submit(Entry::Attribute { node, name: SWITCHED_ON.to_owned(), value });
            self.begin_courtesies(&target, 0, &power);
            self.advance_acts();
        }
    }
}
