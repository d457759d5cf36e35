//! Changes corosync.conf at run time.
//!
//! The new file is sequenced, so all members adopt it at the same point and then form a new view with it. A node with
//! another file does not promise that view. One that missed the change is sent the file by any peer that sees its
//! heartbeats. See `conf_conflicts` and `conf_at_start` for files that arrive in other ways.

use super::{Cluster, Context, Effect, Membership, Phase, Reads};
use crate::bugs::planted;
use crate::config::CorosyncConf;
use crate::heartbeat::interval_ms;
use crate::wire::Message;
use crate::{Config, NodeId, Output, quorum};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;

/// A peer that shows an older one is sent ours this often.
const RESEND_MS: u64 = 500;

/// An attribute: the file on the node's disk is not the one in force.
pub(super) const OTHER_CONF: &str = "#other-corosync-conf";

#[derive(Default)]
pub(crate) struct ConfState {
    /// The version that each peer was sent last, and when.
    told: BTreeMap<NodeId, (u64, u64)>,
    /// Of the file in force.
    pub mark: u16,
    /// A quorum has taken it, or the disk says that one has counted by it.
    pub agreed: bool,
    /// It has replaced a newer one.
    pub rolled_back: bool,
}

impl ConfState {
    pub fn of(config: &Config) -> ConfState {
        ConfState { mark: config.corosync.advertised_mark(), ..ConfState::default() }
    }
}

impl Membership {
    pub(super) fn apply_corosync_conf(&mut self, cx: &mut Context, corosync: &CorosyncConf) {
        if let Some(stays) = self.cluster(cx).blocked_removal(corosync) {
            let text = format!("corosync.conf is not applied: {}", stays.why());
            cx.event(text, EventData::CorosyncConf { version: corosync.version, taken: false });
            return;
        }
        if corosync.version > cx.config.corosync.version {
            self.adopt_corosync_conf(cx, corosync, self.quorate());
        }
    }

    /// Adopts a discovered nodelist.
    pub fn handle_found(&mut self, cx: &mut Context, corosync: &CorosyncConf) {
        let is_newer = corosync.version > cx.config.corosync.version;
        if is_newer && corosync.nodes.iter().any(|peer| peer.id == cx.me()) {
            self.adopt_corosync_conf(cx, corosync, true);
        }
    }

    pub(super) fn adopt_corosync_conf(&mut self, cx: &mut Context, corosync: &CorosyncConf, agreed: bool) {
        let held = cx.config.corosync.version;
        self.conf.agreed = agreed;
        self.conf.rolled_back = corosync.version < held;
        let text = if corosync.version > held {
            self.quorum.before = self.cluster(cx).replaced_by(corosync);
            format!("corosync.conf version {} is applied", corosync.version)
        } else {
            format!(
                "corosync.conf here (config_version {held}) differs from that of the other nodes ({}): theirs is used; run 'rhapsody cluster sync corosync' on the node with the right file",
                corosync.version
            )
        };
        cx.emit(Effect::Flag(OTHER_CONF, corosync.version <= held));
        for new in corosync.nodes.iter().filter(|peer| cx.config.peer(peer.id).is_none()) {
            // It may have the number of one that was taken out.
            self.quorum.met.remove(&new.id);
            if self.view.is_none() {
                // Added nodes get the time to appear before the first view, too.
                self.target.settle_until =
                    cx.now.mono_ms + corosync.token_ms + interval_ms(corosync.token_ms);
            }
        }
        cx.emit(Effect::CorosyncConfAdopted(Box::new(corosync.clone())));
        self.witness.configure(&cx.config, corosync);
        self.conf.mark = corosync.advertised_mark();
        // Manually set expected votes applied to the old file.
        self.quorum.ordered = 0;
        self.invalidate_target();
        self.break_view();
        if !matches!(self.phase, Phase::Installed { .. }) {
            // The view that is being made counts by the old one.
            self.phase = Phase::Out;
        }
        cx.event(text, EventData::CorosyncConf { version: corosync.version, taken: true });
        cx.output(Output::CorosyncConf(Box::new(corosync.clone())));
    }

    /// The version that a node shows with its heartbeats.
    pub(super) fn corosync_conf_of(&self, cx: &Reads, id: NodeId) -> u64 {
        if id == cx.me() {
            return cx.config.corosync.version;
        }
        self.net.rows.get(&id).map_or(0, |row| row.beacon.corosync)
    }

    pub fn tick_corosync_confs(&mut self, cx: &mut Context) {
        let (now, held) = (cx.now.mono_ms, cx.config.corosync.version);
        let due = |id: &NodeId| {
            let told = self.conf.told.get(id);
            self.overrules_conf_of(cx, *id)
                && told.is_none_or(|(version, at)| *version != held || now >= at + RESEND_MS)
        };
        let connected = self.net.rows.get(&cx.me()).into_iter().flat_map(|own| &own.hears);
        let older: Vec<NodeId> = connected.copied().filter(due).collect();
        for id in older {
            self.conf.told.insert(id, (held, now));
            let corosync = Box::new(cx.config.corosync.clone());
            cx.send(id, Message::CorosyncConf(corosync));
        }
    }

    pub fn conf_deadline(&self, cx: &Reads) -> Option<u64> {
        let resends = self.conf.told.values().map(|(_, at)| at + RESEND_MS);
        resends.chain([self.all_heard_at(cx)]).filter(|at| *at > cx.now.mono_ms).min()
    }
}

/// A node that a corosync.conf does not list and that cannot go yet.
pub(crate) struct BlockedRemoval {
    pub name: String,
    /// Otherwise it is lost, and what it had may run still.
    pub runs: bool,
}

impl BlockedRemoval {
    pub fn why(&self) -> String {
        let name = &self.name;
        if self.runs {
            format!("{name} is not in the new corosync.conf, but runs; stop it there first")
        } else {
            format!(
                "{name} is not in the new corosync.conf, but was lost with resources and is not fenced; if it is \
                 down for certain, say so with 'rhapsody stonith confirm {name}'"
            )
        }
    }
}

impl Cluster<'_> {
    /// A removed node would not be fenced, and its resources would start a second time.
    pub fn blocked_removal(&self, corosync: &CorosyncConf) -> Option<BlockedRemoval> {
        let view = self.view()?;
        let leaves = |id: &NodeId| corosync.nodes.iter().all(|peer| peer.id != *id);
        let stays = |id: &NodeId, runs| BlockedRemoval { name: self.name(*id), runs };
        if let Some(id) = view.members.keys().find(|id| leaves(id)) {
            return Some(stays(id, true));
        }
        self.needs_fencing(leaves).map(|id| stays(&id, false))
    }

    /// No quorum by the file in force, nor would the new one come into force here.
    pub fn would_stay_without_quorum(&self, corosync: &CorosyncConf) -> bool {
        let Some(view) = self.view() else { return false };
        // A node that is being removed has only just left, so the others may still wait for the witness.
        if self.quorate()
            || self.membership.witness.bridges_quorum()
            || corosync.counts_as(&self.config.corosync)
        {
            return false;
        }
        let next = Config { corosync: corosync.clone(), ..self.config.clone() };
        let memory = quorum::Memory { before: self.replaced_by(corosync), ..self.quorum_memory().clone() };
        !quorum::judge(&next, &memory, &view.ids()).quorate
    }

    /// The old files that must also give quorum until a quorum has the new one. Removed nodes that are known to be down
    /// have no vote in them.
    fn replaced_by(&self, corosync: &CorosyncConf) -> Vec<CorosyncConf> {
        if planted!(self.config, CountsByAnyFile) {
            return Vec::new();
        }
        let mut before = self.quorum_memory().before.clone();
        // One that expects more votes than it lists can never agree.
        if !corosync.counts_as(&self.config.corosync) && quorum::can_be_had(&self.config.corosync) {
            let mut old = CorosyncConf { text: String::new(), ..self.config.corosync.clone() };
            let stays = |id: NodeId| corosync.nodes.iter().any(|peer| peer.id == id);
            let down = |id: NodeId| {
                let state = self.state_of(id);
                state.is_some_and(|state| !state.member && (state.fenced || !state.expected))
            };
            old.nodes.retain(|peer| stays(peer.id) || !down(peer.id));
            before.push(old);
        }
        before
    }
}
