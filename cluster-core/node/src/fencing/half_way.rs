//! A level has failed half way, and its target is back: with one power supply, or without its storage.

use super::wire::{Call, End};
use super::{UNFENCED, devices};
use crate::replica::entry::Entry;
use crate::{Bug, Node};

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
        let device = devices::device(&self.replica.held.cib, &call.device, self.wall_s());
        if may_have && device.is_some_and(|device| device.unfences) {
            self.note_half_way(call);
        }
    }

    pub(super) fn tick_half_way(&mut self) {
        // Not before the acts on it are over: their next device may yet take the rest.
        let is_back = |target: &&String| {
            self.id_of(target).is_some_and(|id| self.is_member(id)) && !self.acts_on(target)
        };
        let Some(target) = self.fencing.half_off.keys().find(is_back).cloned() else { return };
        // Another coordinator may be fencing it, and an `on` would undo a part of that.
        let off = self.fencing.half_off.remove(&target).filter(|_| self.is_dc() && self.may_decide());
        let Some((off, node)) = off.zip(self.id_of(&target)) else { return };
        let unfences = |id: &String| {
            devices::device(&self.replica.held.cib, id, self.wall_s()).is_some_and(|d| d.unfences)
        };
        let (storage, power): (Vec<String>, Vec<String>) = off.into_iter().partition(unfences);
        if !storage.is_empty() {
            // The scheduler has it let in again, and restarts what has lost its storage.
            self.order(Entry::Attribute { node, name: UNFENCED.to_owned(), value: None });
            // At once: starts there have only waited for the device.
            self.abort_transition(&format!("{target} may be shut out"));
        }
        if !power.is_empty() {
            self.begin_courtesies(&target, 0, &power);
            self.advance_acts();
        }
    }
}
