//! `cleanup` and `refresh`: failures, or whole histories, are erased, so that the resources are probed again.

use super::Context;
use crate::coverage::cover;
use crate::local::started;
use crate::ocf::Task;
use crate::replica::entry::{Entry, Origin, digest_of};
use crate::replica::status::{History, NodeState, OpRecord};
use crate::resources::{Selection, base, is_configured};
use crate::{Cib, NodeId};
use rhapsody_protocol::{CoreError, Response};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) struct Cleanup {
    /// `None`: all resources.
    pub resource: Option<String>,
    /// Only what is named, and not the group or clone that it is a part of.
    pub strict: bool,
    pub node: Option<String>,
    /// As in the name of a fail count: `monitor_10000`.
    pub operation: Option<String>,
    /// A refresh, which also erases histories without failures.
    pub all: bool,
}

impl Context<'_> {
    /// The scheduler then probes before it starts anything. Where a history has to be kept, its node probes by itself.
    pub(super) fn probe_after_maintenance(&mut self) {
        for (node, id, history) in self.unverified_after_maintenance() {
            if history.is_dispensable() {
                self.sequence(Entry::Forget { node, resource: id.clone(), slot: None, transition_key: None });
            }
        }
    }

    pub(super) fn clean(&mut self, origin: Origin, wanted: Cleanup) {
        let only = match &wanted.node {
            Some(name) => match self.id_of(name) {
                Some(id) => Some(id),
                None => {
                    self.answer(origin, Response::Error(CoreError::UnknownNode { node: name.clone() }));
                    return;
                }
            },
            None => None,
        };
        // Only the history shows what may still run on an absent node. Without it, the cluster would start a second
        // copy and not fence.
        let mut here: BTreeSet<NodeId> = self.view().map(|view| view.ids()).unwrap_or_default();
        // A dismissed node stays a member until the next view.
        let stays = |state: &NodeState| !state.detached && state.expected;
        cover!(
            RefreshSkipsDismissedNode,
            here.iter().any(|id| self.state_of(*id).is_some_and(|s| !s.expected))
        );
        here.retain(|id| self.state_of(*id).is_none_or(stays));
        // The exception is a refresh that releases a shutdown lock.
        let is_locked = |id: &NodeId| {
            let state = self.state_of(*id).filter(|state| !state.expected && !state.detached);
            let mut locks = state.iter().flat_map(|state| state.resources.values());
            wanted.all && wanted.resource.is_some() && locks.any(|history| history.shutdown_lock.is_some())
        };
        if let Some(id) = only.filter(|id| !here.contains(id) && !is_locked(id)) {
            let text = format!(
                "{} is not online, and what may still run there must not be forgotten; try again when it is back",
                self.name(id)
            );
            self.answer(origin, Response::Error(CoreError::Refused { text }));
            return;
        }
        let is_selected = |id: &NodeId| only.map_or_else(|| here.contains(id), |only| only == *id);
        let selection = wanted.resource.as_ref().map(|name| {
            Selection::of(self.cib(), name, wanted.strict).unwrap_or_else(|| Selection::removed(name))
        });
        let takes = |rsc: &str| selection.as_ref().is_none_or(|selection| selection.takes(rsc));
        let nodes = &self.status().nodes;
        if let (Some(selection), Some(name)) = (&selection, &wanted.resource)
            && !selection.configured
            && !nodes.values().flat_map(|state| state.resources.keys()).any(|rsc| selection.takes(rsc))
        {
            let resource = name.clone();
            self.answer(origin, Response::Error(CoreError::UnknownResource { resource }));
            return;
        }
        // To rename a running resource, the user refreshes its old name in maintenance mode, which releases it.
        let cib = self.cib();
        let in_maintenance = self.options().maintenance_mode();
        let lets_go =
            wanted.all && in_maintenance && selection.as_ref().is_some_and(|selection| !selection.configured);
        let has_it = |state: &NodeState| {
            state.resources.iter().any(|(rsc, history)| takes(rsc) && history.shows_active())
        };
        let mut absent = nodes.iter().filter(|(id, _)| only.is_none() && !here.contains(id));
        if let Some((id, _)) = absent.find(|(_, state)| lets_go && has_it(state)) {
            let text = format!(
                "it runs on {}, which is not online and would stop it; try again when that is back",
                self.name(*id)
            );
            return self.answer(origin, Response::Error(CoreError::Refused { text }));
        }
        // A deleted, active resource keeps its history unless it was renamed, so that the user can still name it.
        let is_left = |rsc: &str, history: &History| {
            in_maintenance && selection.is_none() && history.shows_active() && !is_configured(cib, rsc)
        };
        let operation = wanted.operation.as_deref();
        let mut forget = Vec::new();
        for (id, state) in nodes.iter().filter(|(id, _)| is_selected(id)) {
            for (rsc, history) in state.resources.iter().filter(|(rsc, _)| takes(rsc)) {
                let failed = history.ops.values().any(|op| {
                    let this = operation.is_none_or(|o| o == format!("{}_{}", op.task, op.interval_ms));
                    this && op.has_failed()
                }) || state.attributes.keys().any(|name| {
                    let rest = name.strip_prefix("fail-count-").and_then(|r| r.rsplit_once('#'));
                    rest.is_some_and(|(r, op)| base(r) == base(rsc) && operation.is_none_or(|o| o == op))
                });
                cover!(
                    RefreshSparesMigrationTarget,
                    self.is_migrating_to(*id, rsc, |source| !is_selected(&source))
                );
                let is_safe = here.contains(id) || history.shutdown_lock.is_some();
                let is_left = is_left(rsc, history);
                let is_renamed = wanted.all && is_left && is_found_by_another_name(cib, state, history);
                if (failed || is_renamed || (wanted.all && !is_left))
                    && is_safe
                    && !self.is_migrating_to(*id, rsc, |source| !is_selected(&source))
                {
                    forget.push((*id, rsc.clone(), lets_go || is_renamed));
                }
            }
        }
        // Fail counts may bear the name without the number of the instance.
        let one = selection.is_some_and(|selection| !selection.instances.is_empty());
        for (node, rsc, lets_go) in forget {
            for entry in self.clear_failures(node, if one { &rsc } else { base(&rsc) }, operation) {
                self.sequence(entry);
            }
            if lets_go {
                let (resource, slot) = (rsc.clone(), Some(started::SLOT.to_owned()));
                self.sequence(Entry::Forget { node, resource, slot, transition_key: None });
            }
            self.sequence(Entry::Forget { node, resource: rsc, slot: None, transition_key: None });
        }
        self.answer(origin, Response::Done);
    }
}

/// Whether a probe of a configured resource with the same agent and parameters has found it. Without parameters, an
/// agent identifies a resource only by its name.
fn is_found_by_another_name(cib: &Cib, state: &NodeState, old: &History) -> bool {
    let Some(last) = old.ops.get("last_0").filter(|op| op.digest != digest_of(&BTreeMap::new(), 0)) else {
        return false;
    };
    state.resources.iter().any(|(id, new)| {
        let has_found =
            |op: &OpRecord| op.task == Task::Monitor && op.rc.is_active() && op.digest == last.digest;
        (&new.class, &new.provider, &new.agent) == (&old.class, &old.provider, &old.agent)
            && new.ops.get("last_0").is_some_and(has_found)
            && is_configured(cib, id)
    })
}
