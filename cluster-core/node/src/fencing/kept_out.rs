//! A member that cannot be let in holds up nobody else.
//!
//! As Pacemaker plans it, each start waits for the probes on all nodes, and those for the unfencing: one node that
//! does not reach the storage would keep every service down. So after a failure the scheduler is shown that node as
//! let in and in standby: it is probed, and given nothing. The unfencing is tried again beside the plans.

use super::acts::{Act, Wanted};
use super::wire::Word;
use super::{UNFENCED, devices};
use crate::replica::status::Status;
use crate::{Bug, Incarnation, Node, NodeId};

pub(super) struct KeptOut {
    life: Incarnation,
    /// As the plan wanted them noted.
    attributes: Vec<(String, Option<String>)>,
}

impl Node {
    /// An act has failed.
    pub(super) fn keep_out(&mut self, act: &Act) {
        let is_needed = act.planned && act.word == Word::On && !self.has_bug(Bug::WaitsForTheKeptOut);
        if let Some(id) = self.id_of(&act.target).filter(|id| is_needed && !self.is_let_in(*id)) {
            self.fencing.kept_out.insert(id, KeptOut { life: act.life, attributes: act.attributes.clone() });
        }
    }

    fn is_let_in(&self, id: NodeId) -> bool {
        self.replica.status.parts.get(&id).is_some_and(|part| part.attributes.contains_key(UNFENCED))
    }

    pub(crate) fn spare_the_kept_out(&self, status: &mut Status) {
        for (id, kept) in &self.fencing.kept_out {
            if let Some(part) = status.parts.get_mut(id).filter(|part| part.incarnation == kept.life) {
                part.set_attribute(UNFENCED, Some("1"));
                part.set_attribute("standby", Some("on"));
            }
        }
    }

    pub(super) fn tick_kept_out(&mut self) {
        let Some(view) = self.view().filter(|_| !self.fencing.kept_out.is_empty()) else { return };
        let members = view.members.clone();
        let unfences = devices::devices(&self.replica.held.cib, self.wall_s()).iter().any(|d| d.unfences);
        let goes_on = self.is_dc() && self.replica.fences() && unfences;
        for (id, kept) in std::mem::take(&mut self.fencing.kept_out) {
            let target = self.name(id);
            if !goes_on || self.is_let_in(id) || members.get(&id) != Some(&kept.life) {
                self.fencing.failures.remove(&(target.clone(), false));
                self.abort_transition(&format!("{target} is kept out no longer"));
                continue;
            }
            if self.may_decide()
                && !self.acts_on(&target)
                && !self.fencing.rests(&target, Word::On, self.now.mono_ms)
            {
                let (attributes, reason) =
                    (kept.attributes.clone(), "it gets no resources before".to_owned());
                self.begin_fencing(Wanted {
                    planned: true,
                    attributes,
                    reason,
                    ..Wanted::new(&target, Word::On)
                });
            }
            self.fencing.kept_out.insert(id, kept);
        }
    }
}
