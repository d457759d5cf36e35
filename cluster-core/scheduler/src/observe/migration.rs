//! A live migration is recorded in halves: `migrate_to` on the source, `migrate_from` on the target, then
//! a stop on the source. Each half is read together with the history of the other node.

use super::replay::Subject;
use super::{Migration, Record, Verdict, rc, records_of};
use crate::config::{NodeIdx, Role, Task};

/// What a migration in a history says beyond the role on its own node.
#[derive(Debug, Default)]
pub(super) struct Elsewhere {
    /// The other node, if the unit may be active there although that node's history does not say so.
    pub active_on: Option<NodeIdx>,
    /// It got there, if at all, by a migration that failed.
    pub is_suspect: bool,
    pub half_done: Option<Migration>,
    /// A node where the unit is not known to be active, but where the migration may have left something.
    pub to_stop_on: Option<NodeIdx>,
    pub failed: bool,
}

/// The other node of a migration and its history of the unit.
struct Peer {
    node: NodeIdx,
    is_online: bool,
    records: Vec<Record>,
}

impl Peer {
    fn of(subject: Subject, record: &Record) -> Option<Peer> {
        let doc = subject.input.doc;
        let side = if record.task == Task::MigrateTo { "migrate_target" } else { "migrate_source" };
        let node =
            subject.config.node(doc.attr(record.element, side)?).filter(|&node| node != subject.node)?;
        let state = &subject.nodes[node.index()];
        let mut histories = state.element.into_iter().flat_map(|state| subject.input.histories(state));
        let history = histories.find(|&history| doc.attr(history, "id") == Some(subject.id));
        let records = history.map(|history| records_of(doc, history)).unwrap_or_default();
        Some(Peer { node, is_online: state.online, records })
    }

    /// The newest half of a migration with the subject's node.
    fn half(&self, subject: Subject, task: Task) -> Option<&Record> {
        let side = if task == Task::MigrateTo { "migrate_target" } else { "migrate_source" };
        let names_us = |record: &Record| {
            let name = subject.input.doc.attr(record.element, side);
            name.and_then(|name| subject.config.node(name)) == Some(subject.node)
        };
        self.records.iter().rev().find(|record| record.task == task && names_us(record))
    }

    /// Has the peer found out the unit's state since the migration? Then its own history tells it.
    fn has_moved_on(&self, own_half: Option<&Record>, other_half: &Record) -> bool {
        self.records.iter().filter(|record| tells_state(record)).any(|record| match own_half {
            Some(half) => is_later(record, half),
            // Call ids of two nodes are a poor guide, but the only one.
            None if record.time == 0 || other_half.time == 0 => is_later(record, other_half),
            None => record.time > other_half.time,
        })
    }

    fn has_started(&self) -> bool {
        let last = self.records.iter().rfind(|record| tells_state(record));
        last.is_some_and(|record| record.task == Task::Start)
    }

    /// Without a result in its history the peer is going to be probed.
    fn is_known(&self) -> bool {
        self.records.iter().any(|record| record.result != Verdict::Pending)
    }
}

fn tells_state(record: &Record) -> bool {
    match record.task {
        Task::Start | Task::Stop | Task::MigrateTo | Task::MigrateFrom => true,
        _ => record.is_probe() && record.rc == rc::NOT_RUNNING,
    }
}

/// Of two entries of one node.
fn is_later(record: &Record, than: &Record) -> bool {
    match (record.result, than.result) {
        (_, Verdict::Pending) => false,
        (Verdict::Pending, _) => true,
        _ => record.call_id > than.call_id,
    }
}

fn is_superseded(record: &Record, records: &[Record]) -> bool {
    records.iter().any(|other| tells_state(other) && is_later(other, record))
}

/// A `migrate_to` is in flight. If its node is lost, nobody knows whether the unit has arrived.
pub(super) fn sending(subject: Subject, record: &Record, elsewhere: &mut Elsewhere) {
    if subject.nodes[subject.node.index()].is_unclean() {
        elsewhere.to_stop_on =
            Peer::of(subject, record).filter(|target| target.is_online).map(|target| target.node);
    }
}

/// A `migrate_to` has succeeded. Returns the role on the source.
pub(super) fn sent(subject: Subject, record: &Record, records: &[Record], elsewhere: &mut Elsewhere) -> Role {
    let Some(target) = Peer::of(subject, record) else { return Role::Started };
    let superseded = is_superseded(record, records);
    let arrival = target.half(subject, Task::MigrateFrom);
    let target_moved_on = target.has_moved_on(arrival, record);
    if superseded && (arrival.is_some() || target_moved_on) {
        return Role::Started;
    }
    let may_be_there = target.is_online && !target_moved_on;
    match arrival.map(|arrival| arrival.result) {
        Some(Verdict::Done) => {
            elsewhere.to_stop_on = Some(subject.node);
            return Role::Stopped;
        }
        Some(Verdict::Pending) | None if target.is_online && !target.is_known() => {}
        Some(Verdict::Pending) | None if may_be_there => {
            elsewhere.active_on = Some(target.node);
            if subject.nodes[subject.node.index()].online {
                elsewhere.half_done = Some(Migration { source: subject.node, target: target.node });
            }
        }
        _ if may_be_there => elsewhere.active_on = Some(target.node),
        _ => elsewhere.failed |= !superseded,
    }
    Role::Started
}

/// One half has failed, so the unit may be on both nodes.
pub(super) fn failed(subject: Subject, record: &Record, elsewhere: &mut Elsewhere) {
    let Some(peer) = Peer::of(subject, record) else { return };
    let other = if record.task == Task::MigrateTo { Task::MigrateFrom } else { Task::MigrateTo };
    if peer.is_known() && !peer.has_moved_on(peer.half(subject, other), record) {
        elsewhere.active_on = peer.is_online.then_some(peer.node);
        elsewhere.is_suspect = peer.is_online && !peer.has_started();
    }
}
