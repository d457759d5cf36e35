//! Transfers the bulk of a join while the members are still in their view.
//!
//! The proposer and a joining node send each other the configuration and status that the other lacks. Neither applies
//! them: they are only the base against which the messages of the view change are then [encoded](Delta). So the view
//! change still decides on the current state, and is short even if that has changed since the transfer.

use super::delta::Delta;
use super::exchange::Known;
use super::{Cluster, Context, Members, Membership, Reads};
use crate::replica::config::Stamp;
use crate::wire::Message;
use crate::{Incarnation, NodeId, format};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Identifies a transfer: its proposer, and a number that rises in that process.
pub type TransferId = (NodeId, u64);

/// One message of a transfer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Step {
    /// The sender's versions of the configuration and the status, and the highest view number that it has promised. The
    /// proposer sends its summary first, and the joining node replies with its own.
    Summary { config: Stamp, known: Known, promised: u64 },
    /// The data that the receiver lacks according to its summary.
    Base(#[serde(with = "serde_bytes")] Vec<u8>),
    /// The joining node has the proposer's base.
    Done,
    /// A message of the view change.
    Encoded(Delta),
}

#[derive(Default)]
pub(super) struct CatchUp {
    transfers: BTreeMap<Ends, Transfer>,
    /// The number of the last transfer that this node has begun.
    last_number: u64,
    /// How often the join of each node has failed.
    failures: BTreeMap<NodeId, u32>,
    /// The nodes of the target that this node's last proposal lacks.
    pub left_out: BTreeSet<NodeId>,
    /// The members of the last proposal of another node that this one has accepted since its view.
    pub proposed: Members,
}

/// The two nodes of a transfer, one of which is this node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Ends {
    proposer: NodeId,
    joiner: NodeId,
}

#[derive(Default)]
struct Transfer {
    number: u64,
    peer_incarnation: Incarnation,
    /// When the transfer began, or its last step arrived.
    step_at: u64,
    /// The base for encoding this node's messages.
    sent: Vec<u8>,
    /// The base for decoding the peer's messages.
    received: Vec<u8>,
    /// The configuration, if both had it and so neither has sent it.
    common: Option<Stamp>,
    /// The highest view number that the peer has promised.
    peer_promised: u64,
    is_done: bool,
    /// A stall of this transfer has been logged.
    has_stalled: bool,
}

impl Membership {
    /// Begins a transfer to each joining node that has none, and returns the nodes that have not caught up yet.
    pub(super) fn begin_transfers(&mut self, cx: &mut Context, joining: &Members) -> BTreeSet<NodeId> {
        let mut lagging = BTreeSet::new();
        for &joiner in joining.keys() {
            let transfer = self.catch_up.transfers.get(&Ends { proposer: cx.me(), joiner });
            if transfer.is_none_or(|transfer| !transfer.is_done) {
                lagging.insert(joiner);
            }
            if transfer.is_none() {
                self.begin_transfer(cx, joiner);
            }
        }
        lagging
    }

    /// Begins a transfer as the proposer. It replaces any earlier one to this node.
    fn begin_transfer(&mut self, cx: &mut Context, joiner: NodeId) {
        self.catch_up.last_number += 1;
        let id = (cx.me(), self.catch_up.last_number);
        self.open_transfer(cx, id, joiner);
    }

    /// Creates this node's end of a transfer, and sends its summary.
    fn open_transfer(&mut self, cx: &mut Context, id: TransferId, peer: NodeId) {
        let (proposer, number) = id;
        let (peer_incarnation, step_at) = (self.incarnation_of(cx, peer), cx.now.mono_ms);
        let transfer = Transfer { number, peer_incarnation, step_at, ..Transfer::default() };
        self.catch_up.transfers.insert(cx.ends_of(proposer, peer), transfer);
        let (config, known) = (cx.replica.committed().stamp.clone(), cx.status().known());
        send_step(cx, peer, id, Step::Summary { config, known, promised: self.promised.counter });
    }

    /// Handles a step of a transfer, as its proposer or as the joining node.
    pub(crate) fn handle_catch_up(&mut self, cx: &mut Context, from: NodeId, id: TransferId, step: Step) {
        let (proposer, number) = id;
        let is_joining = proposer == from;
        if is_joining && matches!(step, Step::Summary { .. }) {
            self.open_transfer(cx, id, from);
        }
        let transfer = self.catch_up.transfers.get_mut(&cx.ends_of(proposer, from));
        let Some(transfer) = transfer.filter(|transfer| transfer.number == number) else { return };
        transfer.step_at = cx.now.mono_ms;
        let committed = cx.replica.committed();
        match step {
            Step::Summary { config, known, promised } => {
                transfer.peer_promised = promised;
                transfer.common = Some(config).filter(|config| *config == committed.stamp);
                transfer.sent = format::write(&cx.facts_lacking_in(&known, is_joining));
                if transfer.common.is_none() {
                    transfer.sent.extend(committed.cib.to_xml().into_bytes());
                }
                send_step(cx, from, id, Step::Base(transfer.sent.clone()));
            }
            Step::Base(bytes) => {
                (transfer.received, transfer.is_done) = (bytes, is_joining);
                if is_joining {
                    send_step(cx, from, id, Step::Done);
                }
            }
            // The configuration has changed meanwhile, and the base lacks it altogether.
            Step::Done if transfer.common.as_ref().is_some_and(|common| *common != committed.stamp) => {
                self.begin_transfer(cx, from)
            }
            Step::Done => transfer.is_done = true,
            Step::Encoded(delta) => {
                let Some(bytes) = delta.decode(&transfer.received) else { return };
                self.handle_decoded(cx, from, &bytes);
            }
        }
    }

    fn handle_decoded(&mut self, cx: &mut Context, from: NodeId, bytes: &[u8]) {
        match Message::read(bytes) {
            Some(Message::Propose(proposal)) => self.consider_proposal(cx, from, *proposal),
            Some(Message::Flush { view, state }) => self.handle_flush(cx, from, view, *state),
            Some(Message::Install(install)) => self.handle_install(cx, from, *install),
            _ => {}
        }
    }

    /// Sends a message of `proposer`'s view change, encoded against the base if the receiver has caught up.
    pub(super) fn send_encoded(&self, cx: &mut Context, proposer: NodeId, to: NodeId, message: Message) {
        let transfer = self.catch_up.transfers.get(&cx.ends_of(proposer, to));
        let Some(transfer) = transfer.filter(|transfer| transfer.is_done) else {
            return cx.send(to, message);
        };
        // A proposal is encoded only to show that its sender still has the bases.
        let base = if matches!(message, Message::Propose(_)) { &[] } else { &transfer.sent[..] };
        let delta = Delta::encode(base, &message.write());
        send_step(cx, to, (proposer, transfer.number), Step::Encoded(delta));
    }

    /// Drops the transfers whose peer is gone, and reports or restarts those that have stalled.
    pub(super) fn tick_catch_up(&mut self, cx: &mut Context) {
        self.drop_obsolete_transfers(cx.me());
        let timeout_ms = self.lost_after_ms(cx);
        let is_stalled = |(joiner, transfer): &(NodeId, &Transfer)| {
            cx.now.mono_ms >= transfer.step_at.max(cx.transport.progress_at(*joiner)) + timeout_ms
        };
        let stalled: Vec<NodeId> =
            self.catch_up.unfinished(cx.me()).filter(is_stalled).map(|(joiner, _)| joiner).collect();
        for joiner in stalled {
            self.handle_stalled_transfer(cx, joiner, timeout_ms);
        }
    }

    /// Drops the transfers whose joining node has left the target, or whose proposer is gone or has restarted.
    fn drop_obsolete_transfers(&mut self, me: NodeId) {
        let (target, rows) = (&self.target.members, &self.net.rows);
        self.catch_up.failures.retain(|id, _| target.contains_key(id));
        self.catch_up.transfers.retain(|ends, transfer| {
            let peer_incarnation = if ends.proposer == me {
                target.get(&ends.joiner).copied()
            } else {
                rows.get(&ends.proposer).map(|row| row.beacon.incarnation)
            };
            peer_incarnation == Some(transfer.peer_incarnation)
        });
    }

    fn handle_stalled_transfer(&mut self, cx: &mut Context, joiner: NodeId, timeout_ms: u64) {
        let ends = Ends { proposer: cx.me(), joiner };
        let is_logged = self.catch_up.transfers.get(&ends).is_some_and(|transfer| transfer.has_stalled);
        let backlog = cx.transport.backlog_bytes(joiner);
        if !is_logged {
            let reason = format!(
                "its heartbeats arrive, but the transfer of the cluster's state has not advanced for \
                 {timeout_ms} ms ({backlog} bytes are unacknowledged); check its load and the MTU of its links"
            );
            self.fail_join(cx, joiner, &reason);
        }
        // Nothing is unacknowledged, so a step was lost when the channel was reset.
        if backlog == 0 {
            self.begin_transfer(cx, joiner);
        }
        if let Some(transfer) = self.catch_up.transfers.get_mut(&ends) {
            transfer.has_stalled = true;
        }
    }

    /// Counts and logs a failed join.
    pub(super) fn fail_join(&mut self, cx: &mut Context, id: NodeId, reason: &str) {
        *self.catch_up.failures.entry(id).or_default() += 1;
        let node = cx.name(id);
        cx.event(
            format!("{node} has not joined: {reason}"),
            EventData::JoinRefused { node, speaks: None, own: None },
        );
    }
}

fn send_step(cx: &mut Context, to: NodeId, id: TransferId, step: Step) {
    cx.send(to, Message::CatchUp { id, step: Box::new(step) });
}

impl CatchUp {
    /// The transfers that this node has begun and that are still under way, by joining node.
    fn unfinished(&self, me: NodeId) -> impl Iterator<Item = (NodeId, &Transfer)> {
        let led_by_me = self.transfers.iter().filter(move |(ends, _)| ends.proposer == me);
        led_by_me.filter(|(_, transfer)| !transfer.is_done).map(|(ends, transfer)| (ends.joiner, transfer))
    }

    /// Whether this node has begun a transfer, and so has to propose the next view.
    pub(crate) fn is_led_by(&self, me: NodeId) -> bool {
        self.transfers.keys().any(|ends| ends.proposer == me)
    }

    /// The highest view number that a joining member has promised. A lower proposal would be refused, and all members
    /// would flush twice.
    pub(crate) fn promised_by(&self, me: NodeId, members: &Members) -> u64 {
        let transfers =
            members.keys().filter_map(|&joiner| self.transfers.get(&Ends { proposer: me, joiner }));
        transfers.map(|transfer| transfer.peer_promised).max().unwrap_or(0)
    }

    pub fn has_failed(&self, joiner: NodeId) -> bool {
        self.failures.contains_key(&joiner)
    }

    /// Removes a transfer. Returns true if it existed and was finished.
    pub(crate) fn remove_transfer(&mut self, proposer: NodeId, joiner: NodeId) -> bool {
        self.transfers.remove(&Ends { proposer, joiner }).is_some_and(|transfer| transfer.is_done)
    }

    /// Removes a transfer that is not finished. The joining node does the same when it gets a proposal that is not
    /// encoded.
    pub(crate) fn remove_unfinished(&mut self, proposer: NodeId, joiner: NodeId) {
        let removed = Ends { proposer, joiner };
        self.transfers.retain(|ends, transfer| *ends != removed || transfer.is_done);
    }

    /// Forgets all transfers. Their numbers are not used again.
    pub fn clear(&mut self) {
        *self = CatchUp { last_number: self.last_number, ..CatchUp::default() };
    }

    /// Forgets the transfers and failures of the nodes that have joined.
    pub(crate) fn on_view(&mut self, members: &BTreeSet<NodeId>) {
        self.transfers.retain(|ends, _| !members.contains(&ends.proposer) || !members.contains(&ends.joiner));
        self.failures.retain(|id, _| !members.contains(id));
        self.proposed.clear();
    }
}

impl Reads<'_> {
    /// The proposer and the joining node of a transfer with this peer.
    fn ends_of(&self, proposer: NodeId, peer: NodeId) -> Ends {
        if proposer == peer {
            Ends { proposer, joiner: self.me() }
        } else {
            Ends { proposer: self.me(), joiner: peer }
        }
    }
}

impl Cluster<'_> {
    /// Whether this node transfers the state to the peer, and that has not failed so far.
    pub(crate) fn is_catching_up(&self, peer: NodeId) -> bool {
        let catch_up = &self.membership.catch_up;
        catch_up.unfinished(self.me()).any(|(joiner, _)| joiner == peer) && !catch_up.has_failed(peer)
    }
}
