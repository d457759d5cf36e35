//! Decides which limit each action of a transition has to keep.

use super::runner::ABORT_PROOF_PRIORITY;
use crate::Cib;
use crate::ocf::Task;
use crate::replica::tickets::Tickets;
use crate::resources::base;
use crate::resources::relations::primitives_by_id;
use rhapsody_cib::constraints;
use rhapsody_transition::{Action, ActionId, ActionKind};
use std::collections::{BTreeMap, BTreeSet};

/// What an action waits for once its inputs are confirmed. The kinds are served in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Slot {
    /// No limit applies: to fencing, to a notification after an action, and to whatever begins no operation.
    None,
    /// A lost quorum or ticket requires it, so no limit applies either.
    Urgent,
    /// A stop, a demotion, or what precedes one. Only others of its kind count against the limits.
    Release,
    /// All operations count against the limits.
    Work,
    /// Like `Work`, and `migration-limit` applies too.
    Migration,
    /// A shutdown needs no slot, but ends the view, so it goes last.
    Shutdown,
}

impl Slot {
    pub const ALL: [Slot; 6] =
        [Slot::None, Slot::Urgent, Slot::Release, Slot::Work, Slot::Migration, Slot::Shutdown];

    fn of(action: &Action) -> Slot {
        match (action.kind, Task::of(action)) {
            (_, Task::Shutdown) => Slot::Shutdown,
            (ActionKind::Pseudo | ActionKind::Cluster, _) | (_, Task::Delete | Task::LrmDelete) => Slot::None,
            _ if action.priority >= ABORT_PROOF_PRIORITY => Slot::None,
            (_, Task::MigrateTo | Task::MigrateFrom) => Slot::Migration,
            _ => Slot::Work,
        }
    }
}

/// The operations that are in flight on a node, or in the whole cluster.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Taken {
    pub operations: u32,
    pub releases: u32,
    pub migrations: u32,
}

impl Taken {
    pub fn has_room(self, slot: Slot, limit: Option<u32>, migration_limit: Option<u32>) -> bool {
        let fits = |taken: u32, limit: Option<u32>| limit.is_none_or(|limit| taken < limit);
        match slot {
            Slot::None | Slot::Urgent | Slot::Shutdown => true,
            Slot::Release => fits(self.releases, limit),
            Slot::Work => fits(self.operations, limit),
            Slot::Migration => fits(self.operations, limit) && fits(self.migrations, migration_limit),
        }
    }
}

/// The primitives that another partition or site may be about to start.
#[derive(Debug, Clone)]
pub(crate) enum Forfeited {
    All,
    Only(BTreeSet<String>),
}

impl Forfeited {
    pub fn by_tickets(cib: &Cib, tickets: &Tickets) -> Forfeited {
        let lacking =
            constraints::tickets(cib).filter(|it| it.ticket().is_some_and(|id| !tickets.is_active(id)));
        let ids: Vec<&str> = lacking.flat_map(|constraint| constraint.resources()).collect();
        let by_id = if ids.is_empty() { BTreeMap::new() } else { primitives_by_id(cib) };
        Forfeited::Only(
            ids.iter().filter_map(|id| by_id.get(id)).flatten().map(|id| (*id).to_owned()).collect(),
        )
    }

    fn includes(&self, action: &Action) -> bool {
        match self {
            Forfeited::All => true,
            Forfeited::Only(ids) => action.resource.as_ref().is_some_and(|it| ids.contains(base(&it.id))),
        }
    }
}

/// The slot of each action, in the same order.
pub(super) fn assign(
    actions: &[Action],
    index: &BTreeMap<ActionId, usize>,
    forfeited: &Forfeited,
) -> Vec<Slot> {
    let mut slots: Vec<Slot> = actions.iter().map(Slot::of).collect();
    let releases = || (0..actions.len()).filter(|&i| is_release(&actions[i]));
    let mut is_visited = vec![false; actions.len()];
    let urgent = releases().filter(|&i| forfeited.includes(&actions[i])).collect();
    for (slot, mut open) in [(Slot::Urgent, urgent), (Slot::Release, Vec::from_iter(releases()))] {
        while let Some(i) = open.pop() {
            let action = &actions[i];
            if std::mem::replace(&mut is_visited[i], true) || !may_precede_release(action) {
                continue;
            }
            if slots[i] == Slot::Work {
                slots[i] = slot;
            }
            open.extend(action.inputs.iter().filter_map(|id| index.get(id)));
        }
    }
    slots
}

fn is_release(action: &Action) -> bool {
    action.kind == ActionKind::Resource && matches!(Task::of(action), Task::Stop | Task::Demote)
}

/// Whether the action counts as a part of a stop that it precedes. A start never does.
fn may_precede_release(action: &Action) -> bool {
    action.kind != ActionKind::Resource
        || action.is_probe()
        || matches!(Task::of(action), Task::Stop | Task::Demote | Task::Notify | Task::Cancel)
}
