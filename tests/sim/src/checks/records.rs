//! Checks the agents' records that are acknowledged before they are stored (S15). The others fall under S3.

use super::changes::allows_two_quorums;
use super::quorum::times_to_notice;
use super::{Checks, Exemption};
use crate::machine::{machine_index, node_id};
use crate::world::World;
use crate::xml::has_marker;
use rhapsody_node::membership::view::{View, ViewId};
use rhapsody_protocol::Event;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Records {
    /// The markers of all records that agents have written.
    written: BTreeSet<String>,
    /// The records that have no response yet, by marker. The value is the view that held the record when a quorum formed
    /// without any of its holders.
    open: BTreeMap<String, Option<ViewId>>,
    /// The records that must stay in force, by marker.
    held: BTreeMap<String, Held>,
    /// The marker of each deleted record, with that of the change which deletes it.
    deleted: Vec<(String, String)>,
    /// The acknowledged records whose loss a holder has to log, each with the processes that have it, by machine.
    watched: BTreeMap<String, BTreeMap<usize, u64>>,
    /// The machines that have logged the loss of a record, each with that line.
    logged: Vec<(usize, String)>,
}

#[derive(Default)]
struct Held {
    /// The view in which the agent got its response.
    since: ViewId,
    /// The machines that have the record in memory, each with its boot.
    holders: BTreeMap<usize, u64>,
    /// The holders that have missed the latest quorate view.
    left_behind: BTreeSet<usize>,
    /// The holders had quorum only by a witness without storage.
    is_unrecorded: bool,
    /// They lacked a change that another side had made with the vote of such a witness.
    has_missed_change: bool,
}

impl Records {
    /// Called before an agent writes the record with this marker.
    pub fn expect(&mut self, marker: String) {
        self.written.insert(marker.clone());
        self.open.insert(marker, None);
    }

    pub(super) fn was_written(&self, marker: &str) -> bool {
        self.written.contains(marker)
    }

    /// Called for each response to a change.
    pub fn on_response(&mut self, marker: &str) {
        self.open.remove(marker);
    }

    /// The markers of the records that must stay in force.
    pub(super) fn markers(&self) -> impl Iterator<Item = &String> {
        self.held.keys()
    }

    /// Called for each event in the journal of machine `m`.
    pub(crate) fn on_event(&mut self, m: usize, event: &Event) {
        if event.code == "agent_record" && event.text.contains(" lost against ") {
            self.logged.push((m, event.text.clone()));
        }
    }

    /// Called when the machine's node has shut down.
    pub(crate) fn forget_holder(&mut self, m: usize) {
        self.held.values_mut().for_each(|held| _ = held.holders.remove(&m));
    }
}

pub(super) fn is_in_force(world: &World, m: usize, marker: &str) -> bool {
    world.machines[m].node().is_some_and(|node| has_marker(&node.configuration().to_xml(), marker))
}

/// Marks the records without a response that only nodes outside of this quorate view hold.
fn find_bypassed_records(world: &mut World, view: &View) {
    let mut open = std::mem::take(&mut world.checks.records.open);
    for (marker, bypassed_in) in &mut open {
        let holders: Vec<usize> = (0..world.plan.nodes).filter(|m| is_in_force(world, *m, marker)).collect();
        if holders.iter().all(|m| !view.members.contains_key(&node_id(*m))) {
            let holder = holders.first().and_then(|m| world.machines[*m].node());
            *bypassed_in = holder.and_then(|node| node.view_id()).or(*bypassed_in);
        }
    }
    world.checks.records.open = open;
}

/// Whether machine `m` lacks a change of this split that rests on the vote of a witness without storage
/// (docs/witness.md). Both sides have then acted, and the records of one go with its changes.
fn lacks_unrecorded_change(world: &World, m: usize) -> bool {
    world.checks.unrecorded_in_split.iter().any(|change| !is_in_force(world, m, change))
}

/// Fails unless machine `m` has logged that it has dropped the record, or a losing configuration with it was kept.
fn check_loss_is_logged(world: &mut World, m: usize, marker: &str) {
    let names_record = |text: &str| text.split_whitespace().any(|word| word == marker);
    let is_logged = world.checks.records.logged.iter().any(|(by, text)| *by == m && names_record(text));
    if !is_logged && !world.lost_documents.iter().any(|document| has_marker(document, marker)) {
        Checks::fail(world, format!("S15: n{} has dropped {marker}, and its log does not say so", m + 1));
    }
}

impl Checks {
    /// Called when node `m` lets an agent go on without the disks. All members must have the record.
    pub(crate) fn record_is_in_force(world: &mut World, m: usize, marker: String) {
        let view_of = |world: &World, m: usize| world.machines[m].node().and_then(|node| node.view_id());
        let Some(since) = view_of(world, m) else { return };
        Self::count(world, "S15");
        let mut holders = BTreeMap::new();
        for member in 0..world.plan.nodes {
            if is_in_force(world, member, &marker) {
                holders.insert(member, world.machines[member].boot);
            } else if view_of(world, member) == Some(since) {
                Self::fail(
                    world,
                    format!("S15: {marker} is acknowledged, but not in force on n{}", member + 1),
                );
            }
        }
        let processes = holders.keys().map(|m| (*m, world.machines[*m].process_id)).collect();
        world.checks.records.watched.insert(marker.clone(), processes);
        world.checks.splits.on_acknowledged(m, &marker);
        if Self::acknowledges_split_record(world, m, &marker) {
            return;
        }
        // The cluster has gone on without the record, and the holders have not noticed that yet.
        let is_bypassed = world.checks.records.open.get(&marker) == Some(&Some(since));
        // It had gone on before the record, but this node's clocks have stood still meanwhile.
        let has_thawed = world.machines[m].node().is_some_and(|node| {
            times_to_notice(world, m, node).contains(&(Exemption::ClocksHaveStoodStill, true))
        });
        let exemptions = [
            (Exemption::QuorumFormedWithoutRecord, is_bypassed),
            (Exemption::RecordAfterClocksStoodStill, has_thawed),
        ];
        if Self::is_waived(world, exemptions) {
            return;
        }
        let machines: Vec<usize> = holders.keys().copied().collect();
        let is_unrecorded = world.plan.witness_is_stateless && !Self::is_majority(world, m, &machines);
        let has_missed_change = lacks_unrecorded_change(world, m);
        let held = Held { since, holders, is_unrecorded, has_missed_change, ..Held::default() };
        world.checks.records.held.insert(marker, held);
    }

    /// From here on the record may be gone, and it must be if the `deletion` survives.
    pub(crate) fn record_is_deleted(world: &mut World, marker: &str, deletion: String) {
        let checks = &mut world.checks;
        checks.acknowledged.retain(|acknowledged| acknowledged != marker);
        checks.records.held.remove(marker);
        checks.records.watched.remove(marker);
        checks.split_records.forget(marker);
        checks.records.deleted.push((marker.to_owned(), deletion));
    }

    /// Called when a process starts or installs a view. No exemption lets it drop a record in silence.
    pub(crate) fn dropped_records_are_logged(world: &mut World, m: usize) {
        let process_id = world.machines[m].process_id;
        let mut watched = std::mem::take(&mut world.checks.records.watched);
        for (marker, processes) in &mut watched {
            if is_in_force(world, m, marker) {
                processes.insert(m, process_id);
            } else if processes.remove(&m) == Some(process_id) {
                // The events of this step follow.
                let marker = marker.clone();
                world.later(0, move |world| check_loss_is_logged(world, m, &marker));
            }
        }
        world.checks.records.watched = watched;
    }

    /// A quorate view must have each record that one of its members holds. One without such a member may lose it.
    pub(super) fn view_keeps_records(world: &mut World, m: usize, view: &View) {
        Self::dropped_records_are_logged(world, m);
        if view.quorum.quorate {
            find_bypassed_records(world, view);
        }
        for (marker, mut held) in std::mem::take(&mut world.checks.records.held) {
            Self::count(world, "S15");
            held.holders.retain(|m, boot| world.machines[*m].powered && world.machines[*m].boot == *boot);
            let has_holder = view.members.keys().any(|id| held.holders.contains_key(&machine_index(*id)));
            if is_in_force(world, m, &marker) {
                held.holders.insert(m, world.machines[m].boot);
                if view.quorum.quorate && view.id > held.since {
                    let is_absent = |m: &usize| !view.members.contains_key(&node_id(*m));
                    held.left_behind = held.holders.keys().copied().filter(is_absent).collect();
                }
            } else if held.holders.is_empty() || (view.quorum.quorate && !has_holder) {
                continue;
            } else if view.quorum.quorate && view.id > held.since {
                let has_lost_merge =
                    held.is_unrecorded && (held.has_missed_change || lacks_unrecorded_change(world, m));
                let mut members = held.holders.keys().filter(|m| view.members.contains_key(&node_id(**m)));
                let are_left_behind = members.all(|m| held.left_behind.contains(m));
                let is_contested = world.checks.splits.is_contested(&marker);
                let exemptions = [
                    (Exemption::RecordOfAnotherQuorum, is_contested && allows_two_quorums(world)),
                    (Exemption::RecordBesideStatelessWitness, has_lost_merge),
                    (Exemption::HoldersWereLeftBehind, are_left_behind),
                ];
                if !Self::is_waived(world, exemptions) {
                    Self::fail(world, format!("S15: view {} lacks {marker}, which a member held", view.id));
                }
                continue;
            }
            world.checks.records.held.insert(marker, held);
        }
        if view.members.len() == world.plan.nodes {
            world.checks.unrecorded_in_split.clear();
        }
    }

    /// Checks the `configuration` of the settled cluster, which has no unstored records.
    pub(super) fn records_are_stored(world: &mut World, configuration: &str) {
        let Records { held, deleted, written, .. } = std::mem::take(&mut world.checks.records);
        world.checks.records.written = written;
        for marker in held.keys().filter(|marker| !has_marker(configuration, marker)) {
            Self::fail(world, format!("S15: {marker} was in force and is gone"));
        }
        for (marker, deletion) in deleted {
            if has_marker(configuration, &deletion) && has_marker(configuration, &marker) {
                Self::fail(world, format!("S15: {marker} has outranked {deletion}, which deleted it"));
            }
        }
    }
}
