//! A member that cannot be let in holds up nobody else.
//!
//! As Pacemaker plans it, each start waits for the probes on all nodes, and those for the unfencing: one node that
//! does not reach the storage would keep every service down, or after a change of the device those that it has. So
//! after a failure, or where it takes long, the scheduler is shown that node as let in and in standby: it is probed, and
//! given nothing. The unfencing goes on beside the plans.
//!
//! An agent may need the storage even to look. Its error there is no reason to stop the resource elsewhere, and to
//! fence the node for a stop that cannot work: it counts as "not running", as does a silence of some seconds, and it is
//! asked again when the node is let in.

use super::acts::{Act, Wanted};
use super::wire::Word;
use super::{DIGESTS, UNFENCED, devices};
use crate::replica::entry::Entry;
use crate::replica::status::{History, Part, Status};
use crate::{Bug, Cib, Node, NodeId};
use rhapsody_cib::nvpair;
use rhapsody_transition::ActionResource;
use serde_json::json;

/// So long plans wait for an unfencing.
const PATIENCE_MS: u64 = 10_000;

/// An attribute of the node, so that the next coordinator knows: the [`DIGESTS`] that the plan wanted noted.
const KEPT_OUT: &str = "#kept-out";

fn digests(part: &Part) -> Option<Vec<(String, Option<String>)>> {
    let values = part.attributes.get(KEPT_OUT).filter(|_| part.member)?.split('|');
    let values = values.map(|value| (!value.is_empty()).then(|| value.to_owned()));
    Some(DIGESTS.iter().map(|(name, _)| (*name).to_owned()).zip(values).collect())
}

/// As a device that unfences makes it the default. Where anything that may concern it says otherwise, it does not.
fn needs_unfencing(cib: &Cib, id: &str) -> bool {
    let id = Some(crate::cleanup::base(id));
    let mut all = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
    let Some(resource) = all.find(|e| cib.attr(*e, "id") == id) else { return false };
    let parents = std::iter::successors(Some(resource), |e| cib.parent(*e));
    let defaults = cib.configuration().and_then(|all| cib.children_named(all, "rsc_defaults").next());
    let owners = parents.chain([devices::kind(cib, resource)]).chain(defaults);
    let blocks = owners.flat_map(|owner| cib.children_named(owner, "meta_attributes"));
    blocks.filter_map(|block| nvpair::get(cib, block, "requires")).all(|value| value == "unfencing")
}

impl Node {
    /// An act has failed.
    pub(super) fn keep_out(&mut self, act: &Act) {
        if let Some((id, value)) = self.to_keep_out(act) {
            self.note_kept_out(id, Some(value));
        }
    }

    /// Whom, and the value of the attribute.
    fn to_keep_out(&self, act: &Act) -> Option<(NodeId, String)> {
        let is_needed = act.planned && act.word == Word::On && !self.has_bug(Bug::WaitsForTheKeptOut);
        let is_there = |id: &NodeId| self.view().is_some_and(|view| view.members.get(id) == Some(&act.life));
        let id = self.id_of(&act.target).filter(|id| is_needed && is_there(id))?;
        let latest = |name| act.attributes.iter().rfind(|(wanted, _)| wanted == name)?.1.as_deref();
        Some((id, DIGESTS.map(|(name, _)| latest(name).unwrap_or_default()).join("|")))
    }

    pub(super) fn is_kept_out(&self, id: NodeId) -> bool {
        self.replica.status.parts.get(&id).and_then(digests).is_some()
    }

    /// Unfencings that plans wait for, and until when.
    fn awaited_unfencings(&self) -> impl Iterator<Item = (NodeId, String, u64)> {
        let open = self.fencing.acts.iter().filter(|act| !act.course.decided && !act.moot);
        open.filter_map(|act| {
            let (id, value) = self.to_keep_out(act)?;
            (!self.is_kept_out(id)).then_some((id, value, act.since + PATIENCE_MS))
        })
    }

    pub(super) fn kept_out_deadline(&self) -> Option<u64> {
        self.awaited_unfencings().map(|(_, _, at)| at).filter(|at| *at > self.now.mono_ms).min()
    }

    /// This node has not reached what the resource needs since it joined, and has not started it.
    pub(crate) fn is_kept_from(&self, resource: &ActionResource) -> bool {
        let has = |name| self.local.part.attributes.contains_key(name);
        has(KEPT_OUT)
            && !has(UNFENCED)
            && resource.class != "stonith"
            && !self.local.started.contains_key(&resource.id)
            && needs_unfencing(&self.replica.held.cib, &resource.id)
            && !self.has_bug(Bug::BelievesBlindProbes)
    }

    /// It is let in, or need not be any more.
    pub(super) fn end_keeping_out(&mut self, id: NodeId) {
        self.fencing.failures.remove(&(self.name(id), false));
        let found_nothing = |history: &History| {
            history.shutdown_lock.is_none()
                && history
                    .ops
                    .values()
                    .all(|op| (op.task.as_str(), op.interval_ms, op.rc) == ("monitor", 0, 7))
        };
        let part = self.replica.status.parts.get(&id).filter(|part| digests(part).is_some());
        let probed =
            part.iter().flat_map(|part| &part.resources).filter(|(_, history)| found_nothing(history));
        for resource in probed.map(|(resource, _)| resource.clone()).collect::<Vec<_>>() {
            self.submit(Entry::Forget { node: id, resource, slot: None, transition_key: None });
        }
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
        let now = self.now.mono_ms;
        if let Some((id, value, _)) = { self.awaited_unfencings().find(|(_, _, at)| now >= *at) } {
            let node = self.name(id);
            let text = format!("{node} is not unfenced yet: the other nodes continue without it");
            self.event("fence", text, json!({"node": node, "action": "on", "phase": "slow"}));
            return self.note_kept_out(id, Some(value));
        }
        let parts = self.replica.status.parts.iter();
        for (id, attributes) in parts.filter_map(|(id, part)| Some((*id, digests(part)?))).collect::<Vec<_>>()
        {
            let target = self.name(id);
            let devices = self.own_devices();
            if !self.options().fencing_enabled() || !devices.iter().any(|device| device.unfences) {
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
