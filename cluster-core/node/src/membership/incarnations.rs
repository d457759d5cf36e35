//! Incarnations that may not join: outdated ones and fenced ones.
//!
//! Incarnation numbers come from the clock and a state file. If both are lost, peers report the highest number they
//! have seen, and the node restarts above it.

use super::{Context, Effect, Membership, Reads};
use crate::coverage::cover;
use crate::fencing::{UNFENCED, UNFENCED_IN};
use crate::wire::{FlushState, Message};
use crate::{Exit, Incarnation, NodeId, Output};
use std::collections::BTreeMap;

/// How often a fenced peer is sent [`Message::YouWereFenced`].
const NOTIFY_INTERVAL_MS: u64 = 1000;

impl Membership {
    /// Peers that advertise an outdated incarnation, with the highest known one.
    pub(super) fn later_incarnations(&self, cx: &Reads) -> BTreeMap<NodeId, Incarnation> {
        let connected = self.net.rows.get(&cx.me()).into_iter().flat_map(|own| &own.hears);
        let later = |id: &NodeId| {
            let in_status = cx.state_of(*id).map(|state| state.incarnation);
            let known = in_status.unwrap_or(0).max(cx.transport.peer_incarnation(*id));
            (known > self.net.rows.get(id)?.beacon.incarnation).then_some((*id, known))
        };
        self.net.later_lives.clone().into_iter().chain(connected.filter_map(later)).collect()
    }

    /// Restarts this process if a peer knows a later incarnation of this node.
    pub(super) fn restart_if_outdated(&mut self, cx: &mut Context) {
        let known = self.net.rows.values().filter_map(|row| row.beacon.later_lives.get(&cx.me())).max();
        if let Some(&incarnation) = known.filter(|incarnation| **incarnation > cx.config.incarnation) {
            cover!(IncarnationRaised);
            cx.output(Output::Exit(Exit::Outlive(incarnation)));
        }
    }

    /// Once a second, notifies peers that are declared fenced and still send heartbeats.
    pub(super) fn notify_fenced_peers(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let fenced: Vec<NodeId> = self
            .net
            .rows
            .keys()
            .copied()
            .filter(|id| *id != cx.me() && self.is_declared_fenced(cx, *id))
            .collect();
        for id in fenced {
            if self.peers.notified_fenced.get(&id).is_none_or(|at| now >= at + NOTIFY_INTERVAL_MS) {
                self.peers.notified_fenced.insert(id, now);
                let incarnation = self.incarnation_of(cx, id);
                cx.send(id, Message::YouWereFenced { incarnation });
            }
        }
    }

    pub fn handle_you_were_fenced(&mut self, cx: &mut Context, from: NodeId, incarnation: Incarnation) {
        if incarnation == cx.config.incarnation {
            cx.emit(Effect::DeclaredFenced(format!("{} has declared this node fenced", cx.name(from))));
        }
    }

    /// Notifies and excludes proposed members that are declared fenced. Returns true if there are any.
    pub(super) fn exclude_fenced(
        &mut self,
        cx: &mut Context,
        flushes: &BTreeMap<NodeId, FlushState>,
    ) -> bool {
        let is_reported_fenced = |id: &NodeId, born: Incarnation| {
            let others = flushes.values().filter_map(|flush| flush.others.nodes.get(id));
            others.into_iter().any(|state| state.fenced && state.incarnation >= born)
        };
        let fenced_members: Vec<(NodeId, Incarnation)> = flushes
            .iter()
            .filter(|(id, flush)| is_reported_fenced(id, flush.state.born) || is_fabric_fenced(**id, flushes))
            .map(|(id, flush)| (*id, flush.state.incarnation))
            .collect();
        for (id, incarnation) in &fenced_members {
            if *id == cx.me() {
                cx.emit(Effect::DeclaredFenced("the other nodes have declared this node fenced".to_owned()));
            } else {
                cx.send(*id, Message::YouWereFenced { incarnation: *incarnation });
                self.leave_out(cx, *id);
            }
        }
        !fenced_members.is_empty()
    }
}

/// Whether a proposed member was fenced after its last unfencing, and has not rebooted.
pub(super) fn is_fabric_fenced(id: NodeId, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let attributes = flushes
        .get(&id)
        .map(|flush| &flush.state.attributes)
        .filter(|attributes| attributes.contains_key(UNFENCED));
    let unfenced_in = attributes.and_then(|attributes| attributes.get(UNFENCED_IN)?.parse::<u64>().ok());
    let fabric_fenced = flushes.values().filter_map(|flush| flush.persistent.fabric_fenced.get(&id)).max();
    unfenced_in.zip(fabric_fenced).is_some_and(|(unfenced_in, fabric_fenced)| unfenced_in < *fabric_fenced)
}
