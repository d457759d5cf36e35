//! Quorum with the vote of a witness.
//!
//! A view's quorum is fixed when it is installed, and no view waits for the witness. So a partition that needs the vote
//! first installs a view without quorum and reports that. When all members have the vote, they install a second,
//! quorate view. In between they hold their resources: for a bounded time, nothing is stopped, started or fenced.

use super::view::{Arbitration, View, ViewId};
use super::{Cluster, Context, Effect, Membership, Reads};
use crate::config::CorosyncConf;
use crate::context::Env;
use crate::coverage::cover;
use crate::fencing::devices;
use crate::quorum::{self, DeviceVote, Verdict};
use crate::resources::primitives;
use crate::resources::settings::requires_fencing;
use crate::wire::{Ballot, FlushState, Install};
use crate::{Config, NodeId, Output};
use rhapsody_cib::Element;
use rhapsody_protocol::EventData;
use rhapsody_witness::client::{self, Answer, Client, Identity};
use rhapsody_witness::{Grant, Need, Partition, Position, Revision};
use std::collections::{BTreeMap, BTreeSet};

/// The first protocol version that counts a quorum device.
const VERSION: u16 = 2;
/// The heartbeat interval of corosync-qdevice where corosync.conf has no `timeout`.
const QDEVICE_HEARTBEAT_MS: u64 = 8000;
/// This program's interval in the same case.
const DEFAULT_HEARTBEAT_MS: u64 = 1000;

#[derive(Default)]
pub(super) struct Witness {
    client: Client,
    /// Until when resources are held without quorum.
    hold_until: Option<u64>,
    /// Since its last quorate view, this node has done nothing but wait for the vote.
    was_quorate: bool,
    /// Its last quorate view needed the vote.
    relied_on_vote: bool,
    /// The vote that this node brought into the last view change.
    offered: Option<Grant>,
    /// Nodes that this process saw go down, or that were down in a quorate view of its own.
    pub seen_down: BTreeSet<NodeId>,
}

impl Witness {
    pub fn configure(&mut self, config: &Config, corosync: &CorosyncConf) {
        let identity = Identity {
            cluster: config.cluster_name.clone(),
            node: config.id,
            nodes: corosync.nodes.iter().map(|peer| peer.id).collect(),
            config_version: corosync.version,
        };
        self.client.configure(corosync.quorum.device.as_ref(), identity);
    }

    /// Whether the awaited vote would continue an earlier quorum, which means that no partition has healed.
    pub fn bridges_quorum(&self) -> bool {
        self.hold_until.is_some() && self.was_quorate
    }

    pub fn force(&mut self) {
        self.client.force();
    }

    /// A view that uses the vote must be numbered above all that used an earlier one.
    pub fn lowest_view(&self) -> u64 {
        let is_needed = self.client.partition().is_some_and(|partition| partition.need == Need::Decisive);
        self.client.grant().and_then(|grant| grant.views).filter(|_| is_needed).map_or(0, |(first, _)| first)
    }
}

impl Membership {
    pub fn handle_witness(&mut self, cx: &mut Context, input: client::Input) {
        self.witness.client.handle(cx.now.mono_ms, input);
        self.tick_witness(cx);
    }

    pub fn record_at_witness(&mut self, cx: &mut Context, revision: Revision) {
        self.witness.client.record(revision);
        self.send_to_witness(cx);
    }

    pub fn witness_deadline(&self) -> Option<u64> {
        [self.witness.client.deadline(), self.witness.hold_until].into_iter().flatten().min()
    }

    pub fn tick_witness(&mut self, cx: &mut Context) {
        if cx.declared_fenced {
            // A fenced node joins no more views, and its last report would keep the witness from deciding for the
            // others.
            self.witness.client.configure(None, Identity::default());
        }
        self.report_to_witness(cx);
        self.witness.client.tick(cx.now.mono_ms);
        self.send_to_witness(cx);
        let grant = self.witness.client.grant();
        self.witness.offered.take_if(|_| grant.is_none());
        match self.view.as_ref().filter(|view| view.needs_vote()).map(|view| view.quorum.quorate) {
            Some(true) if self.held_vote().is_none() => {
                self.check_quorum(cx);
                self.break_view();
            }
            // A regained vote does not restore the quorum of this view, so a new one is needed.
            Some(true) if self.view_state.quorum_lost => self.break_view(),
            Some(false) if grant != self.witness.offered => self.break_view(),
            _ => {}
        }
        let Some(until) = self.witness.hold_until else { return };
        let reason = match self.witness.client.answer() {
            Answer::Refused => "the witness refuses its vote",
            Answer::Stale => {
                "the witness refuses its vote, because this partition lacks the latest configuration"
            }
            Answer::Unreachable if cx.now.mono_ms < until && self.may_outwait_silence(cx) => {
                cover!(SilentWitnessAwaited);
                return;
            }
            Answer::Unreachable if cx.now.mono_ms < until && self.wait_saved_ms(cx) > 0 => return,
            Answer::Unreachable => "the witness is unreachable",
            _ if cx.now.mono_ms >= until => "the witness has not voted in time",
            _ => return,
        };
        cover!(StalePartitionRefused, self.witness.client.answer() == Answer::Stale);
        cover!(WaitForVoteEnds);
        self.hold(cx, 0);
        cx.event(reason, EventData::WitnessVote {});
        cx.event("no quorum", EventData::Quorum { quorate: false, votes: None, needed: None });
        cx.emit(Effect::QuorumLost);
    }

    fn send_to_witness(&mut self, cx: &mut Context) {
        self.witness.client.take_outputs().into_iter().for_each(|output| cx.output(Output::Witness(output)));
    }

    fn report_to_witness(&mut self, cx: &Reads) {
        let Some(view) = self.view.as_ref().filter(|view| view.corosync == cx.config.corosync.version) else {
            return;
        };
        let Some(arbitration) = view.witness else { return };
        let since = cx.replica.persistent().since;
        let revision = self.offered_configuration(cx).lineage.revision_in(since);
        let partition =
            Partition { ring: arbitration.ring.into(), members: view.ids(), need: arbitration.need };
        self.witness.client.report(cx.now.mono_ms, partition, Position { since: since.into(), revision });
    }

    /// The vote that this node holds now for its last view.
    pub(super) fn held_vote(&self) -> Option<Grant> {
        let view = self.view.as_ref().filter(|view| view.witness.is_some())?;
        self.witness.client.grant().filter(|grant| grant.covers(view.id.counter))
    }

    /// Whether these nodes have quorum now. The vote is for the whole view, and not for a part of it.
    pub(super) fn have_quorum(&self, cx: &Env, nodes: &BTreeSet<NodeId>) -> bool {
        let vote = match &self.view {
            Some(view) if view.witness.is_none() && view.corosync == cx.config.corosync.version => {
                DeviceVote::Ignored
            }
            Some(view) if self.held_vote().is_some() && view.members.keys().eq(nodes) => DeviceVote::Cast,
            _ => DeviceVote::Withheld,
        };
        quorum::judge_with(&cx.config, &self.quorum, nodes, vote).quorate
    }

    /// Begins to hold the resources, if the vote would give these nodes their quorum back.
    pub(super) fn await_vote(&mut self, cx: &mut Context, nodes: &BTreeSet<NodeId>) -> bool {
        let helps = quorum::judge_with(&cx.config, &self.quorum, nodes, DeviceVote::Cast).quorate;
        self.hold(cx, if helps { self.hold_ms(cx) } else { 0 });
        cover!(ResourcesHeldForVote, self.witness.hold_until.is_some());
        self.witness.hold_until.is_some()
    }

    /// Whether these members had the vote, and all other nodes are down. One that starts has to fence them before it
    /// runs anything, so they can hold their resources without the witness.
    fn is_unopposed(&self, cx: &Reads) -> bool {
        let Some(view) =
            self.view.as_ref().filter(|_| self.witness.was_quorate && self.witness.relied_on_vote)
        else {
            return false;
        };
        let connected = self.connected_peers(cx);
        let is_no_candidate = |id: NodeId| {
            if view.members.contains_key(&id) {
                id == cx.me() || connected.contains(&id)
            } else {
                self.witness.seen_down.contains(&id) && cx.state_of(id).is_some_and(|state| !state.detached)
            }
        };
        cx.config.corosync.nodes.iter().all(|peer| is_no_candidate(peer.id))
            && cx.options().fencing_enabled()
            && cx.options().flag("startup-fencing")
    }

    /// Whether the resources can be held while the witness is silent, because no other node can start them before it
    /// has switched this one off.
    fn may_outwait_silence(&self, cx: &Reads) -> bool {
        let cib = cx.cib();
        let is_safe = |(_, e): (&str, Element)| {
            cib.attr(devices::kind(cib, e), "class") == Some("stonith")
                || requires_fencing(cib, e, cx.wall_s())
        };
        let is_switched_off_first = || {
            self.witness.was_quorate
                && cx.options().fencing_enabled()
                && cx.options().flag("startup-fencing")
                && !cx.own_devices().iter().any(|device| device.unfences)
                && primitives(cib).all(is_safe)
        };
        self.is_unopposed(cx) || is_switched_off_first()
    }

    /// How much longer the wait for a peer would last without the power check. The vote would not be needed before
    /// then.
    fn wait_saved_ms(&self, cx: &Reads) -> u64 {
        let last_heard = self.net.powered_off.keys().filter_map(|id| self.net.last_heard.get(id));
        last_heard.map(|at| (at + self.lost_after_ms(cx)).saturating_sub(cx.now.mono_ms)).max().unwrap_or(0)
    }

    /// How long the resources are held while the vote is awaited. Where it is safe, members outlast as much silence as
    /// corosync-qdevice: two of its heartbeats. With a watchdog, the wait ends before another node can have counted
    /// them as fenced.
    fn hold_ms(&self, cx: &Reads) -> u64 {
        let usual_ms = cx.vote_wait_ms();
        if usual_ms > 0 && self.wait_saved_ms(cx) > 0 && !self.may_outwait_silence(cx) {
            return usual_ms + self.wait_saved_ms(cx);
        }
        let device = cx.config.corosync.quorum.device.as_ref();
        let Some(device) = device.filter(|_| usual_ms > 0 && self.may_outwait_silence(cx)) else {
            return usual_ms;
        };
        let is_default = device.heartbeat_ms == DEFAULT_HEARTBEAT_MS;
        let silence_ms = 2 * if is_default { QDEVICE_HEARTBEAT_MS } else { device.heartbeat_ms };
        let watchdogs = cx.replica.watchdogs().values().filter_map(|record| record.armed.as_ref());
        watchdogs
            .map(|armed| u64::from(armed.timeout_s) * 1000)
            .fold(silence_ms + usual_ms, u64::min)
            .max(usual_ms)
    }

    /// Holds the resources for this long, unless they are held already. 0 ends the hold.
    fn hold(&mut self, cx: &mut Context, for_ms: u64) {
        if for_ms > 0 && self.witness.hold_until.is_none() {
            cx.event("waiting for the vote of the witness", EventData::WitnessVote {});
        }
        self.witness.was_quorate &= for_ms > 0;
        self.witness.hold_until =
            (for_ms > 0).then(|| self.witness.hold_until.unwrap_or(cx.now.mono_ms + for_ms));
    }

    /// This node's state with the witness, for a view change. `None` without a quorum device.
    pub(super) fn ballot(&mut self, cx: &Reads) -> Option<Ballot> {
        cx.config.corosync.quorum.device.as_ref()?;
        self.witness.offered = self.witness.client.grant();
        let hold_ms = match (&self.view, self.witness.hold_until) {
            (_, Some(until)) => until.saturating_sub(cx.now.mono_ms),
            (Some(view), None) if !view.quorum.quorate || self.view_state.quorum_lost => 0,
            // Without any view yet, this may be a restarted process whose resources are running.
            _ => self.hold_ms(cx),
        };
        let (partition, seen_down) =
            (self.witness.client.partition().cloned(), self.witness.seen_down.clone());
        Some(Ballot { partition, grant: self.witness.offered, hold_ms, seen_down })
    }

    pub(super) fn enter_witnessed_view(&mut self, cx: &mut Context, install: &Install) {
        let (view, corosync) = (&install.view, &cx.env.config.corosync);
        if view.quorum.quorate {
            let down = install.status.nodes.iter().filter(|(_, state)| !state.expected);
            self.witness.relied_on_vote = view.needs_vote();
            self.witness.seen_down = down.map(|(id, _)| *id).collect();
        }
        self.witness.seen_down.retain(|id| !view.members.contains_key(id));
        if view.witness.is_none() && corosync.quorum.device.is_some() {
            // Some members count without the device, so their majority must agree with any quorum by it.
            cover!(DeviceIgnoredByMember);
            self.quorum.before.push(corosync.as_counted_in(view));
            self.witness.configure(&cx.config, corosync);
        }
        self.hold(cx, view.witness.map_or(0, |arbitration| arbitration.hold_ms));
        self.witness.was_quorate |= view.quorum.quorate;
        // Only the previous corosync.conf needed the vote, and that no longer counts.
        if view.quorum.quorate
            && view.needs_vote()
            && quorum::judge(&cx.config, &self.quorum, &view.ids()).quorate
        {
            cover!(VoteNoLongerNeeded);
            self.break_view();
        }
        self.report_to_witness(cx);
    }
}

/// The quorum of a new view. `count_votes` counts its members' votes.
pub(super) fn arbitrate(
    view: ViewId,
    flushes: &BTreeMap<NodeId, FlushState>,
    count_votes: impl Fn(DeviceVote) -> Verdict,
) -> (Verdict, Option<Arbitration>) {
    let Some(ballots) = flushes.values().map(|flush| flush.ballot.as_ref()).collect::<Option<Vec<_>>>()
    else {
        return (count_votes(DeviceVote::Ignored), None);
    };
    let (without, with) = (count_votes(DeviceVote::Withheld), count_votes(DeviceVote::Cast));
    let need = match (without.quorate, with.quorate) {
        (true, _) => Need::Redundant,
        (false, true) => Need::Decisive,
        (false, false) => Need::Insufficient,
    };
    let reported = ballots.first().and_then(|first| first.partition.as_ref()).filter(|reported| {
        let is_current = |ballot: &&Ballot| {
            let has_numbers_left =
                ballot.grant.and_then(|grant| grant.views).is_none_or(|(_, last)| view.counter <= last);
            ballot.partition.as_ref() == Some(reported) && has_numbers_left
        };
        reported.need == need && reported.members.iter().eq(flushes.keys()) && ballots.iter().all(is_current)
    });
    let has_vote = |ballot: &&Ballot| ballot.grant.is_some_and(|grant| grant.covers(view.counter));
    let waits = need == Need::Decisive && !(reported.is_some() && ballots.iter().all(has_vote));
    let verdict = if waits { without } else { with };
    let witness_is_stateless =
        ballots.iter().any(|ballot| ballot.grant.is_some_and(|grant| grant.views.is_none()));
    let arbitration = Arbitration {
        ring: reported
            .map_or(view, |partition| ViewId { counter: partition.ring.0, proposer: partition.ring.1 }),
        need,
        hold_ms: ballots.iter().map(|ballot| ballot.hold_ms).max().filter(|_| waits).unwrap_or(0),
        unordered: if verdict.quorate {
            need == Need::Decisive && witness_is_stateless
        } else {
            is_unordered(flushes)
        },
    };
    (verdict, Some(arbitration))
}

/// Whether the highest quorate view need not be the latest.
pub(super) fn is_unordered(flushes: &BTreeMap<NodeId, FlushState>) -> bool {
    let views = flushes.values().map(|flush| (flush.persistent.since, flush.persistent.unordered));
    views.max().is_some_and(|(_, unordered)| unordered)
}

impl CorosyncConf {
    /// The file as the view uses it: without its text, and without a quorum device that the view ignores.
    pub(super) fn as_counted_in(&self, view: &View) -> CorosyncConf {
        let mut counted = CorosyncConf { text: String::new(), ..self.clone() };
        counted.quorum.device.take_if(|_| view.witness.is_none());
        counted
    }
}

impl Reads<'_> {
    fn vote_wait_ms(&self) -> u64 {
        let device = self.config.corosync.quorum.device.as_ref();
        device.filter(|_| !self.ignores_quorum()).map_or(0, |device| device.vote_wait_ms)
    }

    /// The absent nodes that may have had the vote since they were reported as down. Such nodes would have fenced a
    /// member that saw them all go down, so that member's presence rules them out. In a two-node cluster, every report
    /// is first-hand.
    ///
    /// A watchdog does not reset a member that runs nothing, so such a member may have been fenced and still have its
    /// memory.
    pub(super) fn possible_holders(&self, flushes: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
        let all = self.config.corosync.nodes.iter().map(|peer| peer.id);
        let absent: BTreeSet<NodeId> = all.filter(|id| !flushes.contains_key(id)).collect();
        let has_watchdogs = self.replica.watchdogs().values().any(|record| record.armed.is_some());
        let rules_out = |flush: &FlushState| {
            let saw_all = self.two_node_peer().is_some()
                || flush.ballot.as_ref().is_some_and(|ballot| ballot.seen_down.is_superset(&absent));
            flush.was_active || (saw_all && (!has_watchdogs || flush.state.has_active_service()))
        };
        if flushes.values().any(rules_out) { BTreeSet::new() } else { absent }
    }
}

impl<'a> Cluster<'a> {
    /// Whether this node has no quorum, but holds its resources because the witness may still give its vote.
    pub fn awaits_vote(&self) -> bool {
        self.membership.witness.hold_until.is_some()
    }

    /// The votes of the quorum device that this node holds now, for all members of its last view together.
    pub fn device_votes(&self) -> u32 {
        self.last_view()
            .filter(|_| self.membership.held_vote().is_some())
            .map_or(0, |view| view.quorum.device)
    }

    pub fn witness(&self) -> &'a Client {
        &self.membership.witness.client
    }

    /// Whether a witness ensures that only one side of a split acts.
    pub fn witness_decides(&self) -> bool {
        self.last_view().is_some_and(|view| view.witness.is_some()) && !self.ignores_quorum()
    }

    /// Whether these members are likely to have quorum when the others have left.
    pub fn would_have_quorum(&self, members: &BTreeSet<NodeId>) -> bool {
        let has_problem = |id: &NodeId| {
            self.state_of(*id)
                .is_some_and(|state| state.attributes.contains_key(rhapsody_options::WITNESS_ATTRIBUTE))
        };
        if self.device_votes() > 0 && !members.iter().any(has_problem) {
            quorum::judge_with(&self.config, self.quorum_memory(), members, DeviceVote::Cast).quorate
        } else {
            self.membership.have_quorum(self, members)
        }
    }

    /// Why the quorum device cannot change as in this file now.
    pub fn device_change_refusal(&self, next: &CorosyncConf) -> Option<&'static str> {
        let (view, current) = (self.view()?, &self.config.corosync.quorum);
        if next.quorum.device.is_some() && view.version < VERSION {
            return Some(
                "a member runs a version that cannot count a quorum device; upgrade all nodes first",
            );
        }
        if current.has_same_witness(&next.quorum) {
            return None;
        }
        if view.needs_vote() {
            return Some(
                "these nodes need the vote of the quorum device, which the absent ones could get instead; start those \
                 before the device is removed or replaced",
            );
        }
        let config = Config { corosync: next.clone(), ..self.config.clone() };
        let memory = quorum::Memory { waited: true, ..quorum::Memory::default() };
        (next.quorum.device.is_some() && !quorum::judge(&config, &memory, &view.ids()).quorate).then_some(
            "these nodes would depend on a quorum device that they have never reached; start the absent ones first",
        )
    }
}
