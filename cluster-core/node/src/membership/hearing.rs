//! Who is heard, who has fallen silent or said that it goes, and what that means before any new view.

use crate::heartbeat::Connectivity;
use crate::{Node, NodeId, quorum};
use serde_json::json;
use std::collections::BTreeSet;

impl Node {
    pub(crate) fn take_connectivity(&mut self, net: Connectivity) {
        if net.late_ms >= self.config.corosync.token_ms {
            self.was_late(net.late_ms);
        }
        let before = self.heard();
        if self
            .net
            .rows
            .iter()
            .map(|(id, r)| (id, &r.hears))
            .ne(net.rows.iter().map(|(id, r)| (id, &r.hears)))
        {
            self.membership.matrix_changed = self.now.mono_ms;
        }
        self.net = net;
        self.outlive_what_is_known();
        self.notice_foreigners();
        self.target_changes();
        let heard = self.heard();
        for (id, row) in self.net.rows.clone() {
            if id == self.me() || !heard.contains(&id) {
                continue;
            }
            let known = self.channel_mut(id).map_or(0, |c| c.peer());
            if row.beacon.incarnation > known {
                if let Some(channel) = self.channel_mut(id) {
                    channel.set_peer(row.beacon.incarnation);
                }
                self.membership.young.insert(id, self.now.mono_ms);
                self.keep_that_partner_is_down();
                let member = self.is_member(id);
                if member {
                    let text = format!("{} has a new incarnation", self.name(id));
                    self.break_view(text);
                }
            }
            self.membership.suspected.remove(&id);
        }
        for id in before.difference(&heard) {
            self.suspect(*id);
        }
        self.judge_quorum();
    }

    /// Peers that this node hears now.
    pub(crate) fn heard(&self) -> BTreeSet<NodeId> {
        self.net.rows.get(&self.me()).map(|r| r.hears.clone()).unwrap_or_default()
    }

    fn suspect(&mut self, id: NodeId) {
        let last = self.net.last_heard.get(&id).copied().unwrap_or(0);
        let silence = self.now.mono_ms.saturating_sub(last);
        // Who said that it goes is silent by right.
        let life = self.incarnation_of(id);
        let left = self.membership.excluded.get(&id);
        let left = left.is_some_and(|(until, left)| self.now.mono_ms < *until && *left >= life);
        if self.membership.suspected.insert(id) && !left && !self.is_foreign(id) {
            self.event(
                "peer_suspected",
                format!("{} is silent for {silence} ms", self.name(id)),
                json!({"node": self.name(id), "silent_ms": silence}),
            );
        }
        // What was on the way to it is lost; so is the order of this view.
        if let Some(channel) = self.channel_mut(id) {
            channel.reset();
        }
        if self.is_member(id) {
            let text = format!("{} was lost", self.name(id));
            self.break_view(text);
        }
    }

    /// It leaves in order: wait for no timeout.
    pub(crate) fn take_leave(&mut self, from: NodeId) {
        let incarnation = self.channel_mut(from).map_or(0, |c| c.peer());
        self.event("left", format!("{} leaves", self.name(from)), json!({"node": self.name(from)}));
        self.membership
            .excluded
            .insert(from, (self.now.mono_ms + 2 * self.config.corosync.token_ms, incarnation));
        self.membership.unwilling.remove(&from);
        if let Some(row) = self.net.rows.get_mut(&self.config.id) {
            std::sync::Arc::make_mut(row).hears.remove(&from);
        }
        self.net.rows.remove(&from);
        self.target_changes();
        if let Some(part) = self.replica.status.parts.get_mut(&from)
            && part.incarnation <= incarnation
            && !part.away
        {
            part.expected = false;
            part.forget_attributes();
        }
        if self.is_member(from) {
            let text = format!("{} left", self.name(from));
            self.break_view(text);
        }
    }

    /// This process did not run for longer than `token`: the others may have gone on without it.
    pub(crate) fn was_late(&mut self, late_ms: u64) {
        self.event("late", format!("this node did not run for {late_ms} ms"), json!({"late_ms": late_ms}));
        self.leave_view();
        self.membership.overslept = true;
        self.membership.broken = Some("late".to_owned());
        // The others have said by their next beats whether they still hear this node.
        let beat = crate::heartbeat::interval_ms(self.config.corosync.token_ms);
        self.membership.awake_from = self.now.mono_ms + 2 * beat;
    }

    /// S2: without asking anybody, as soon as those who are heard carry no quorum.
    fn judge_quorum(&mut self) {
        let Some(view) = &self.membership.view else { return };
        if self.membership.quorum_lost || !view.quorum.quorate {
            return;
        }
        let heard = self.heard();
        // By a newer file the next view counts, with all that are there.
        let mut here = match view.corosync == self.config.corosync.version {
            true => view.ids().intersection(&heard).copied().collect(),
            false => heard,
        };
        here.insert(self.me());
        if !quorum::judge(&self.config, &self.quorum, &here).quorate {
            self.membership.quorum_lost = true;
            self.event("quorum", "quorum lost", json!({"quorate": false}));
            self.quorum_was_lost();
        }
    }
}
