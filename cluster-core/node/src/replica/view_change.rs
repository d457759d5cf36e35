//! Takes over the configuration and the status of a new view.

use super::config::{Configuration, PersistentState, Stamp};
use super::status::Status;
use super::{Context, Replica};
use crate::Output;
use crate::coverage::cover;
use crate::wire::Install;
use rhapsody_protocol::EventData;

impl Replica {
    /// Returns false, with nothing changed, if the view's configuration cannot be read.
    ///
    /// `offered` is the configuration that this node brought into the view. Only the proposer has `merged`; the others
    /// parse the XML.
    pub fn adopt_configuration(
        &mut self,
        cx: &mut Context,
        install: &Install,
        merged: Option<Configuration>,
        offered: &Stamp,
        persistent: PersistentState,
    ) -> bool {
        let stamp = &install.stamp;
        if install.losers.iter().any(|(id, _)| *id == cx.me()) {
            let losing =
                self.staged.as_ref().filter(|staged| staged.stamp == *offered).unwrap_or(&self.committed);
            let origin = format!("{} before view {}", cx.name(cx.me()), install.view.id);
            cx.output(Output::KeepLoser { origin, document: losing.document(&persistent) });
        }
        for (id, loser) in &install.losers {
            let text = format!(
                "the configuration {}.{} of {} lost against {}.{}; it is kept on its disk",
                loser.admin_epoch,
                loser.epoch,
                cx.name(*id),
                stamp.admin_epoch,
                stamp.epoch
            );
            let data = EventData::ConfigConflict {
                node: cx.name(*id),
                epoch: loser.epoch,
                digest: loser.digest.clone(),
            };
            cx.event(text, data);
        }
        let dropped = self.staged.as_ref().map(|s| s.stamp.clone()).filter(|staged| staged != stamp);
        let next = if offered == stamp {
            self.staged.take().filter(|s| s.stamp == *stamp)
        } else if merged.is_some() {
            merged
        } else {
            let Some(xml) = &install.xml else { return false };
            match crate::Cib::parse(xml) {
                Ok(cib) => {
                    let mut parsed = Configuration::new(cib, stamp.made_in, Some(&install.lineage));
                    parsed.stamp = stamp.clone();
                    Some(parsed)
                }
                Err(e) => {
                    cx.event(
                        format!("the view's configuration is unreadable: {e}"),
                        EventData::ConfigUnreadable {},
                    );
                    return false;
                }
            }
        };
        (self.staged, self.disk.persistent) = (None, persistent);
        match next {
            Some(next) => self.replace_committed(cx, next),
            None => self.former.unmanaged = Default::default(),
        }
        if let Some(origin) = install.lineage.origin() {
            self.committed.lineage.set_origin(origin);
        }
        if let Some(dropped) = dropped {
            cover!(DroppedChangeRemembered);
            self.save_rollback(cx, &dropped);
        }
        self.persist_newest(cx);
        true
    }

    pub fn adopt_status(&mut self, cx: &mut Context, status: Status, updates: u64) {
        let before = std::mem::replace(&mut self.status, status);
        self.spent.defer(before, &self.status);
        self.updates = updates;
        self.save_detached(cx);
        self.record_watchdogs(cx);
        self.save_peer_down(cx);
        self.save_unstored(cx);
        self.save_tickets(cx);
    }
}
