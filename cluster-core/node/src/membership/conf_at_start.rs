//! Handles a corosync.conf that was changed while the node was stopped.
//!
//! The other nodes may still use the old file, so both files must give quorum until a quorate view has used the new
//! one. A file written by a command is trusted further than a manually edited one: the command has reached all nodes,
//! or was assured that the removed ones are down. For a manual edit, `quorum unblock` gives that assurance.

use super::corosync_conf::OTHER_CONF;
use super::view::ViewId;
use super::{Context, Effect, Membership};
use crate::bugs::planted;
use crate::config::CorosyncConf;
use crate::coverage::cover;
use rhapsody_protocol::EventData;

/// An attribute that is set while the node also needs quorum by its previous file.
pub(super) const EDITED_CONF: &str = "#edited-corosync-conf";

impl Membership {
    /// Compares corosync.conf with the file of the last quorate view. See [`Start`](crate::Start) for `edited`.
    pub fn compare_corosync_confs(&mut self, cx: &mut Context, edited: bool) {
        cx.emit(Effect::SetFlagAttribute { name: OTHER_CONF, is_set: false });
        cx.emit(Effect::SetFlagAttribute { name: EDITED_CONF, is_set: false });
        let Some(last_quorate) = cx.replica.persistent().corosync.clone() else { return };
        let corosync = &cx.config.corosync;
        self.conf.agreed = last_quorate.version == corosync.version;
        // A manual edit rarely raises the version.
        let has_had_quorum_with_it =
            self.quorum.latest != ViewId::default() && self.quorum.corosync == corosync.version;
        let is_older = corosync.version < last_quorate.version && !corosync.found;
        if last_quorate.version != corosync.version && has_had_quorum_with_it {
            return;
        }
        let edited = is_older || (edited && !corosync.found);
        let mut old = if edited { numbered_as(last_quorate, corosync) } else { last_quorate };
        let is_listed = |id| corosync.nodes.iter().any(|peer| peer.id == id);
        let is_same_cluster = old.nodes.iter().any(|peer| is_listed(peer.id));
        old.nodes.retain(|peer| edited || is_listed(peer.id));
        let differs = is_same_cluster && !old.counts_as(corosync) && !planted!(cx.config, CountsByAnyFile);
        self.quorum.before = if differs { vec![old] } else { Vec::new() };
        self.quorum.edited = edited && differs;
        cover!(OlderConfDistrusted, self.quorum.edited && is_older);
        cover!(EditedConfDistrusted, self.quorum.edited && !is_older);
        if self.quorum.edited {
            cx.emit(Effect::SetFlagAttribute { name: EDITED_CONF, is_set: true });
            let text = "corosync.conf has manually edited quorum settings: they apply once the previous file also gives quorum";
            cx.event(text, EventData::CorosyncConf { version: cx.config.corosync.version, taken: false });
        }
    }
}

/// The old file with the ids that its nodes have in the new one, matched by name. A node whose id has passed to another
/// of them gets the id 0, and so never counts as present.
fn numbered_as(mut old: CorosyncConf, new: &CorosyncConf) -> CorosyncConf {
    let named = |name: &str| new.nodes.iter().find(|peer| peer.name == name).map(|peer| peer.id);
    let taken: Vec<_> = old.nodes.iter().filter_map(|peer| named(&peer.name)).collect();
    for peer in &mut old.nodes {
        peer.id = named(&peer.name).unwrap_or(if taken.contains(&peer.id) { 0 } else { peer.id });
    }
    old
}
