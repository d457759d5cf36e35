//! What a member brings into a view, what the proposer makes of it, and how a view begins.

use super::view::{View, ViewId};
use super::{Members, Phase};
use crate::replica::config::{Held, Stamp};
use crate::replica::merge;
use crate::replica::status::Part;
use crate::wire::{FlushState, Install, Message};
use crate::{Bug, Incarnation, Node, NodeId, Output, quorum};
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
        let ignores = self.replica.held.cib.property("no-quorum-policy") == Some("ignore");
        let at_rest = part.pending().next().is_none();
        let acts = was_quorate || (awake && view.is_some() && ignores);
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
        let won = match merge::configuration(view, self.merge_rule(), self.brings(), &states) {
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

    fn merge_rule(&self) -> merge::Rule {
        if self.has_bug(Bug::BelievesSleepers) {
            return merge::Rule::BelievesSleepers;
        }
        let pair = self.config.corosync.nodes.len() == 2;
        if pair { merge::Rule::LastActive } else { merge::Rule::LatestQuorum }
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
        memory.waited &= states.values().all(|s| s.beside.gave_up_in <= memory.latest)
            || self.has_bug(Bug::ForgetsTheLastMan);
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
            updates: self.replica.updates + 1,
        }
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

    fn begin_view(&mut self, install: Install, held: Option<Held>) {
        let now = self.now.mono_ms;
        let me = self.me();
        let view = install.view;
        let beside = self.replica.disk.beside.clone();
        self.remember_view(&view, &install.quorum, install.since, install.doubtful.contains(&me));
        if !self.adopt_configuration(&install.stamp, install.lineage, install.xml, held, &install.losers) {
            // What it has is not from this view.
            self.replica.disk.beside = beside;
            self.membership.phase = Phase::Out;
            return;
        }
        let was = self.membership.view.replace(view.clone());
        let m = &mut self.membership;
        m.phase = Phase::Installed;
        m.promised = m.promised.max(view.id);
        m.next_number = 1;
        m.broken = None;
        m.quorum_lost = false;
        m.overslept = false;
        m.stored = install.stored;
        m.at_rest = install.at_rest;
        m.needed_since = None;
        m.attempts = 0;
        m.insists = false;
        m.installed_at = now;
        for id in view.members.keys().filter(|id| m.unwilling.remove(id)) {
            m.excluded.remove(id);
        }
        if view.quorum.quorate && was.as_ref().is_none_or(|was| !was.quorum.quorate) {
            m.quorate_since = now;
        }
        self.counters.views_installed += 1;

        let corosync = self.config.corosync.version;
        self.quorum = quorum::remember(&install.quorum, &view.quorum, view.id, &view.ids(), corosync);
        if view.quorum.quorate && !self.has_bug(Bug::MovesTheTieAtOnce) {
            self.quorum.tie_unnoted =
                quorum::leaves_holder_out(&self.config.corosync, &install.quorum, &view.ids());
        }
        let known = &self.replica.status.parts;
        let is_news = |(id, part): (&NodeId, &Part)| {
            !part.member && known.get(id).is_some_and(|known| known.incarnation < part.incarnation)
        };
        if install.status.parts.iter().any(is_news) && !self.has_bug(Bug::FencesWhoComesSecond) {
            self.membership.told_of_others_at = now;
        }
        self.replica.status = install.status;
        // The view may know of shutdown locks from before this life.
        if let Some(known) = self.replica.status.parts.get(&me) {
            self.local.part.inherit_locks(known);
        }
        self.replica.updates = install.updates;
        self.target_changes();
        self.remember_boot();
        self.keep_the_away();
        self.keep_that_partner_is_down();
        self.keep_unstored();
        self.keep_tickets();
        self.announce_view(was.as_ref(), &view);
        self.local_view_began(was.as_ref());

        let early = std::mem::take(&mut self.membership.early);
        for (from, id, number, entry) in early {
            if id == view.id {
                self.take_ordered(from, id, number, entry);
            }
        }
        if view.dc == me {
            self.dc_begin();
        } else {
            self.dc = None;
        }
        for (from, id, submission) in std::mem::take(&mut self.membership.early_submissions) {
            self.take_submission(from, id, submission);
        }
        self.tell_stored_meanwhile();
        if !self.has_bug(Bug::StaysInDoubt) {
            self.end_doubt();
        }
        self.resend_own_part();
        self.catch_up_on_arrivals();
        self.tell_capacity();
        self.clients_view_began();
        self.fencing_view_began();
        self.ask_for_corosync_confs_again();
        for id in view.members.keys().filter(|id| **id != me) {
            self.membership.suspected.remove(id);
        }
    }

    /// What is written with the configuration of this view.
    fn remember_view(&mut self, view: &View, before: &quorum::Memory, since: ViewId, doubtful: bool) {
        let corosync = crate::config::CorosyncConf { text: String::new(), ..self.config.corosync.clone() };
        let beside = &mut self.replica.disk.beside;
        beside.lost |= doubtful;
        beside.since = since;
        if view.quorum.quorate {
            beside.since = view.id;
            if quorum::moves_tie(&corosync.quorum, before, &view.ids()) || before.tie_unnoted {
                beside.tie_moved_in = view.id;
            }
            beside.holders.extend(view.members.keys());
            beside.holders.retain(|id| corosync.nodes.iter().any(|peer| peer.id == *id));
            beside.corosync = Some(corosync);
        }
    }

    fn announce_view(&mut self, was: Option<&View>, view: &View) {
        let names = |view: &View| view.members.keys().map(|id| self.name(*id)).collect::<Vec<String>>();
        let (members, before) = (names(view), was.map(names).unwrap_or_default());
        let dc = self.name(view.dc);
        // They left and came back before there was a view without them.
        let is_anew = |(id, life): &(&NodeId, &Incarnation)| {
            was.and_then(|was| was.members.get(*id)).is_some_and(|before| before != *life)
        };
        let anew: Vec<String> = view.members.iter().filter(is_anew).map(|(id, _)| self.name(*id)).collect();
        let text = format!("view {}: {}", view.id, members.join(", "));
        let fields = json!({
            "view": view.id.to_string(), "members": members, "before": before, "anew": anew, "dc": dc,
            "version": view.version,
        });
        self.event("view_installed", text, fields);
        if was.is_none_or(|w| w.quorum.quorate != view.quorum.quorate) {
            let text = if view.quorum.quorate { "quorum" } else { "no quorum" };
            let q = &view.quorum;
            self.event("quorum", text, json!({"quorate": q.quorate, "votes": q.total, "needed": q.quorum}));
        }
        if was.is_none_or(|w| w.dc != view.dc) {
            self.event("dc", format!("{dc} coordinates"), json!({"node": dc}));
        }
    }

    /// Takes the view's configuration over; false if it cannot be read.
    fn adopt_configuration(
        &mut self,
        stamp: &Stamp,
        lineage: crate::replica::config::Lineage,
        xml: Option<String>,
        held: Option<Held>,
        losers: &[(NodeId, Stamp)],
    ) -> bool {
        let mine = self.brings().stamp.clone();
        if losers.iter().any(|(id, _)| *id == self.me()) {
            let document = self.brings().document(&self.replica.disk.beside);
            let origin = format!("{} before view {}", self.name(self.me()), self.membership.promised);
            self.put(Output::KeepLoser { origin, document });
        }
        for (id, loser) in losers {
            let text = format!(
                "the configuration {}.{} of {} lost against {}.{}; it is kept on its disk",
                loser.admin_epoch,
                loser.epoch,
                self.name(*id),
                stamp.admin_epoch,
                stamp.epoch
            );
            let fields = json!({"node": self.name(*id), "epoch": loser.epoch, "digest": loser.digest});
            self.event("config_conflict", text, fields);
        }
        let dropped = self.replica.staged.as_ref().map(|s| s.stamp.clone()).filter(|staged| staged != stamp);
        let next = if mine == *stamp {
            self.replica.staged.take().filter(|s| s.stamp == *stamp)
        } else if let Some(held) = held {
            Some(held)
        } else {
            let Some(xml) = xml else { return false };
            match crate::Cib::parse(&xml) {
                Ok(cib) => {
                    let mut held = Held::new(cib, stamp.made_in, Some(&lineage));
                    held.stamp = stamp.clone();
                    Some(held)
                }
                Err(e) => {
                    self.event("config", format!("the view's configuration is unreadable: {e}"), json!({}));
                    return false;
                }
            }
        };
        self.replica.staged = None;
        if let Some(next) = next {
            self.replica.held = next;
        }
        if let Some(dropped) = dropped.filter(|_| !self.has_bug(Bug::ForgetsWhatAViewDropped)) {
            self.keep_withdrawal(&dropped);
        }
        self.persist_newest();
        true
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
