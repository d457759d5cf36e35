//! Checks that a view in which no message is under way knows the status of each member (S17).

use super::{Checks, Exemption};
use crate::machine::{machine_index, node_id};
use crate::world::World;
use rhapsody_node::Task;
use rhapsody_node::replica::facts::Facts;
use rhapsody_node::replica::status::OpRecord;
use std::collections::{BTreeMap, BTreeSet};

impl Checks {
    /// S17: the view's copy of the status of node `m` is that node's own.
    pub(crate) fn status_is_replicated(world: &mut World, m: usize) {
        let Some(node) = world.machines[m].node() else { return };
        let (own, Some(copy)) = node.own_and_replicated_facts() else { return };
        let differences = if own != copy && is_quiet(world, m) { differences(own, copy) } else { Vec::new() };
        Self::count(world, "S17");
        for (difference, pending) in differences {
            let is_unscheduled = pending.as_ref().is_some_and(|op| op.transition_key.starts_with("0:0:"));
            let exemptions = [
                (Exemption::OperationIsUnscheduled, is_unscheduled),
                (Exemption::StopHasCrossedStatus, pending.is_some_and(|op| is_stop_by_another_node(&op, m))),
            ];
            if !Self::is_waived(world, exemptions) {
                Self::fail(world, format!("S17: the view's copy of n{} differs: {difference}", m + 1));
            }
        }
    }
}

/// Whether all members of the view of node `m` are in it, keep its quorum, and have handled all messages.
fn is_quiet(world: &World, m: usize) -> bool {
    let Some(view) = world.machines[m].node().and_then(|node| node.belief().view) else { return false };
    view.members.iter().all(|(id, incarnation)| {
        let machine = &world.machines[machine_index(*id)];
        let is_free = world.now > machine.resumes_at() && machine.busy_until.is_none_or(|at| world.now > at);
        machine.node().is_some_and(|node| {
            is_free
                && machine.incarnation == *incarnation
                && node.view_id() == Some(view.id)
                && node.is_quorate() == view.quorum.quorate
                && !node.expects_new_view()
                && view.members.keys().all(|peer| !node.has_messages_for(*peer))
        })
    })
}

/// Whether another node has ordered this stop or demote. The last field of a transition key begins with that node's id.
fn is_stop_by_another_node(op: &OpRecord, m: usize) -> bool {
    matches!(op.task, Task::Stop | Task::Demote)
        && !op.transition_key.contains(&format!(":{:08x}-", node_id(m)))
}

/// Describes each attribute and operation that differs, with the node's own operation if that is pending.
fn differences(own: &Facts, copy: &Facts) -> Vec<(String, Option<OpRecord>)> {
    let [own, copy] = [own, copy].map(outline);
    let keys: BTreeSet<&String> = own.keys().chain(copy.keys()).collect();
    let difference = |key: &String| {
        let (own, copy) = (own.get(key), copy.get(key));
        let pending = own.and_then(|(_, op)| op.filter(|op| op.is_pending()));
        let [own, copy] = [own, copy].map(|entry| entry.map(|(text, _)| text));
        (own != copy).then(|| (format!("{key} is {own:?}, and {copy:?} in the copy"), pending.cloned()))
    };
    keys.into_iter().filter_map(difference).collect()
}

/// What the scheduler reads: the attributes, and the task, the result and the parameters of each operation.
fn outline(facts: &Facts) -> BTreeMap<String, (String, Option<&OpRecord>)> {
    let describe = |op: &OpRecord| {
        format!("{} rc {} {:?} {} {}", op.key, op.rc, op.status, op.transition_key, op.digest)
    };
    let operations = facts.resources.iter().flat_map(|(id, history)| {
        history.ops.iter().map(move |(slot, op)| (format!("{slot} of {id}"), (describe(op), Some(op))))
    });
    let attributes = facts.attributes.iter().map(|(name, value)| (name.clone(), (value.clone(), None)));
    operations.chain(attributes).collect()
}
