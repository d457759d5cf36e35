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

/// How often this node's file is resent to a peer that advertises an older one.
const RESEND_MS: u64 = 500;

/// An attribute that is set while the file on the node's disk is not the one in force.
pub(super) const OTHER_CONF: &str = "#other-corosync-conf";

#[derive(Default)]
pub(crate) struct ConfState {
    /// The version that each peer was sent last, and when.
    last_sent: BTreeMap<NodeId, (u64, u64)>,
    /// The [mark](CorosyncConf::mark) of the file in force.
    pub mark: u16,
    /// A quorum has accepted the file, or the disk records that a quorate view has used it.
    pub agreed: bool,
    /// The file has replaced a newer one.
    pub rolled_back: bool,
}

impl ConfState {
    pub fn new(config: &Config) -> ConfState {
        ConfState { mark: config.corosync.advertised_mark(), ..ConfState::default() }
    }
}

impl Membership {
    pub(super) fn apply_corosync_conf(&mut self, cx: &mut Context, corosync: &CorosyncConf) {
        if let Some(blocked) = self.cluster(cx).blocked_removal(corosync) {
            let text = format!("corosync.conf is not applied: {}", blocked.why());
            cx.event(text, EventData::CorosyncConf { version: corosync.version, taken: false });
            return;
        }
        if corosync.version > cx.config.corosync.version {
            self.adopt_corosync_conf(cx, corosync, self.quorate());
        }
    }

    /// Adopts a discovered nodelist.
    pub fn handle_discovered_nodelist(&mut self, cx: &mut Context, corosync: &CorosyncConf) {
        let is_newer = corosync.version > cx.config.corosync.version;
        if is_newer && corosync.nodes.iter().any(|peer| peer.id == cx.me()) {
            self.adopt_corosync_conf(cx, corosync, true);
        }
    }

    /// Puts the file in force, and asks for a new view. `agreed` means that a quorum has accepted it.
    pub(super) fn adopt_corosync_conf(&mut self, cx: &mut Context, corosync: &CorosyncConf, agreed: bool) {
        let own_version = cx.config.corosync.version;
        self.conf.agreed = agreed;
        self.conf.rolled_back = corosync.version < own_version;
        let text = if corosync.version > own_version {
            self.quorum.before = self.cluster(cx).replaced_by(corosync);
            format!("corosync.conf version {} is applied", corosync.version)
        } else {
            format!(
                "corosync.conf here (config_version {own_version}) differs from that of the other nodes ({}): theirs is used; run 'rhapsody cluster sync corosync' on the node with the right file",
                corosync.version
            )
        };
        cx.emit(Effect::SetFlagAttribute { name: OTHER_CONF, is_set: corosync.version <= own_version });
        for new in corosync.nodes.iter().filter(|peer| cx.config.peer(peer.id).is_none()) {
            // The new node may have the id of a removed one.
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
            // The pending view change is based on the old file, so it is abandoned.
            self.phase = Phase::Out;
        }
        cx.event(text, EventData::CorosyncConf { version: corosync.version, taken: true });
        cx.output(Output::CorosyncConf(Box::new(corosync.clone())));
    }

    /// The version that a node advertises in its heartbeats.
    pub(super) fn corosync_conf_of(&self, cx: &Reads, id: NodeId) -> u64 {
        if id == cx.me() {
            return cx.config.corosync.version;
        }
        self.net.rows.get(&id).map_or(0, |row| row.beacon.corosync)
    }

    /// Sends this node's file to the connected peers that have to adopt it.
    pub fn tick_corosync_confs(&mut self, cx: &mut Context) {
        let (now, own_version) = (cx.now.mono_ms, cx.config.corosync.version);
        let due = |id: &NodeId| {
            let last_sent = self.conf.last_sent.get(id);
            self.overrules_conf_of(cx, *id)
                && last_sent.is_none_or(|(version, at)| *version != own_version || now >= at + RESEND_MS)
        };
        let connected = self.net.rows.get(&cx.me()).into_iter().flat_map(|own| &own.hears);
        let older: Vec<NodeId> = connected.copied().filter(due).collect();
        for id in older {
            self.conf.last_sent.insert(id, (own_version, now));
            let corosync = Box::new(cx.config.corosync.clone());
            cx.send(id, Message::CorosyncConf(corosync));
        }
    }

    pub fn conf_deadline(&self, cx: &Reads) -> Option<u64> {
        let resends = self.conf.last_sent.values().map(|(_, at)| at + RESEND_MS);
        resends.chain([self.all_connected_at(cx)]).filter(|at| *at > cx.now.mono_ms).min()
    }
}

/// A node that a new corosync.conf omits, but that cannot be removed yet.
pub(crate) struct BlockedRemoval {
    pub name: String,
    /// The node is a member. Otherwise it is lost, and its resources may still be running.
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
    /// The first node whose removal by this file is unsafe. It would not be fenced, and its resources would start a
    /// second time.
    pub fn blocked_removal(&self, corosync: &CorosyncConf) -> Option<BlockedRemoval> {
        let view = self.view()?;
        let leaves = |id: &NodeId| corosync.nodes.iter().all(|peer| peer.id != *id);
        let blocked = |id: &NodeId, runs| BlockedRemoval { name: self.name(*id), runs };
        if let Some(id) = view.members.keys().find(|id| leaves(id)) {
            return Some(blocked(id, true));
        }
        self.find_unfenced_node(leaves).map(|id| blocked(&id, false))
    }

    /// Whether this partition has no quorum, and would not have it with the new file either.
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
        // A file that expects more votes than it lists could never give quorum, so it is not required to.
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
