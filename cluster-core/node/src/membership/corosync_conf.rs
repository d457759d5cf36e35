//! A changed corosync.conf while the cluster runs.
//!
//! It is ordered in the view like everything else, so that all members take it at the same point;
//! then a new view is formed, whose quorum is counted by it. A view has one corosync.conf: whoever has
//! another does not promise. A node that missed the change shows it with its beats and is sent the
//! newest by whoever hears it. Files that have come another way: [`rival_confs`](super::rival_confs),
//! [`conf_at_start`](super::conf_at_start).

use super::Phase;
use crate::channel::Channel;
use crate::config::CorosyncConf;
use crate::replica::entry::Entry;
use crate::wire::Message;
use crate::{Bug, Config, Node, NodeId, Output, quorum};
use rhapsody_protocol::{CoreError, Response};
use serde_json::json;
use std::collections::BTreeMap;

/// A client hears of its file at the latest after this.
const PATIENCE_MS: u64 = 30_000;
/// A peer that shows an older one is sent ours this often.
const TELL_AGAIN_MS: u64 = 500;

/// The status knows by this name that the file on a node's disk is not the one that counts.
pub(super) const OTHER_CONF: &str = "#other-corosync-conf";

#[derive(Default)]
pub(crate) struct CorosyncConfs {
    /// Clients that wait for their file to be in force.
    asked: BTreeMap<u64, Asked>,
    told: BTreeMap<NodeId, (u64, u64)>,
    /// To nodes that were taken out. One that is put in again in the same life would take a new one for stale.
    unlisted: BTreeMap<NodeId, Channel>,
    /// Of the file in force.
    pub mark: u16,
    /// A quorum has taken it, or the disk says that one has counted by it.
    pub agreed: bool,
    /// It has replaced a newer one.
    pub went_back: bool,
}

struct Asked {
    corosync: CorosyncConf,
    deadline: u64,
}

impl CorosyncConfs {
    pub fn of(config: &Config) -> CorosyncConfs {
        if config.has_bug(Bug::TrustsVersions) {
            return CorosyncConfs::default();
        }
        let mark = if config.corosync.found { 0 } else { config.corosync.mark() };
        CorosyncConfs { mark, ..CorosyncConfs::default() }
    }

    pub fn deadline(&self, now: u64) -> Option<u64> {
        let again = self.told.values().map(|(_, at)| at + TELL_AGAIN_MS).filter(|at| *at > now);
        self.asked.values().map(|asked| asked.deadline).chain(again).min()
    }
}

impl Node {
    /// The shell has read the file of this node for a client.
    pub(crate) fn take_reload(&mut self, id: u64, corosync: CorosyncConf) {
        let held = self.config.corosync.version;
        let newer = corosync.version > held;
        let refusal = if newer && self.would_stay_without_quorum(&corosync) {
            let text = "this part of the cluster has no quorum, and the new corosync.conf changes the quorum: it applies once a quorum of the nodes has it. Bring more nodes up; where they are gone for \
                        good, 'rhapsody quorum expected-votes' says how many votes are left";
            Some(CoreError::Refused { text: text.to_owned() })
        } else if self.view().is_none() {
            Some(CoreError::NotReady { text: "no view is installed; try again".to_owned() })
        } else if !newer && corosync.text != self.config.corosync.text {
            let text = format!(
                "corosync.conf was changed, but its config_version {} is not greater than the {held} in force; \
                 'rhapsody cluster sync corosync' makes it the newest and sends it to all nodes",
                corosync.version
            );
            Some(CoreError::Refused { text })
        } else {
            None
        };
        match refusal {
            Some(error) => self.put(Output::Reply { id, response: Response::Error(error) }),
            None if !newer => self.put(Output::Reply { id, response: Response::Done }),
            None => self.ask_for_corosync_conf(id, corosync),
        }
    }

    /// A node that was just stopped is a member for a moment yet: its end is awaited, so long as it
    /// may take to miss it. So is the fencing of a lost one, unless that has failed already.
    fn ask_for_corosync_conf(&mut self, id: u64, corosync: CorosyncConf) {
        let stays = self.who_stays(&corosync);
        let soon = stays.as_ref().is_some_and(|stays| stays.runs || self.fencing.has_failed(&stays.name));
        let patience = if soon { 2 * self.config.corosync.token_ms } else { PATIENCE_MS };
        let deadline = self.now.mono_ms + patience;
        self.corosync_confs.asked.insert(id, Asked { corosync: corosync.clone(), deadline });
        if stays.is_none() {
            self.submit(Entry::CorosyncConf(Box::new(corosync)));
        }
    }

    /// No quorum by the file in force, nor would the new one come into force here.
    fn would_stay_without_quorum(&self, corosync: &CorosyncConf) -> bool {
        let Some(view) = self.view() else { return false };
        if self.quorate() || corosync.counts_as(&self.config.corosync) {
            return false;
        }
        let next = Config { corosync: corosync.clone(), ..self.config.clone() };
        let memory = quorum::Memory { before: self.replaced_by(corosync), ..self.quorum.clone() };
        !quorum::judge(&next, &memory, &view.ids()).quorate
    }

    /// What must agree with a new file until a quorum of it is known to have the new one. Nodes that
    /// it leaves out and that are known to be down have no vote in that.
    fn replaced_by(&self, corosync: &CorosyncConf) -> Vec<CorosyncConf> {
        if self.has_bug(Bug::CountsByAnyFile) {
            return Vec::new();
        }
        let mut before = self.quorum.before.clone();
        // One that expects more votes than it lists can never agree.
        if !corosync.counts_as(&self.config.corosync) && quorum::can_be_had(&self.config.corosync) {
            let mut old = CorosyncConf { text: String::new(), ..self.config.corosync.clone() };
            let stays = |id: NodeId| corosync.nodes.iter().any(|peer| peer.id == id);
            let down = |id: NodeId| {
                let part = self.replica.status.parts.get(&id);
                part.is_some_and(|part| !part.member && (part.fenced || !part.expected))
            };
            old.nodes.retain(|peer| stays(peer.id) || !down(peer.id));
            before.push(old);
        }
        before
    }

    /// Ordered in the view: all members do the same.
    pub(crate) fn apply_corosync_conf(&mut self, corosync: &CorosyncConf) {
        if let Some(stays) = self.who_stays(corosync) {
            let text = format!("corosync.conf is not applied: {}", stays.why());
            self.event("corosync_conf", text, json!({"version": corosync.version, "taken": false}));
            return;
        }
        if corosync.version > self.config.corosync.version {
            self.adopt_corosync_conf(corosync, self.quorate());
        }
    }

    /// Made here, of nodes that were found.
    pub(crate) fn take_found(&mut self, corosync: &CorosyncConf) {
        let is_newer = corosync.version > self.config.corosync.version;
        if is_newer && corosync.nodes.iter().any(|peer| peer.id == self.me()) {
            self.adopt_corosync_conf(corosync, true);
        }
    }

    pub(super) fn adopt_corosync_conf(&mut self, corosync: &CorosyncConf, agreed: bool) {
        let held = self.config.corosync.version;
        self.corosync_confs.agreed = agreed;
        self.corosync_confs.went_back = corosync.version < held;
        let text = if corosync.version > held {
            self.quorum.before = self.replaced_by(corosync);
            format!("corosync.conf version {} is applied", corosync.version)
        } else {
            format!(
                "corosync.conf here (config_version {held}) differs from that of the other nodes ({}): theirs is used; run 'rhapsody cluster sync corosync' on the node with the right file",
                corosync.version
            )
        };
        self.set_local_attribute(OTHER_CONF, (corosync.version <= held).then_some("1"));
        for new in corosync.nodes.iter().filter(|peer| self.config.peer(peer.id).is_none()) {
            // It may have the number of one that was taken out.
            self.quorum.met.remove(&new.id);
            self.membership.await_new_peers(self.now.mono_ms, corosync.token_ms);
        }
        self.config.corosync = corosync.clone();
        self.corosync_confs.mark = CorosyncConfs::of(&self.config).mark;
        // What was said of votes by hand was about the old file.
        self.quorum.ordered = 0;
        let listed = |id: &NodeId| corosync.nodes.iter().any(|peer| peer.id == *id);
        self.forget_who_left();
        self.names.retain(|id, _| self.replica.status.parts.contains_key(id));
        self.names.extend(corosync.nodes.iter().map(|peer| (peer.id, peer.name.clone())));
        let (me, incarnation) = (self.me(), self.config.incarnation);
        let (stay, gone): (_, BTreeMap<_, _>) =
            std::mem::take(&mut self.channels).into_iter().partition(|(id, _)| listed(id));
        self.channels = stay;
        self.corosync_confs.unlisted.extend(gone);
        for peer in corosync.nodes.iter().filter(|peer| peer.id != me) {
            if let Some(mut channel) = self.corosync_confs.unlisted.remove(&peer.id) {
                channel.reset();
                self.channels.insert(peer.id, channel);
            }
            self.channels.entry(peer.id).or_insert_with(|| Channel::new(incarnation));
        }
        self.target_changes();
        self.break_view("corosync.conf was changed".to_owned());
        if !matches!(self.membership.phase, Phase::Installed) {
            // The view that is being made counts by the old one.
            self.membership.phase = Phase::Out;
        }
        self.event("corosync_conf", text, json!({"version": corosync.version, "taken": true}));
        self.put(Output::CorosyncConf(Box::new(corosync.clone())));
    }

    /// The version that a node shows with its beats.
    pub(crate) fn corosync_conf_of(&self, id: NodeId) -> u64 {
        if id == self.me() {
            return self.config.corosync.version;
        }
        self.net.rows.get(&id).map_or(0, |row| row.beacon.corosync)
    }

    pub(crate) fn tick_corosync_confs(&mut self) {
        let (now, held) = (self.now.mono_ms, self.config.corosync.version);
        let due = |node: &Node, id: &NodeId| {
            let told = node.corosync_confs.told.get(id);
            node.overrules_conf_of(*id)
                && told.is_none_or(|(version, at)| *version != held || now >= at + TELL_AGAIN_MS)
        };
        let older: Vec<NodeId> = self.heard().into_iter().filter(|id| due(self, id)).collect();
        for id in older {
            self.corosync_confs.told.insert(id, (held, now));
            let corosync = Box::new(self.config.corosync.clone());
            self.send(id, &Message::CorosyncConf(corosync));
        }
        let late: Vec<u64> = self
            .corosync_confs
            .asked
            .iter()
            .filter(|(_, asked)| now >= asked.deadline)
            .map(|(id, _)| *id)
            .collect();
        for id in late {
            let Some(asked) = self.corosync_confs.asked.remove(&id) else { continue };
            let stays = self.who_stays(&asked.corosync);
            let error = stays.map_or(CoreError::Timeout, |stays| CoreError::Refused { text: stays.why() });
            self.put(Output::Reply { id, response: Response::Error(error) });
        }
    }

    /// A view counts by the file that clients wait for, or has to be asked for it once more: also when
    /// a node that it leaves out was fenced.
    pub(crate) fn ask_for_corosync_confs_again(&mut self) {
        let held = self.config.corosync.version;
        for (id, asked) in std::mem::take(&mut self.corosync_confs.asked) {
            if asked.corosync.version <= held {
                self.put(Output::Reply { id, response: Response::Done });
            } else {
                self.ask_for_corosync_conf(id, asked.corosync);
            }
        }
    }
}
