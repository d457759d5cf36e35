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
    /// Selects only the named resource, and not the group or clone that contains it.
    pub strict: bool,
    pub node: Option<String>,
    /// The operation, as it appears in the name of a fail count: `monitor_10000`.
    pub operation: Option<String>,
    /// A refresh, which also erases histories without failures.
    pub is_refresh: bool,
}

impl Context<'_> {
    /// Erases the histories of stopped resources whose maintenance has ended, so that the scheduler probes before it
    /// starts anything. Where a history has to be kept, its node probes by itself.
    pub(super) fn probe_after_maintenance(&mut self) {
        for (node, id, history) in self.unverified_after_maintenance() {
            if history.is_dispensable() {
                self.sequence(Entry::Forget { node, resource: id.clone(), slot: None, transition_key: None });
            }
        }
    }

    /// Sequences the entries that erase the selected histories and fail counts, and responds to the client.
    pub(super) fn clean(&mut self, origin: Origin, request: Cleanup) {
        let only_node = match &request.node {
            Some(name) => match self.id_of(name) {
                Some(id) => Some(id),
                None => {
                    self.respond(origin, Response::Error(CoreError::UnknownNode { node: name.clone() }));
                    return;
                }
            },
            None => None,
        };
        // Only the history shows what may still run on an absent node. Without it, the cluster would start a second
        // copy and not fence.
        let mut online: BTreeSet<NodeId> = self.view().map(|view| view.ids()).unwrap_or_default();
        // A dismissed node stays a member until the next view.
        let is_staying = |state: &NodeState| !state.detached && state.expected;
        cover!(
            RefreshSkipsDismissedNode,
            online.iter().any(|id| self.state_of(*id).is_some_and(|s| !s.expected))
        );
        online.retain(|id| self.state_of(*id).is_none_or(is_staying));
        // The exception is a refresh that releases a shutdown lock.
        let is_locked = |id: &NodeId| {
            let state = self.state_of(*id).filter(|state| !state.expected && !state.detached);
            let mut locks = state.iter().flat_map(|state| state.resources.values());
            request.is_refresh
                && request.resource.is_some()
                && locks.any(|history| history.shutdown_lock.is_some())
        };
        if let Some(id) = only_node.filter(|id| !online.contains(id) && !is_locked(id)) {
            let text = format!(
                "{} is not online, and what may still run there must not be forgotten; try again when it is back",
                self.name(id)
            );
            self.respond(origin, Response::Error(CoreError::Refused { text }));
            return;
        }
        let is_selected = |id: &NodeId| only_node.map_or_else(|| online.contains(id), |only| only == *id);
        let selection = request.resource.as_ref().map(|name| {
            Selection::of(self.cib(), name, request.strict).unwrap_or_else(|| Selection::removed(name))
        });
        let selects = |history_id: &str| {
            selection.as_ref().is_none_or(|selection| selection.matches_history(history_id))
        };
        let nodes = &self.status().nodes;
        if let (Some(selection), Some(name)) = (&selection, &request.resource)
            && !selection.configured
            && !nodes
                .values()
                .flat_map(|state| state.resources.keys())
                .any(|history_id| selection.matches_history(history_id))
        {
            let resource = name.clone();
            self.respond(origin, Response::Error(CoreError::UnknownResource { resource }));
            return;
        }
        // To rename a running resource, the user refreshes its old name in maintenance mode, which releases it.
        let cib = self.cib();
        let in_maintenance = self.options().maintenance_mode();
        let releases = request.is_refresh
            && in_maintenance
            && selection.as_ref().is_some_and(|selection| !selection.configured);
        let runs_selected = |state: &NodeState| {
            state.resources.iter().any(|(history_id, history)| selects(history_id) && history.shows_active())
        };
        let mut absent = nodes.iter().filter(|(id, _)| only_node.is_none() && !online.contains(id));
        if let Some((id, _)) = absent.find(|(_, state)| releases && runs_selected(state)) {
            let text = format!(
                "it runs on {}, which is not online and would stop it; try again when that is back",
                self.name(*id)
            );
            return self.respond(origin, Response::Error(CoreError::Refused { text }));
        }
        // A deleted, active resource keeps its history unless it was renamed, so that the user can still name it.
        let is_orphan = |history_id: &str, history: &History| {
            in_maintenance && selection.is_none() && history.shows_active() && !is_configured(cib, history_id)
        };
        let operation = request.operation.as_deref();
        let mut to_erase = Vec::new();
        for (id, state) in nodes.iter().filter(|(id, _)| is_selected(id)) {
            for (history_id, history) in state.resources.iter().filter(|(history_id, _)| selects(history_id))
            {
                let has_failed = history.ops.values().any(|op| {
                    let is_selected_operation =
                        operation.is_none_or(|wanted| wanted == format!("{}_{}", op.task, op.interval_ms));
                    is_selected_operation && op.has_failed()
                }) || state.attributes.keys().any(|name| {
                    let rest = name.strip_prefix("fail-count-").and_then(|r| r.rsplit_once('#'));
                    rest.is_some_and(|(r, op)| {
                        base(r) == base(history_id) && operation.is_none_or(|wanted| wanted == op)
                    })
                });
                cover!(
                    RefreshSparesMigrationTarget,
                    self.is_migrating_to(*id, history_id, |source| !is_selected(&source))
                );
                // An absent node's history is erased only to release a shutdown lock.
                let is_safe = online.contains(id) || history.shutdown_lock.is_some();
                let is_orphan = is_orphan(history_id, history);
                let is_renamed =
                    request.is_refresh && is_orphan && is_found_by_another_name(cib, state, history);
                if (has_failed || is_renamed || (request.is_refresh && !is_orphan))
                    && is_safe
                    && !self.is_migrating_to(*id, history_id, |source| !is_selected(&source))
                {
                    to_erase.push((*id, history_id.clone(), releases || is_renamed));
                }
            }
        }
        // The names of fail counts may lack the instance number.
        let is_single_instance = selection.is_some_and(|selection| !selection.instances.is_empty());
        for (node, history_id, releases) in to_erase {
            for entry in self.clear_failures(
                node,
                if is_single_instance { &history_id } else { base(&history_id) },
                operation,
            ) {
                self.sequence(entry);
            }
            if releases {
                let (resource, slot) = (history_id.clone(), Some(started::SLOT.to_owned()));
                self.sequence(Entry::Forget { node, resource, slot, transition_key: None });
            }
            self.sequence(Entry::Forget { node, resource: history_id, slot: None, transition_key: None });
        }
        self.respond(origin, Response::Done);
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
