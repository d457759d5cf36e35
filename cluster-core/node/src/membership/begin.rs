//! A view begins at one of its members: its configuration, its status, and all that has waited for it.

use super::Phase;
use super::view::{View, ViewId};
use crate::quorum::standing;
use crate::replica::config::{Held, Stamp};
use crate::replica::status::Part;
use crate::wire::Install;
use crate::{Bug, Incarnation, Node, NodeId, Output, quorum};
use serde_json::json;

impl Node {
    pub(super) fn begin_view(&mut self, install: Install, held: Option<Held>) {
        let now = self.now.mono_ms;
        let me = self.me();
        let view = install.view;
        let beside = self.replica.disk.beside.clone();
        let since = if view.quorum.quorate && !install.unnoted { view.id } else { install.since };
        self.remember_view(&view, &install.quorum, since, install.doubtful.contains(&me));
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
        m.unnoted = install.unnoted;
        m.follows = install.since;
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
        let before = std::mem::replace(&mut self.replica.status, install.status);
        self.replica.spent.take(before, &self.replica.status);
        self.name_the_unlisted();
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
        // Not before: a coordinator has to hear of what it gives up itself.
        self.local_view_began(was.as_ref());
        for (from, id, submission) in std::mem::take(&mut self.membership.early_submissions) {
            self.take_submission(from, id, submission);
        }
        self.tell_stored_meanwhile();
        self.end_doubt();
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
        let change = standing::change(&self.config, before, &view.quorum, &view.ids()).filter(|change| {
            !(matches!(change, standing::Change::TakeBack(_)) && self.has_bug(Bug::ForgetsWhoCameBack))
        });
        let was = self.membership.view.as_ref().filter(|was| was.quorum.quorate);
        let has_come = |(id, life)| was.is_none_or(|was| was.members.get(id) != Some(life));
        let beside = &mut self.replica.disk.beside;
        beside.lost |= doubtful;
        beside.since = since;
        if view.quorum.quorate {
            beside.added = false;
            if view.members.iter().any(has_come) {
                beside.came_in = view.id;
            }
            if quorum::moves_tie(&corosync.quorum, before, &view.ids()) || before.tie_unnoted {
                beside.tie_moved_in = view.id;
            }
            if change.is_some() {
                beside.standing_changed_in = view.id;
            } else if standing::do_all_stand(&self.config, before, &view.ids()) {
                beside.standing_changed_in = ViewId::default();
            }
            beside.holders.extend(view.members.keys());
            beside.holders.retain(|id| corosync.nodes.iter().any(|peer| peer.id == *id));
            beside.corosync = Some(corosync);
            self.believe_corosync_conf();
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
            self.event("dc", format!("{dc} is the DC"), json!({"node": dc}));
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
