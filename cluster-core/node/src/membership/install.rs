//! Builds the state that a member flushes into a view change, and the view that the proposer installs from the flushes.

use super::agreement::{self, Agreement};
use super::view::{View, ViewId};
use super::{Context, Effect, Members, Membership, Phase, Reads};
use crate::coverage::cover;
use crate::replica::config::{Configuration, Stamp};
use crate::replica::status::{NodeState, Status};
use crate::replica::{merge, unconfirmed};
use crate::wire::{FlushState, Install, Message};
use crate::{NodeId, quorum};
use rhapsody_protocol::EventData;
use std::collections::{BTreeMap, BTreeSet};

impl Membership {
    /// The configuration that this node brings into a view. A prepared change is offered only if it may have been
    /// acknowledged: it is on this disk, and no fence race is open. In a two-node cluster the peer's disk alone may
    /// have been enough.
    pub fn offered_configuration<'a>(&self, cx: &Reads<'a>) -> &'a Configuration {
        let relies_on_peer_disk = cx.replica.disk_is_failing()
            && self.cluster(cx).has_both_nodes()
            && self.view.as_ref().is_some_and(|view| view.dc != cx.me());
        let may_count = |staged: &&Configuration| {
            (cx.replica.is_stored(&staged.stamp) || relies_on_peer_disk)
                && cx.now.mono_ms >= self.cluster(cx).fence_race_until()
        };
        cx.replica.staged().filter(may_count).unwrap_or(cx.replica.committed())
    }

    /// The state that this node brings into the view `into`. `receiver_has` is the configuration that need not be sent.
    pub(super) fn flush_state(
        &mut self,
        cx: &mut Context,
        into: ViewId,
        receiver_has: Option<&Stamp>,
    ) -> FlushState {
        let (state, others) = cx.status_to_flush(into);
        // Sharing the facts with the status saves comparing them again.
        cx.emit(Effect::Flushed(state.facts.clone()));
        let ballot = self.ballot(cx);
        let newest = self.offered_configuration(cx);
        let view = self.view.as_ref();
        // The others may have continued while this node was stalled.
        let awake = !self.view_state.stalled;
        cover!(StalledNodeNotActive, !awake);
        let was_quorate = awake && view.is_some_and(|v| v.quorum.quorate) && !self.view_state.quorum_lost;
        cover!(
            FormerDcReportsRollback,
            cx.replica.rolled_back().is_some() && view.is_some_and(|v| v.dc != cx.me())
        );
        let at_rest = state.pending().next().is_none();
        let could_act = was_quorate
            || (awake && view.is_some() && (self.witness.bridges_quorum() || cx.ignores_quorum()));
        FlushState {
            last_view: view.map(|v| v.id).unwrap_or_default(),
            was_quorate,
            was_active: could_act && cx.now.mono_ms >= self.cluster(cx).fence_race_until(),
            was_dc: view.is_some_and(|v| v.dc == cx.me()),
            quorum: self.quorum.clone(),
            cannot_persist: cx.replica.disk_is_failing(),
            stored: cx.replica.is_stored(&newest.stamp),
            persistent: cx.replica.persistent().clone(),
            stamp: newest.stamp.clone(),
            lineage: newest.lineage.clone(),
            xml: receiver_has.is_none_or(|k| *k != newest.stamp).then(|| newest.cib.to_xml()),
            at_rest,
            withdrawn: cx.replica.rolled_back().cloned(),
            owes_note: cx.replica.lacks_view(into),
            ballot,
            state,
            others,
            shutting_down: cx.own_state.attributes.contains_key("shutdown"),
        }
    }

    /// Once all members have flushed, merges their states and sends them the view.
    pub(super) fn try_install(&mut self, cx: &mut Context) {
        let Phase::Proposing { view, members, flushes, .. } = &mut self.phase else { return };
        if members.keys().any(|id| !flushes.contains_key(id)) {
            return;
        }
        let (view, members, flushes) = (*view, members.clone(), std::mem::take(flushes));
        if self.exclude_fenced(cx, &flushes) {
            return;
        }
        let offered = self.offered_configuration(cx);
        let agreed =
            match agreement::agree(&cx.config, view, offered, &flushes, || cx.all_ignore_quorum(&flushes)) {
                Ok(agreed) => agreed,
                Err(text) => {
                    cx.event(format!("view {view} failed: {text}"), EventData::ViewFailed {});
                    self.phase = Phase::Out;
                    return;
                }
            };
        let (mut install, merged) = self.compose(cx, view, &members, &flushes, agreed);
        install.awaits_disks = cx.starts_without_disks(&install.view, &flushes);
        cover!(ViewAwaitsDisks, install.awaits_disks);
        let has_stored = |flush: &FlushState| flush.stored && flush.stamp == install.stamp;
        install.stored = flushes.iter().filter(|(_, flush)| has_stored(flush)).map(|(id, _)| *id).collect();
        let has_configuration = |flush: &FlushState| flush.stamp == install.stamp;
        let xml = (!flushes.values().all(has_configuration)).then(|| merged.cib.to_xml());
        let me = cx.me();
        let status = std::mem::take(&mut install.status);
        for (id, flush) in flushes.iter().filter(|(id, _)| **id != me) {
            let xml = xml.clone().filter(|_| flush.stamp != install.stamp);
            let status = status.encode_for(|state| flush.mark_of(state, *id));
            let message = Message::Install(Box::new(Install { xml, status, ..install.clone() }));
            self.send_encoded(cx, me, *id, message);
        }
        cx.emit(Effect::ViewAgreed(Box::new(Install { status, ..install }), Some(Box::new(merged))));
    }

    /// Builds the `Install` message, and returns it with the merged configuration.
    fn compose(
        &self,
        cx: &Reads,
        view: ViewId,
        members: &Members,
        flushes: &BTreeMap<NodeId, FlushState>,
        agreed: Agreement,
    ) -> (Install, Configuration) {
        let Agreement { winner, memory, doubtful, verdict, witness } = agreed;
        let mut status = merge::status(view, flushes);
        status.nodes.retain(|id, _| cx.is_known(*id));
        let by_vote = verdict.quorate
            && witness.is_some_and(|arbitration| arbitration.need == rhapsody_witness::Need::Decisive);
        cx.drop_unconfirmed_down(&mut status, flushes, by_vote);
        let cannot_persist: BTreeSet<NodeId> =
            flushes.iter().filter(|(_, flush)| flush.cannot_persist).map(|(id, _)| *id).collect();
        let install = Install {
            view: View {
                id: view,
                members: members.clone(),
                dc: choose_dc(flushes),
                quorum: verdict,
                corosync: cx.config.corosync.version,
                version: self.version_of(cx, members),
                cannot_persist,
                witness,
            },
            stamp: winner.held.stamp.clone(),
            lineage: winner.held.lineage.clone(),
            xml: None,
            status,
            losers: winner.losers,
            quorum: memory,
            since: winner.since,
            stored: BTreeSet::new(),
            doubtful,
            at_rest: flushes.iter().filter(|(_, flush)| flush.at_rest).map(|(id, _)| *id).collect(),
            awaits_disks: false,
            updates: cx.replica.updates() + 1,
        };
        (install, winner.held)
    }

    pub fn handle_install(&mut self, cx: &mut Context, from: NodeId, mut install: Install) {
        let Phase::Flushed { view, proposer, flushed, .. } = &self.phase else { return };
        if (*view, *proposer) != (install.view.id, from)
            || install.view.corosync != cx.config.corosync.version
        {
            return;
        }
        match std::mem::take(&mut install.status).decode(flushed) {
            Some(status) => cx.emit(Effect::ViewAgreed(Box::new(Install { status, ..install }), None)),
            None => self.phase = Phase::Out,
        }
    }
}

/// Chooses the DC. The incumbent is preferred; among several, the one that was quorate, then the one from the later
/// view. A node that cannot persist, or that is shutting down and is not the incumbent, is the last choice.
fn choose_dc(flushes: &BTreeMap<NodeId, FlushState>) -> NodeId {
    let rank = |(id, flush): &(&NodeId, &FlushState)| {
        let incumbent = flush.was_dc;
        (
            flush.cannot_persist,
            flush.shutting_down && !incumbent,
            !incumbent,
            !flush.was_quorate,
            std::cmp::Reverse(if incumbent { flush.last_view } else { ViewId::default() }),
            **id,
        )
    };
    flushes.iter().min_by_key(rank).map_or(0, |(id, _)| *id)
}

impl Reads<'_> {
    /// Whether all members' configurations ignore quorum. If only one does, that setting may have been forced.
    fn all_ignore_quorum(&self, flushes: &BTreeMap<NodeId, FlushState>) -> bool {
        let ignores =
            |xml: &str| crate::Cib::parse(xml).is_ok_and(|cib| quorum::is_ignored(&cib, self.wall_s()));
        self.ignores_quorum() && flushes.values().all(|flush| flush.xml.as_deref().is_none_or(ignores))
    }

    /// Drops the state of nodes that may have rejoined elsewhere, so that they are fenced like unseen ones.
    fn drop_unconfirmed_down(
        &self,
        status: &mut Status,
        flushes: &BTreeMap<NodeId, FlushState>,
        by_vote: bool,
    ) {
        cover!(UnwitnessedDownDistrusted, !unconfirmed::unwitnessed(flushes).is_empty());
        cover!(OutdatedDownDistrusted, !unconfirmed::outdated(flushes).is_empty());
        let mut unsure = &unconfirmed::unwitnessed(flushes) | &unconfirmed::outdated(flushes);
        if by_vote {
            cover!(PossibleHoldersDistrusted, !self.possible_holders(flushes).is_empty());
            unsure.extend(self.possible_holders(flushes));
        }
        // A state with active resources is kept.
        let is_idle = |state: &NodeState| {
            !state.expected && !state.detached && !state.resources.values().any(|h| h.shows_active())
        };
        status
            .nodes
            .retain(|id, state| !(unsure.contains(id) && self.config.peer(*id).is_some() && is_idle(state)));
    }
}
