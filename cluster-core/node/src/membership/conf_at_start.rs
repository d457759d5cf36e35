//! A corosync.conf that was changed while the node was stopped.
//!
//! The others may go on by the one before, so that both must agree who is quorate until the new one has counted.
//! What a command has written is believed further than what hands have: the command has asked all nodes, or was
//! told that those which it leaves out are gone. Of hands `quorum unblock` says that.

use super::corosync_conf::OTHER_CONF;
use super::view::ViewId;
use crate::config::CorosyncConf;
use crate::{Bug, Node};
use serde_json::json;

/// The status knows by this name that a node needs a quorum by the file that it had before.
const EDITED_CONF: &str = "#edited-corosync-conf";

impl Node {
    /// `edited`: see [`Start`](crate::Start).
    pub(crate) fn compare_corosync_confs(&mut self, edited: bool) {
        self.set_local_attribute(OTHER_CONF, None);
        self.believe_corosync_conf();
        let Some(counted) = self.replica.disk.beside.corosync.clone() else { return };
        let corosync = &self.config.corosync;
        self.corosync_confs.agreed = counted.version == corosync.version;
        // Who edits it by hand seldom raises its version.
        let has_counted = self.quorum.latest != ViewId::default() && self.quorum.corosync == corosync.version;
        let is_older = corosync.version < counted.version && !corosync.found;
        if (counted.version != corosync.version && has_counted)
            || (is_older && self.has_bug(Bug::TrustsOldFiles))
        {
            return;
        }
        let edited = is_older || (edited && !corosync.found && !self.has_bug(Bug::TrustsEditedFiles));
        let mut old = if edited { numbered_as(counted, corosync) } else { counted };
        let is_listed = |id| corosync.nodes.iter().any(|here| here.id == id);
        let is_same_cluster = old.nodes.iter().any(|peer| is_listed(peer.id));
        old.nodes.retain(|peer| edited || is_listed(peer.id));
        let differs = is_same_cluster && !old.counts_as(corosync) && !self.has_bug(Bug::CountsByAnyFile);
        self.quorum.before = if differs { vec![old] } else { Vec::new() };
        self.quorum.edited = edited && differs;
        if self.quorum.edited {
            self.set_local_attribute(EDITED_CONF, Some("1"));
            let text = "corosync.conf has manually edited quorum settings: they apply once the previous file also gives quorum";
            self.event(
                "corosync_conf",
                text,
                json!({"version": self.config.corosync.version, "taken": false}),
            );
        }
    }

    /// A quorate view counts by the file.
    pub(super) fn believe_corosync_conf(&mut self) {
        self.set_local_attribute(EDITED_CONF, None);
    }
}

/// The old file with the numbers that its nodes have in the new one. A node whose number has gone to another
/// of them has none (0), and is never here.
fn numbered_as(mut old: CorosyncConf, new: &CorosyncConf) -> CorosyncConf {
    let named = |name: &str| new.nodes.iter().find(|peer| peer.name == name).map(|peer| peer.id);
    let taken: Vec<_> = old.nodes.iter().filter_map(|peer| named(&peer.name)).collect();
    for peer in &mut old.nodes {
        peer.id = named(&peer.name).unwrap_or(if taken.contains(&peer.id) { 0 } else { peer.id });
    }
    old
}
