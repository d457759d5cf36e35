//! Checks a changed corosync.conf before it goes to the members, and stores the one that comes into force.

use super::{Driver, Effect};
use crate::config::CorosyncConf;
use crate::coverage::cover;
use crate::{Input, NodeId, Now, journal};
use rhapsody_protocol::{CoreError, EventData, Response};

/// The delay before a failed write is retried.
const RETRY_MS: u64 = 5000;

/// The writes of corosync.conf.
#[derive(Default)]
pub(super) struct Storing {
    pub retry_at: Option<u64>,
    /// The number of unfinished writes.
    pending: usize,
    /// The last write has failed, so another failure is not reported again.
    has_failed: bool,
}

impl Driver {
    /// The `config_version` with which a file is reloaded. `written` is the one in the file, or 0 if it has none.
    ///
    /// Members order files by it, but pcs, crmsh and templates omit it or do not raise it. Such a file gets the next
    /// version if it changes a setting. A file with an earlier version keeps it, and so is stale.
    pub fn version_of_reload(&self, written: u64, changes_a_setting: bool) -> u64 {
        let in_force = self.node.corosync().version;
        if written != 0 && written != in_force {
            return written;
        }
        cover!(ReloadRaisesVersion, changes_a_setting);
        in_force + u64::from(changes_a_setting)
    }

    /// Handles a request to put this file in force. For each peer, `links` returns two bit sets: the links that are up,
    /// and those whose addresses and port the file leaves unchanged.
    pub fn on_reload(
        &mut self,
        now: Now,
        id: u64,
        corosync: CorosyncConf,
        links: impl Fn(NodeId) -> (u8, u8),
    ) {
        // If the file changes all working links to a peer, the first node to apply it could no longer reach that peer.
        let loses_all_links = |(up, unchanged): (u8, u8)| up != 0 && up & unchanged == 0;
        let Some(peer) = corosync.nodes.iter().find(|peer| loses_all_links(links(peer.id))) else {
            return self.on_input(now, Input::Reload { id, corosync: Box::new(corosync) });
        };
        cover!(ReloadWouldLosePeer);
        let text = format!(
            "no working link to {} would stay as it is, and a node would be lost; add another link first \
             ('rhapsody cluster link add'), or stop the cluster",
            peer.name
        );
        self.effects.push_back(Effect::Reply(id, Response::Error(CoreError::Refused { text })));
    }

    /// Applies the file at once, and stores it afterwards. A node that loses power before the write starts with the
    /// older file, and needs quorum by both.
    pub(super) fn adopt_corosync_conf(&mut self, corosync: Box<CorosyncConf>) {
        self.effects.push_back(Effect::ApplyCorosyncConf(corosync.clone()));
        self.store_corosync_conf(corosync);
    }

    fn store_corosync_conf(&mut self, corosync: Box<CorosyncConf>) {
        self.storing.pending += 1;
        self.storing.retry_at = None;
        self.effects.push_back(Effect::StoreCorosyncConf(corosync));
    }

    /// Handles the result of a write. Writes end in the order in which they were requested.
    pub fn on_corosync_conf_stored(&mut self, now: Now, result: Result<(), String>) {
        self.now = now;
        let storing = &mut self.storing;
        storing.pending = storing.pending.saturating_sub(1);
        storing.retry_at = (result.is_err() && storing.pending == 0).then_some(now.mono_ms + RETRY_MS);
        let has_failed_before = std::mem::replace(&mut storing.has_failed, result.is_err());
        if let Err(error) = result
            && !has_failed_before
        {
            let data = EventData::CorosyncConf { version: self.node.corosync().version, taken: true };
            let text = format!("corosync.conf is in force, but cannot be stored yet: {error}");
            self.effects.push_back(Effect::Warning(journal::event_at(now, text, data)));
        }
    }

    /// Whether a write is unfinished. An exiting process should wait briefly for it.
    pub fn is_storing_corosync_conf(&self) -> bool {
        self.storing.pending > 0
    }

    pub(super) fn retry_storing(&mut self) {
        if self.storing.retry_at.is_some_and(|at| self.now.mono_ms >= at) {
            cover!(CorosyncConfStoredLater);
            self.store_corosync_conf(Box::new(self.node.corosync().clone()));
        }
    }
}
