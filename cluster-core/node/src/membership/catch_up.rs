//! Transfers the bulk of a join while the members are still in their view.
//!
//! The proposer and a joining node send each other the configuration and status that the other lacks. Neither applies
//! them: they are only the base against which the messages of the view change are then [encoded](Delta). So the view
//! change still decides on the current state, and is short even if that has changed since the transfer.

use super::delta::Delta;
use super::exchange::Known;
use super::{Cluster, Context, Members, Membership, Reads};
use crate::coverage::cover;
use crate::replica::config::Stamp;
use crate::wire::Message;
use crate::{Incarnation, NodeId, format};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The first protocol version with [`Message::CatchUp`] and [`Message::ViewPending`].
pub(super) const VERSION: u16 = 3;

/// Identifies a transfer: its proposer, and a number that rises in that process.
pub type TransferId = (NodeId, u64);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Step {
    /// The versions that the sender has. The proposer sends its summary first, and the joining node replies with its
    /// own.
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
    /// The transfers by proposer and joining node, one of which is this node.
    transfers: BTreeMap<(NodeId, NodeId), Transfer>,
    last_number: u64,
    /// How often the join of each node has failed.
    failures: BTreeMap<NodeId, u32>,
    /// The nodes of the target that this node's last proposal lacks.
    pub left_out: BTreeSet<NodeId>,
    /// The members of the last proposal of another node that this one has accepted since its view.
    pub proposed: Members,
}

#[derive(Default)]
struct Transfer {
    number: u64,
    peer_incarnation: Incarnation,
    /// When the transfer began, or its last step arrived.
    step_at: u64,
    sent: Vec<u8>,
    received: Vec<u8>,
    /// The configuration, if both had it and so neither has sent it.
    common: Option<Stamp>,
    peer_promised: u64,
    is_done: bool,
    has_stalled: bool,
}

impl Membership {
    /// The members to propose now; `None` while the view can wait for nodes that catch up.
    pub(super) fn admit_joiners(&mut self, cx: &mut Context, target: Members) -> Option<Members> {
        self.catch_up.left_out.clear();
        let has_quorum = !self.view_state.quorum_lost && !self.view_state.stalled;
        let view = self.view.as_ref().filter(|view| view.quorum.quorate && has_quorum);
        let Some(view) = view.filter(|_| self.version_of(cx, &target) >= VERSION) else {
            return Some(target);
        };
        let (me, before) = (cx.me(), view.members.clone());
        let (staying, joining): (Members, Members) =
            target.iter().partition(|(id, incarnation)| before.get(id) == Some(incarnation));
        let mut lagging = BTreeSet::new();
        for &id in joining.keys() {
            if !self.catch_up.transfers.contains_key(&(me, id)) {
                self.begin_transfer(cx, id);
            }
            lagging.extend(
                self.catch_up.transfers.get(&(me, id)).filter(|transfer| !transfer.is_done).map(|_| id),
            );
        }
        if lagging.is_empty() {
            return Some(target);
        }
        let advances = |id: &NodeId| self.cluster(cx).is_catching_up(*id);
        let is_whole = self.view().is_some() && before.keys().all(|id| target.contains_key(id));
        let awaits_restarted = is_whole && lagging.iter().any(|id| before.contains_key(id) && advances(id));
        let can_wait = lagging.len() == joining.len() || lagging.iter().any(advances);
        if awaits_restarted || (can_wait && !self.needs_view(cx, &staying)) {
            cover!(ViewAwaitsCatchUp);
            return None;
        }
        // A member whose process has restarted would be fenced if it were left out. So would one that has joined in a
        // view which this node has promised, but has missed.
        let may_have_joined = |id: &NodeId| self.catch_up.proposed.get(id) == target.get(id);
        lagging.retain(|id| !before.contains_key(id) && !may_have_joined(id));
        let mut members = target.clone();
        members.retain(|id, _| !lagging.contains(id));
        if !self.cluster(cx).would_have_quorum(&members.keys().copied().collect()) {
            return Some(target);
        }
        cover!(LaggingJoinerLeftOut, !lagging.is_empty());
        self.catch_up.left_out = lagging;
        Some(members)
    }

    fn begin_transfer(&mut self, cx: &mut Context, joiner: NodeId) {
        self.catch_up.last_number += 1;
        self.open_transfer(cx, (cx.me(), self.catch_up.last_number), joiner);
    }

    fn open_transfer(&mut self, cx: &mut Context, id: TransferId, peer: NodeId) {
        let (peer_incarnation, step_at) = (self.incarnation_of(cx, peer), cx.now.mono_ms);
        let transfer = Transfer { number: id.1, peer_incarnation, step_at, ..Transfer::default() };
        self.catch_up.transfers.insert(cx.ends_of(id.0, peer), transfer);
        let (config, known) = (cx.replica.committed().stamp.clone(), cx.status().known());
        cx.send(
            peer,
            Message::CatchUp {
                id,
                step: Box::new(Step::Summary { config, known, promised: self.promised.counter }),
            },
        );
    }

    pub fn handle_catch_up(&mut self, cx: &mut Context, from: NodeId, id: TransferId, step: Step) {
        let is_joining = id.0 == from;
        if is_joining && matches!(step, Step::Summary { .. }) {
            self.open_transfer(cx, id, from);
        }
        let transfer = self.catch_up.transfers.get_mut(&cx.ends_of(id.0, from));
        let Some(transfer) = transfer.filter(|transfer| transfer.number == id.1) else { return };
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
                cx.send(from, Message::CatchUp { id, step: Box::new(Step::Base(transfer.sent.clone())) });
            }
            Step::Base(bytes) => {
                (transfer.received, transfer.is_done) = (bytes, is_joining);
                if is_joining {
                    cx.send(from, Message::CatchUp { id, step: Box::new(Step::Done) });
                }
            }
            Step::Done if transfer.common.as_ref().is_some_and(|common| *common != committed.stamp) => {
                self.begin_transfer(cx, from)
            }
            Step::Done => transfer.is_done = true,
            Step::Encoded(delta) => match delta.decode(&transfer.received).as_deref().and_then(Message::read)
            {
                Some(Message::Propose(proposal)) => self.consider_proposal(cx, from, *proposal),
                Some(Message::Flush { view, state }) => self.handle_flush(cx, from, view, *state),
                Some(Message::Install(install)) => self.handle_install(cx, from, *install),
                _ => {}
            },
        }
    }

    /// Sends a message of `proposer`'s view change. An encoded proposal shows that its sender still has the bases.
    pub(super) fn send_encoded(&self, cx: &mut Context, proposer: NodeId, to: NodeId, message: Message) {
        let Some(transfer) =
            self.catch_up.transfers.get(&cx.ends_of(proposer, to)).filter(|transfer| transfer.is_done)
        else {
            return cx.send(to, message);
        };
        let base = if matches!(message, Message::Propose(_)) { &[] } else { &transfer.sent[..] };
        let step = Box::new(Step::Encoded(Delta::encode(base, &format::write(&message))));
        cx.send(to, Message::CatchUp { id: (proposer, transfer.number), step });
    }

    /// The transfers of this proposer that are still under way.
    fn unfinished(&self, me: NodeId) -> impl Iterator<Item = (NodeId, &Transfer)> {
        let led_by_me = self
            .catch_up
            .transfers
            .iter()
            .filter(move |((proposer, _), transfer)| *proposer == me && !transfer.is_done);
        led_by_me.map(|((_, joiner), transfer)| (*joiner, transfer))
    }

    /// Drops the transfers whose peer is gone, and reports or restarts those that have stalled.
    pub(super) fn tick_catch_up(&mut self, cx: &mut Context) {
        let (me, target, rows) = (cx.me(), &self.target.members, &self.net.rows);
        self.catch_up.failures.retain(|id, _| target.contains_key(id));
        self.catch_up.transfers.retain(|(proposer, joiner), transfer| {
            if *proposer == me {
                target.get(joiner) == Some(&transfer.peer_incarnation)
            } else {
                rows.get(proposer).is_some_and(|row| row.beacon.incarnation == transfer.peer_incarnation)
            }
        });
        let timeout_ms = self.lost_after_ms(cx);
        let is_silent = |(id, transfer): &(NodeId, &Transfer)| {
            cx.now.mono_ms >= transfer.step_at.max(cx.transport.progress_at(*id)) + timeout_ms
        };
        let silent: Vec<_> =
            self.unfinished(me).filter(is_silent).map(|(id, transfer)| (id, transfer.has_stalled)).collect();
        for (id, has_stalled) in silent {
            let backlog = cx.transport.backlog_bytes(id);
            if !has_stalled {
                let why = format!(
                    "its heartbeats arrive, but the transfer of the cluster's state has not advanced for {timeout_ms} ms \
                     ({backlog} bytes are unacknowledged); check its load and the MTU of its links"
                );
                self.fail_join(cx, id, &why);
            }
            // Nothing is unacknowledged, so a step was lost when the channel was reset.
            if backlog == 0 {
                self.begin_transfer(cx, id);
            }
            self.catch_up.transfers.entry((me, id)).and_modify(|transfer| transfer.has_stalled = true);
        }
    }

    pub(super) fn fail_join(&mut self, cx: &mut Context, id: NodeId, why: &str) {
        *self.catch_up.failures.entry(id).or_default() += 1;
        let node = cx.name(id);
        cx.event(
            format!("{node} has not joined: {why}"),
            EventData::JoinRefused { node, speaks: None, own: None },
        );
    }
}

impl CatchUp {
    /// Whether this node has begun a transfer, and so has to propose the next view.
    pub fn is_led_by(&self, me: NodeId) -> bool {
        self.transfers.keys().any(|(proposer, _)| *proposer == me)
    }

    /// The highest view number that a joining member has promised. A lower proposal would be refused, and all members
    /// would flush twice.
    pub fn promised_by(&self, me: NodeId, members: &Members) -> u64 {
        let transfers = members.keys().filter_map(|id| self.transfers.get(&(me, *id)));
        transfers.map(|transfer| transfer.peer_promised).max().unwrap_or(0)
    }

    pub fn has_failed(&self, joiner: NodeId) -> bool {
        self.failures.contains_key(&joiner)
    }

    /// Removes a transfer. Returns true if it existed and was finished.
    pub fn forget(&mut self, proposer: NodeId, joiner: NodeId) -> bool {
        self.transfers.remove(&(proposer, joiner)).is_some_and(|transfer| transfer.is_done)
    }

    /// Removes a transfer that is not finished. The joining node does the same when it gets a proposal that is not
    /// encoded.
    pub fn forget_unfinished(&mut self, proposer: NodeId, joiner: NodeId) {
        self.transfers.retain(|ends, transfer| *ends != (proposer, joiner) || transfer.is_done);
    }

    pub fn cleared(&self) -> CatchUp {
        CatchUp { last_number: self.last_number, ..CatchUp::default() }
    }

    pub fn on_view(&mut self, members: &BTreeSet<NodeId>) {
        self.transfers
            .retain(|(proposer, joiner), _| !members.contains(proposer) || !members.contains(joiner));
        self.failures.retain(|id, _| !members.contains(id));
        self.proposed.clear();
    }
}

impl Reads<'_> {
    /// The proposer and the joining node of a transfer with this peer.
    fn ends_of(&self, proposer: NodeId, peer: NodeId) -> (NodeId, NodeId) {
        if proposer == peer { (peer, self.me()) } else { (self.me(), peer) }
    }
}

impl Cluster<'_> {
    /// Whether this node transfers the state to the peer, and that has not failed so far.
    pub fn is_catching_up(&self, peer: NodeId) -> bool {
        self.membership.unfinished(self.me()).any(|(id, _)| id == peer)
            && !self.membership.catch_up.has_failed(peer)
    }
}
