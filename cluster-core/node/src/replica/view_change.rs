//! Takes over the configuration and the status of a new view.

use super::config::{Configuration, PersistentState, Stamp};
use super::status::Status;
use super::{Context, Replica};
use crate::Output;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::wire::Install;
use rhapsody_protocol::EventData;

impl Replica {
    /// Puts the view's configuration in force. Returns false, with nothing changed, if it cannot be read.
    ///
    /// Only the proposer has `merged`. The others get the XML, unless they have flushed that configuration.
    pub(crate) fn adopt_configuration(
        &mut self,
        cx: &mut Context,
        install: &Install,
        merged: Option<Configuration>,
        persistent: PersistentState,
    ) -> bool {
        let stamp = &install.stamp;
        let has_stored_other_change = merged.is_none()
            && install.xml.is_none()
            && self
                .staged
                .as_ref()
                .is_some_and(|staged| staged.stamp != *stamp && self.is_stored(&staged.stamp));
        cover!(WriteEndedAfterFlush, has_stored_other_change);
        if has_stored_other_change && (planted!(DropsInstall) || planted!(StaysOutsideUnderLoad)) {
            return false;
        }
        if let Some((_, offered)) = install.losers.iter().find(|(id, _)| *id == cx.me()) {
            self.keep_losing_copy(cx, install, offered, &persistent);
        }
        log_conflicts(cx, install);
        // A prepared change that the view does not have is rolled back.
        let dropped =
            self.staged.as_ref().map(|staged| staged.stamp.clone()).filter(|staged| staged != stamp);
        let held_records: Vec<_> = self.unstored_records().cloned().collect();
        // `None` if the committed configuration stays in force.
        let next = if self.held(stamp).is_some() {
            self.staged.take().filter(|staged| staged.stamp == *stamp)
        } else {
            let Some(next) = merged.or_else(|| parse_configuration(cx, install)) else { return false };
            Some(next)
        };
        self.staged = None;
        self.disk.persistent = persistent;
        match next {
            Some(next) => self.replace_committed(cx, next),
            None => self.formerly_unmanaged = Default::default(),
        }
        if let Some(origin) = install.lineage.origin() {
            self.committed.lineage.set_origin(origin);
        }
        self.committed.lineage.set_horizon(install.lineage.horizon());
        self.adopt_records(cx, install.records.clone(), &held_records);
        if let Some(dropped) = dropped {
            cover!(DroppedChangeRemembered);
            self.save_rollback(cx, &dropped);
        }
        self.persist_newest(cx);
        true
    }

    /// Has this node's configuration, which lost the merge, set aside on disk.
    fn keep_losing_copy(
        &self,
        cx: &mut Context,
        install: &Install,
        offered: &Stamp,
        persistent: &PersistentState,
    ) {
        let losing = self.held(offered).unwrap_or(&self.committed);
        let origin = format!("{} before view {}", cx.name(cx.me()), install.view.id);
        cx.output(Output::KeepLoser { origin, document: losing.document(persistent) });
    }

    /// Replaces the status with that of the view, and saves the parts that the next process needs.
    pub(crate) fn adopt_status(&mut self, cx: &mut Context, status: Status, updates: u64) {
        let before = std::mem::replace(&mut self.status, status);
        self.spent.defer(before, &self.status);
        self.updates = updates;
        self.save_detached(cx);
        self.record_watchdogs(cx);
        self.save_peer_down(cx);
        self.save_adopted(cx);
        self.save_tickets(cx);
        self.prune_records(cx);
    }
}

fn log_conflicts(cx: &mut Context, install: &Install) {
    let winner = &install.stamp;
    for (id, loser) in &install.losers {
        let node = cx.name(*id);
        let text = format!(
            "the configuration {}.{} of {node} lost against {}.{}; it is kept on its disk",
            loser.admin_epoch, loser.epoch, winner.admin_epoch, winner.epoch
        );
        cx.event(text, EventData::ConfigConflict { node, epoch: loser.epoch, digest: loser.digest.clone() });
    }
}

/// Parses the view's configuration, and logs an error in it.
fn parse_configuration(cx: &mut Context, install: &Install) -> Option<Configuration> {
    let xml = install.xml.as_deref().ok_or_else(|| "it was not sent".to_owned());
    match xml.and_then(|xml| Configuration::received(xml, &install.stamp, &install.lineage)) {
        Ok(configuration) => Some(configuration),
        Err(error) => {
            let text = format!("the view's configuration is unreadable: {error}");
            cx.event(text, EventData::ConfigUnreadable {});
            None
        }
    }
}
