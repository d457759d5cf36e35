//! Changes of the configuration: one at a time, ordered, on disk where it must be, then counted and
//! acknowledged.

mod disks;

use crate::membership::view::ViewId;
use crate::replica::config::{Held, Stamp};
use crate::replica::disk::SLOW_MS;
use crate::replica::entry::{Change, Entry};
use crate::requests::Origin;
use crate::{Bug, Cib, Node, NodeId};
use rhapsody_cib::{Version, patch, time, unsupported};
use rhapsody_protocol::{ConfigVersion, CoreError, Response};
use std::collections::{BTreeSet, VecDeque};

/// Changes that may wait.
const QUEUE_MAX: usize = 1000;

#[derive(Default)]
pub(crate) struct Changes {
    queue: VecDeque<Wanted>,
    /// What the first of them makes of the configuration. To find that out and to give it its identity each read all
    /// of a large one: these are two steps of the node.
    checked: Option<Cib>,
    preparing: Option<Preparing>,
}

/// A change that somebody wants.
pub(crate) struct Wanted {
    /// `None`: the coordinator itself.
    pub origin: Option<Origin>,
    pub patch: String,
    /// `None`: whatever the configuration is.
    pub base: Option<ConfigVersion>,
    pub force: bool,
    pub user: Option<String>,
    /// What was prepared of it in an earlier view. If this one has gone on from that, a change of nothing is made:
    /// with it the disks have the first one as of this view, and no other can win against it.
    pub made: Option<Stamp>,
}

struct Preparing {
    stamp: Stamp,
    /// In which it was made, or taken over last.
    view: ViewId,
    origin: Option<Origin>,
    stored: BTreeSet<NodeId>,
    refused: BTreeSet<NodeId>,
    since: u64,
    force: bool,
    /// Taken over by a view: it counts already, only the acknowledgement is missing.
    committed: bool,
}

impl Changes {
    pub fn is_idle(&self) -> bool {
        self.queue.is_empty() && self.preparing.is_none()
    }
}

impl Node {
    pub(crate) fn changes_deadline(&self) -> Option<u64> {
        let changes = &self.dc.as_ref().filter(|dc| !dc.changes.is_idle())?.changes;
        if self.worked_in_step {
            return Some(self.now.mono_ms);
        }
        let duel = self.duel_until();
        let due = changes.preparing.as_ref().filter(|_| self.counts_by_the_view());
        let due = due.map(|p| duel.max(p.since + self.patience_with_disks()));
        due.or(Some(duel.max(self.notes_until())).filter(|at| *at > self.now.mono_ms))
    }

    /// So long changes wait for the disks to note the view.
    fn notes_until(&self) -> u64 {
        if self.membership.unnoted { self.membership.installed_at + SLOW_MS } else { 0 }
    }

    /// Otherwise a new corosync.conf is taken, and whose votes are a quorum is known with the next view.
    fn counts_by_the_view(&self) -> bool {
        self.view().is_some_and(|view| view.corosync == self.config.corosync.version)
    }

    /// Each of these two may go on without the other, so each must have what is acknowledged: in its memory, if
    /// its disk does not take it.
    pub(crate) fn is_whole_pair(&self) -> bool {
        self.config.corosync.nodes.len() == 2
            && self.membership.view.as_ref().is_some_and(|v| v.members.len() == 2)
    }

    /// A silent partner is not taken for a slow disk before it would have been missed.
    fn patience_with_disks(&self) -> u64 {
        SLOW_MS + if self.is_whole_pair() { self.config.corosync.token_ms } else { 0 }
    }

    /// For the whole cluster, not only for the nodes that are here.
    pub(crate) fn may_decide(&self) -> bool {
        self.quorate() || self.ignores_quorum()
    }

    pub(crate) fn want_change(&mut self, wanted: Wanted) {
        let origin = wanted.origin;
        let refusal = if !self.may_decide() && !wanted.force {
            Some(CoreError::NoQuorum)
        } else if self.dc.as_ref().is_none_or(|dc| dc.changes.queue.len() >= QUEUE_MAX) {
            Some(CoreError::NotReady { text: "too many changes are waiting; try again".to_owned() })
        } else {
            None
        };
        if let Some(error) = refusal {
            if let Some(origin) = origin {
                self.answer(origin, Response::Error(error));
            }
            return;
        }
        if !self.quorate() && wanted.force {
            self.event("config", "a change without quorum was forced", serde_json::json!({"forced": true}));
        }
        if let Some(dc) = &mut self.dc {
            dc.changes.queue.push_back(wanted);
        }
        self.next_change();
    }

    fn next_change(&mut self) {
        let Some(dc) = &self.dc else { return };
        // What the loser of a duel has on its disk would come back with it.
        let is_asked = dc.changes.queue.front().is_some_and(|wanted| wanted.origin.is_some());
        if self.worked_in_step
            || dc.changes.preparing.is_some()
            || self.now.mono_ms < self.notes_until()
            || (is_asked && self.now.mono_ms < self.duel_until())
        {
            return;
        }
        let Some(wanted) = self.dc.as_mut().and_then(|dc| dc.changes.queue.pop_front()) else { return };
        self.worked_in_step = true;
        let origin = wanted.origin;
        if let (Err(error), Some(origin)) = (self.advance_change(wanted), origin) {
            self.answer(origin, Response::Error(error));
        }
    }

    fn advance_change(&mut self, wanted: Wanted) -> Result<(), CoreError> {
        let checked = self.dc.as_mut().and_then(|dc| dc.changes.checked.take());
        // It may have waited since an earlier view.
        if !self.may_decide() && !wanted.force {
            return Err(CoreError::NoQuorum);
        }
        let held = &self.replica.held;
        let now = ConfigVersion { admin_epoch: held.stamp.admin_epoch, epoch: held.stamp.epoch };
        let is_made = wanted.made.as_ref().is_some_and(|stamp| held.lineage.has_gone_on_from(stamp));
        if !is_made && wanted.base.is_some_and(|base| base != now) {
            return Err(CoreError::Stale { now });
        }
        let Some(view) = self.view().map(|v| v.id) else {
            return Err(CoreError::NotReady { text: "no view is installed; try again".to_owned() });
        };
        if let Some(origin) = wanted.origin.filter(|_| wanted.patch.is_empty() && !self.may_be_outbid()) {
            let refusal =
                self.duel_forbids(&held.cib).map(|text| Response::Error(CoreError::Refused { text }));
            self.answer(origin, refusal.unwrap_or(Response::Done));
            return Ok(());
        }
        if let Some(view) = self.view().filter(|_| self.membership.unnoted) {
            let owing: Vec<String> = self.who_owes_notes(view).into_iter().map(|id| self.name(id)).collect();
            let text = format!("the change cannot be stored on {}; check their disks", owing.join(", "));
            return Err(CoreError::NotDurable { text });
        }
        if let Some(cib) = checked {
            self.prepare_change(&wanted, cib, view);
            return Ok(());
        }
        let mut cib = held.cib.clone();
        if !is_made && !wanted.patch.is_empty() {
            patch::apply(&mut cib, &wanted.patch).map_err(|e| CoreError::Invalid { text: e.to_string() })?;
        }
        self.keep_members(&mut cib);
        if let Some(error) = cib.errors_since(&held.cib).first() {
            return Err(CoreError::Invalid { text: error.to_string() });
        }
        let refusal = self
            .duel_forbids(&cib)
            .or_else(|| self.drops_the_lost(&cib))
            .or_else(|| unsupported::unsafe_since(&cib, &held.cib).map(|setting| setting.to_string()))
            .or_else(|| self.adds_unread_sbd_device(&cib));
        if let Some(text) = refusal.filter(|_| wanted.origin.is_some()) {
            return Err(CoreError::Refused { text });
        }
        if let Some(dc) = &mut self.dc {
            dc.changes.checked = Some(cib);
            dc.changes.queue.push_front(wanted);
        }
        Ok(())
    }

    /// A node that is gone may have prepared a change that nobody was told of. Having all of this configuration and more,
    /// it would bring that into force: so what is "so already" has to be written, once in a view. Not by nodes that may
    /// have missed what was acknowledged, for that would be lost to them for nothing.
    fn may_be_outbid(&self) -> bool {
        let Some(view) = self.view().filter(|_| self.quorate()) else { return false };
        let knows_all = self.quorum.ordered == 0
            && self
                .partner()
                .is_none_or(|other| self.quorum.met.contains(&other) && self.options().fencing_enabled());
        knows_all
            && view.members.len() < self.config.corosync.nodes.len()
            && self.replica.held.stamp.made_in != view.id
            && !self.has_bug(Bug::WritesNothingForNothing)
    }

    fn prepare_change(&mut self, wanted: &Wanted, mut cib: Cib, view: ViewId) {
        self.finish_cib(&mut cib, wanted.user.as_deref(), wanted.origin);
        let next = Held::new(cib, view, Some(&self.replica.held.lineage));
        let change = match patch::diff(&self.replica.held.cib, &next.cib) {
            Some(text) => Change::Patch(text),
            None => Change::Whole(next.cib.to_xml()),
        };
        let stamp = next.stamp.clone();
        // A patch that does not make the same thing again travels as the whole document.
        let change = match &change {
            Change::Patch(text) if !self.makes_same(text, &stamp) => Change::Whole(next.cib.to_xml()),
            _ => change,
        };
        self.replica.staged = Some(next);
        let since = self.now.mono_ms;
        let force = wanted.force || !self.quorate();
        self.replica.taken_back = None;
        if let Some(dc) = &mut self.dc {
            dc.changes.preparing = Some(Preparing {
                stamp: stamp.clone(),
                view,
                origin: wanted.origin,
                stored: BTreeSet::new(),
                refused: BTreeSet::new(),
                since,
                force,
                committed: false,
            });
        }
        self.clients_see_prepared(wanted.origin, &stamp);
        self.order(Entry::Prepare { stamp, change, origin: wanted.origin });
        self.acknowledge_early();
    }

    fn makes_same(&self, text: &str, stamp: &Stamp) -> bool {
        let mut cib = self.replica.held.cib.clone();
        if patch::apply(&mut cib, text).is_err() {
            return false;
        }
        cib.set_version(Version::new(stamp.admin_epoch, stamp.epoch, 0));
        crate::replica::config::digest(&cib) == stamp.digest
    }

    /// A new epoch, and who made it when.
    fn finish_cib(&mut self, cib: &mut Cib, user: Option<&str>, origin: Option<Origin>) {
        let before = &self.replica.held.stamp;
        let asked = cib.version();
        let epoch = if asked.admin_epoch > before.admin_epoch {
            asked.epoch
        } else {
            asked.epoch.max(before.epoch + 1)
        };
        cib.set_version(Version::new(asked.admin_epoch.max(before.admin_epoch), epoch, 0));
        let root = cib.root();
        cib.set_attr(root, "cib-last-written", &time::format_ctime(self.wall_s(), 0));
        let node = origin.map_or(self.me(), |o| o.node);
        cib.set_attr(root, "update-origin", &self.name(node));
        cib.set_client("rhapsody");
        cib.set_attr(root, "update-user", user.unwrap_or("root"));
    }

    fn acknowledge_early(&mut self) {
        if !self.has_bug(Bug::AcknowledgesBeforeSync) {
            return;
        }
        if let Some(p) = self.dc.as_mut().and_then(|dc| dc.changes.preparing.take()) {
            self.order(Entry::Commit { stamp: p.stamp.clone() });
            self.answer_change(p.origin, &p.stamp);
        }
    }

    fn answer_change(&mut self, origin: Option<Origin>, stamp: &Stamp) {
        if let Some(origin) = origin {
            let version = ConfigVersion { admin_epoch: stamp.admin_epoch, epoch: stamp.epoch };
            self.answer(origin, Response::Applied { version });
        }
    }

    pub(crate) fn tick_changes(&mut self) {
        let now = self.now.mono_ms;
        let due = self.changes_deadline().is_some_and(|at| now >= at);
        if due {
            self.judge_change();
        }
        self.next_change();
    }
}
