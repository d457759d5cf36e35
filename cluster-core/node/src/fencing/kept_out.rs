//! A member that cannot be let in holds up nobody else.
//!
//! As Pacemaker plans it, each start waits for the probes on all nodes, and those for the unfencing: one node that
//! does not reach the storage would keep every service down, or after a change of the device those that it has. So
//! after a failure the scheduler is shown that node as let in and in standby: it is probed, and given nothing. The
//! unfencing is tried again beside the plans.

use super::acts::{Act, Wanted};
use super::wire::Word;
use super::{DIGESTS, UNFENCED, devices};
use crate::replica::entry::Entry;
use crate::replica::status::{Part, Status};
use crate::{Bug, Node, NodeId};

/// An attribute of the node, so that the next coordinator knows: the [`DIGESTS`] that the plan wanted noted.
const KEPT_OUT: &str = "#kept-out";

fn digests(part: &Part) -> Option<Vec<(String, Option<String>)>> {
    let values = part.attributes.get(KEPT_OUT).filter(|_| part.member)?.split('|');
    let values = values.map(|value| (!value.is_empty()).then(|| value.to_owned()));
    Some(DIGESTS.iter().map(|(name, _)| (*name).to_owned()).zip(values).collect())
}

impl Node {
    /// An act has failed.
    pub(super) fn keep_out(&mut self, act: &Act) {
        let is_needed = act.planned && act.word == Word::On && !self.has_bug(Bug::WaitsForTheKeptOut);
        let is_there = |id: &NodeId| self.view().is_some_and(|view| view.members.get(id) == Some(&act.life));
        if let Some(id) = self.id_of(&act.target).filter(|id| is_needed && is_there(id)) {
            let latest = |name| act.attributes.iter().rfind(|(wanted, _)| wanted == name)?.1.as_deref();
            let value = DIGESTS.map(|(name, _)| latest(name).unwrap_or_default()).join("|");
            self.note_kept_out(id, Some(value));
        }
    }

    /// It is let in, or need not be any more.
    pub(super) fn end_keeping_out(&mut self, id: NodeId) {
        self.fencing.failures.remove(&(self.name(id), false));
        self.note_kept_out(id, None);
    }

    fn note_kept_out(&mut self, node: NodeId, value: Option<String>) {
        let noted = self.replica.status.parts.get(&node).and_then(|part| part.attributes.get(KEPT_OUT));
        if noted != value.as_ref() {
            self.submit(Entry::Attribute { node, name: KEPT_OUT.to_owned(), value });
        }
    }

    pub(crate) fn spare_the_kept_out(&self, status: &mut Status) {
        // Where it is all of them, what needs no unfencing would only be stopped, too.
        if status.parts.values().all(|part| !part.member || digests(part).is_some()) {
            return;
        }
        for part in status.parts.values_mut() {
            let Some(digests) = digests(part) else { continue };
            digests.iter().for_each(|(name, value)| part.set_attribute(name, value.as_deref()));
            part.set_attribute(UNFENCED, Some("1"));
            part.set_attribute("standby", Some("on"));
        }
    }

    pub(super) fn tick_kept_out(&mut self) {
        // What has just been ordered may be that one is let in.
        if !self.is_dc() || !self.may_decide() || !self.todo.is_empty() {
            return;
        }
        let parts = self.replica.status.parts.iter();
        for (id, attributes) in parts.filter_map(|(id, part)| Some((*id, digests(part)?))).collect::<Vec<_>>()
        {
            let target = self.name(id);
            let devices = devices::devices(&self.replica.held.cib, self.wall_s());
            if !self.replica.fences() || !devices.iter().any(|device| device.unfences) {
                self.end_keeping_out(id);
            } else if !self.acts_on(&target) && !self.fencing.rests(&target, Word::On, self.now.mono_ms) {
                let reason = "it gets no resources before".to_owned();
                self.begin_fencing(Wanted {
                    planned: true,
                    attributes,
                    reason,
                    ..Wanted::new(&target, Word::On)
                });
            }
        }
    }
}
