//! What a member brings into a view, and what the proposer makes of it.

use super::view::{View, ViewId};
use super::{Members, Phase};
use crate::replica::config::{Held, Stamp};
use crate::replica::status::{Part, Status};
use crate::replica::{merge, witnesses};
use crate::wire::{FlushState, Install, Message};
use crate::{Bug, Node, NodeId, quorum};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// What this node has.
    pub(crate) fn newest(&self) -> &Held {
        self.replica.staged.as_ref().unwrap_or(&self.replica.held)
    }

    /// What this node brings into a view. A change that is only prepared counts once it is on this
    /// disk: then it may have been acknowledged. Before that nobody here can have helped it, nor while it
    /// was open which of two nodes would be fenced. Of a pair the other disk alone may have been enough.
    pub(crate) fn brings(&self) -> &Held {
        let stored = self.replica.disk.stored.as_ref();
        let relies = self.replica.disk.broken && self.is_whole_pair() && self.dc.is_none();
        let may_count =
            |s: &&Held| (stored == Some(&s.stamp) || relies) && self.now.mono_ms >= self.duel_until();
        self.replica.staged.as_ref().filter(may_count).unwrap_or(&self.replica.held)
    }

    /// `known`: the configuration that the receiver has already.
    pub(crate) fn flush_state(&mut self, into: ViewId, known: Option<&Stamp>) -> FlushState {
        self.count_the_uncounted();
        let (part, others) = self.shown(into);
        // The same, and shared with the status from here on: nothing has to be compared twice.
        self.local.part.facts = part.facts.clone();
        let newest = self.brings();
        let view = self.membership.view.as_ref();
        // Who slept does not know what he was when the others went on.
        let awake = !self.membership.overslept || self.has_bug(Bug::BelievesSleepers);
        let was_quorate = awake && view.is_some_and(|v| v.quorum.quorate) && !self.membership.quorum_lost;
        let at_rest = part.pending().next().is_none();
        let acts = was_quorate || (awake && view.is_some() && self.ignores_quorum());
        FlushState {
            last_view: view.map(|v| v.id).unwrap_or_default(),
            was_quorate,
            was_active: acts && self.now.mono_ms >= self.duel_until(),
            was_dc: view.is_some_and(|v| v.dc == self.me()),
            quorum: self.quorum.clone(),
            cannot_persist: self.replica.disk.broken,
            stored: self.replica.disk.stored.as_ref() == Some(&newest.stamp),
            beside: self.replica.disk.beside.clone(),
            stamp: newest.stamp.clone(),
            lineage: newest.lineage.clone(),
            xml: known.is_none_or(|k| *k != newest.stamp).then(|| newest.cib.to_xml()),
            at_rest,
            withdrawn: self
                .replica
                .taken_back
                .clone()
                .filter(|_| self.dc.is_some() || !self.has_bug(Bug::ForgetsWhatItTookBack)),
            owes_note: self.owes_note(into),
            part,
            others,
            shutting_down: self.local.part.attributes.contains_key("shutdown"),
        }
    }

    pub(crate) fn try_install(&mut self) {
        let Phase::Proposing { view, members, states, .. } = &mut self.membership.phase else { return };
        if members.keys().any(|id| !states.contains_key(id)) {
            return;
        }
        let (view, members, states) = (*view, members.clone(), std::mem::take(states));
        if self.finds_fenced(&states) {
            return;
        }
        let won = match merge::configuration(view, self.merge_rule(&states), self.brings(), &states) {
            Ok(won) => won,
            Err(text) => {
                self.event("view", format!("view {view} failed: {text}"), json!({}));
                self.membership.phase = Phase::Out;
                return;
            }
        };
        let mut install = self.compose(view, &members, &states);
        install.stamp = won.held.stamp.clone();
        install.lineage = won.held.lineage.clone();
        install.losers = won.losers;
        install.since = won.since;
        install.unnoted = self.begins_unnoted(&install.view, &states);
        let holds = |s: &FlushState| s.stored && s.stamp == install.stamp;
        install.stored = states.iter().filter(|(_, s)| holds(s)).map(|(id, _)| *id).collect();
        let have = |state: &FlushState| state.stamp == install.stamp;
        let xml = (!states.values().all(have)).then(|| won.held.cib.to_xml());
        let me = self.me();
        let status = std::mem::take(&mut install.status);
        for (id, state) in states.iter().filter(|(id, _)| **id != me) {
            let xml = xml.clone().filter(|_| state.stamp != install.stamp);
            let status = status.told_to(|part| state.mark_of(part, *id));
            let message = Message::Install(Box::new(Install { xml, status, ..install.clone() }));
            self.send(*id, &message);
        }
        self.begin_view(Install { status, ..install }, Some(won.held));
    }

    fn merge_rule(&self, states: &BTreeMap<NodeId, FlushState>) -> merge::Rule {
        if self.has_bug(Bug::BelievesSleepers) {
            return merge::Rule::BelievesSleepers;
        }
        if self.partner().is_none() {
            return merge::Rule::LatestQuorum;
        }
        // Where only one of them does, that may have been forced on it.
        let ignores =
            |xml: &str| crate::Cib::parse(xml).is_ok_and(|cib| quorum::is_ignored(&cib, self.wall_s()));
        if self.ignores_quorum() && states.values().all(|s| s.xml.as_deref().is_none_or(ignores)) {
            merge::Rule::LastActiveWithoutQuorum
        } else if self.config.corosync.quorum.is_two_node() || self.has_bug(Bug::TakesAnyTwoForEquals) {
            merge::Rule::LastActive
        } else {
            merge::Rule::LatestQuorum
        }
    }

    /// Enough votes of nodes that remember everything; where all are here nobody remembers more.
    fn judge_members(
        &self,
        memory: &quorum::Memory,
        ids: &BTreeSet<NodeId>,
        doubtful: &BTreeSet<NodeId>,
    ) -> quorum::Verdict {
        let mut verdict = quorum::judge(&self.config, memory, ids);
        let sure: BTreeSet<NodeId> = ids.difference(doubtful).copied().collect();
        let all = self.config.corosync.nodes.iter().all(|peer| ids.contains(&peer.id));
        if verdict.quorate && !all && !quorum::judge(&self.config, memory, &sure).quorate {
            verdict.wait();
        }
        verdict
    }

    fn compose(&self, view: ViewId, members: &Members, states: &BTreeMap<NodeId, FlushState>) -> Install {
        let ids: BTreeSet<NodeId> = members.keys().copied().collect();
        let known = states.values().map(|s| (s.last_view, &s.quorum));
        let mut memory = quorum::together(known, self.config.corosync.version);
        // One has booted since, and the others are those who were given up: the last man may stand elsewhere.
        // Or they know too few of those who stand by now.
        let knows_more = |s: &FlushState| s.beside.standing_changed_in > memory.latest;
        memory.standing_unknown = states.values().any(knows_more) && !self.has_bug(Bug::ForgetsTheLastMan);
        memory.waited &= !memory.standing_unknown;
        // Likewise, and the tie has moved since all that the others remember.
        if states.values().any(|s| s.beside.tie_moved_in > memory.latest)
            && !self.has_bug(Bug::ForgetsThatTheTieMoved)
        {
            memory.last_quorate.clear();
        }
        let doubtful = self.doubtful(states);
        let verdict = self.judge_members(&memory, &ids, &doubtful);
        let mut status = merge::status(view, states);
        status.parts.retain(|id, _| self.is_known(*id));
        self.forget_who_may_be_back(&mut status, states);
        let cannot_persist: BTreeSet<NodeId> =
            states.iter().filter(|(_, s)| s.cannot_persist).map(|(id, _)| *id).collect();
        Install {
            view: View {
                id: view,
                members: members.clone(),
                dc: choose_dc(states),
                quorum: verdict,
                corosync: self.config.corosync.version,
                version: self.version_of(members),
                cannot_persist,
            },
            stamp: Stamp::default(),
            lineage: Default::default(),
            xml: None,
            status,
            losers: Vec::new(),
            quorum: memory,
            since: ViewId::default(),
            stored: BTreeSet::new(),
            doubtful,
            at_rest: states.iter().filter(|(_, s)| s.at_rest).map(|(id, _)| *id).collect(),
            unnoted: false,
            updates: self.replica.updates + 1,
        }
    }

    /// They are fenced like any node that nobody has seen.
    fn forget_who_may_be_back(&self, status: &mut Status, states: &BTreeMap<NodeId, FlushState>) {
        let mut unsure = BTreeSet::new();
        if !self.has_bug(Bug::TrustsOldFencings) {
            unsure.extend(witnesses::unwitnessed(states));
            if !self.has_bug(Bug::TrustsWhatWasHandedOn) {
                unsure.extend(witnesses::outdated(states));
            }
        }
        // What it was left with stays known.
        let is_idle =
            |part: &Part| !part.expected && !part.away && !part.resources.values().any(|h| h.shows_active());
        status
            .parts
            .retain(|id, part| !(unsure.contains(id) && self.config.peer(*id).is_some() && is_idle(part)));
    }

    fn doubtful(&self, states: &BTreeMap<NodeId, FlushState>) -> BTreeSet<NodeId> {
        if self.has_bug(Bug::VotesWithoutMemory) {
            return BTreeSet::new();
        }
        merge::doubtful(states)
    }

    pub(crate) fn take_install(&mut self, from: NodeId, mut install: Install) {
        let expected = install.view.corosync == self.config.corosync.version;
        let expected = expected
            && match &self.membership.phase {
                Phase::Flushed { view, proposer, .. } => *view == install.view.id && *proposer == from,
                _ => false,
            };
        if !expected && !self.installs_old(&install) {
            return;
        }
        let shown = match &self.membership.phase {
            Phase::Flushed { shown, .. } => shown,
            _ => &self.replica.status,
        };
        match std::mem::take(&mut install.status).heard(shown) {
            Some(status) => self.begin_view(Install { status, ..install }, None),
            None => self.membership.phase = Phase::Out,
        }
    }

    fn installs_old(&self, install: &Install) -> bool {
        self.has_bug(Bug::AcceptsOldView)
            && install.view.members.get(&self.me()) == Some(&self.config.incarnation)
    }
}

/// The incumbent while it is a member; of two the one that was quorate, then the later view. A
/// node that cannot persist or is leaving only if there is no other.
fn choose_dc(states: &BTreeMap<NodeId, FlushState>) -> NodeId {
    let rank = |(id, s): &(&NodeId, &FlushState)| {
        let incumbent = s.was_dc;
        (
            s.cannot_persist,
            s.shutting_down && !incumbent,
            !incumbent,
            !s.was_quorate,
            std::cmp::Reverse(if incumbent { s.last_view } else { ViewId::default() }),
            **id,
        )
    };
    states.iter().min_by_key(rank).map_or(0, |(id, _)| *id)
}
