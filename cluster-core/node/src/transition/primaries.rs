//! Restricts a transition while the role of a promoted instance is only its last known one; see
//! `controller/primaries.rs`.

use super::graph::{ids_where, remove_with_dependents, successors};
use super::ordering::{AnnouncedOperation, skip};
use crate::NodeId;
use crate::coverage::cover;
use crate::ocf::Task;
use crate::resources::base;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// A node, and the id of a history there.
pub(crate) type Instance = (NodeId, String);

/// The promoted instances whose histories were erased.
#[derive(Debug, Clone, Default)]
pub(crate) struct Primaries {
    /// The scheduler takes these for stopped.
    pub unprobed: BTreeSet<Instance>,
    /// Their probes are pending, and the scheduler takes them for promoted.
    pub probed: BTreeSet<Instance>,
}

impl Primaries {
    /// If the transition can probe an unprobed instance at once, drops all but such probes, and returns true. The rest
    /// was planned for a cluster without that primary.
    pub(super) fn keep_only_probes(
        &self,
        transition: &mut Transition,
        instance_of: impl Fn(&Action) -> Option<Instance>,
    ) -> bool {
        let is_ready_probe = |action: &Action| action.is_probe() && action.inputs.is_empty();
        let is_of_primary =
            |action: &Action| instance_of(action).is_some_and(|it| self.unprobed.contains(&it));
        let actions = &mut transition.actions;
        if self.unprobed.is_empty() || !actions.iter().any(|it| is_ready_probe(it) && is_of_primary(it)) {
            return false;
        }
        cover!(PrimaryProbedFirst);
        actions.retain(is_ready_probe);
        true
    }

    /// Drops what needs the true role of a probed instance, with its dependents: each operation on the instance, and the
    /// starts and promotions of its siblings. The probe's result causes another transition.
    pub(super) fn drop_what_awaits_probes(
        &self,
        transition: &mut Transition,
        instance_of: impl Fn(&Action) -> Option<Instance>,
    ) {
        if self.probed.is_empty() {
            return;
        }
        let is_probed = |action: &Action| instance_of(action).is_some_and(|it| self.probed.contains(&it));
        let is_of_same_clone = |action: &Action| {
            let resource = action.resource.as_ref().filter(|_| action.kind == ActionKind::Resource);
            resource.is_some_and(|resource| self.probed.iter().any(|(_, id)| base(id) == base(&resource.id)))
        };
        let actions = &mut transition.actions;
        let waiting = ids_where(actions, |action| {
            is_of_same_clone(action)
                && match Task::of(action) {
                    Task::Notify => false,
                    Task::Start | Task::Promote => true,
                    _ => is_probed(action),
                }
        });
        let forward = successors(actions);
        remove_with_dependents(actions, &forward, &waiting);
        // A notification of the instance would queue behind its probe, and hold up the stop that it announces.
        let needless = ids_where(actions, |action| {
            AnnouncedOperation::new(action).filter(|_| is_of_same_clone(action)).is_some_and(|announced| {
                is_probed(action) || !actions.iter().any(|other| announced.matches(other))
            })
        });
        actions.iter_mut().filter(|action| needless.contains(&action.id)).for_each(skip);
    }
}
