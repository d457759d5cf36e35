//! One configuration at a time to the disk, and what its slowness means.

use super::config::{Beside, Held, Stamp};
use super::entry::Entry;
use crate::membership::view::ViewId;
use crate::wire::Message;
use crate::{Bug, Document, Node, Output, Start, kept};
use serde_json::json;

/// A disk that takes longer does not take changes: it is waited for by nobody.
pub const SLOW_MS: u64 = 2000;
/// So many view numbers are set aside with each write: after a power cut they count as promised.
const VIEWS_AHEAD: u64 = 20;
/// With this attribute a node says that its disk takes no changes.
const REFUSES: &str = "#disk-refuses";
/// A disk that refused is tried again after this.
const RETRY_MS: u64 = 5000;
/// The executor keeps what is in force while the disk does not take it: one of a pair keeps its quorum over a
/// restart of this process, and must not go on from an older configuration.
const UNSTORED: &str = "unstored";
/// And what was taken back, with what is in force: a process may die before its disk has taken it back too.
const WITHDRAWN: &str = "withdrawn";
/// So many are kept: the last ones, and the first, with which a disk that hangs is still busy.
const WITHDRAWN_MAX: usize = 32;

#[derive(Default)]
pub(crate) struct Disk {
    /// What is known to be on disk.
    pub stored: Option<Stamp>,
    /// What stands beside it there, and what should.
    beside_stored: Beside,
    pub beside: Beside,
    writing: Option<Writing>,
    next_seq: u64,
    /// It refuses, or it is slow.
    pub broken: bool,
    retry_at: Option<u64>,
    /// What is kept as [`UNSTORED`].
    unstored: Option<Stamp>,
    /// And as [`WITHDRAWN`]: a slow disk may be behind by several.
    withdrawn: Vec<Stamp>,
}

struct Writing {
    seq: u64,
    stamp: Stamp,
    beside: Beside,
    since: u64,
}

impl Beside {
    /// Whether it has to be written although the configuration is the same. The view alone has not:
    /// what is acknowledged in it is written with it.
    fn differs(&self, stored: &Beside) -> bool {
        let version = |beside: &Beside| beside.corosync.as_ref().map(|corosync| corosync.version);
        self.lost != stored.lost
            || self.added != stored.added
            || self.holders != stored.holders
            || version(self) != version(stored)
            || self.views > stored.views
            || self.shut_out != stored.shut_out
            || self.standing_changed_in != stored.standing_changed_in
            || self.tie_moved_in != stored.tie_moved_in
            || self.came_in != stored.came_in
    }
}

impl Node {
    pub(crate) fn load(&mut self, start: &Start) {
        self.load_stored(start);
        self.load_withdrawals(start);
        let document = start.remembered.get(UNSTORED).and_then(|bytes| kept::read::<Document>(bytes));
        let Some(Ok((held, beside))) = document.as_ref().map(Held::load) else { return };
        self.replica.disk.unstored = Some(held.stamp.clone());
        if held.stamp.version() > self.replica.held.stamp.version() {
            self.replica.held = held;
            self.replica.disk.beside = beside;
        }
    }

    fn load_withdrawals(&mut self, start: &Start) {
        let kept =
            start.remembered.get(WITHDRAWN).and_then(|bytes| kept::read::<(Vec<Stamp>, Document)>(bytes));
        let Some((stamps, before)) = kept.filter(|_| !self.has_bug(Bug::ForgetsWithdrawals)) else { return };
        if let Some((held, _)) =
            Held::load(&before).ok().filter(|_| stamps.contains(&self.replica.held.stamp))
        {
            self.replica.held = held;
        }
        self.replica.disk.withdrawn = stamps;
    }

    pub(crate) fn keep_withdrawal(&mut self, stamp: &Stamp) {
        let withdrawn = &mut self.replica.disk.withdrawn;
        if withdrawn.len() >= WITHDRAWN_MAX {
            withdrawn.remove(1);
        }
        withdrawn.push(stamp.clone());
        self.keep_withdrawals();
    }

    fn keep_withdrawals(&mut self) {
        let (held, disk) = (&self.replica.held, &self.replica.disk);
        let value = (!disk.withdrawn.is_empty())
            .then(|| kept::write(&(&disk.withdrawn, held.document(&disk.beside))));
        self.put(Output::Remember { key: WITHDRAWN.to_owned(), value });
    }

    pub(crate) fn keep_unstored(&mut self) {
        let (held, disk) = (&self.replica.held, &mut self.replica.disk);
        let lags = (disk.broken || disk.unstored.is_some()) && disk.stored.as_ref() != Some(&held.stamp);
        let wanted = lags.then(|| held.stamp.clone());
        if wanted != disk.unstored {
            disk.unstored = wanted;
            let value = lags.then(|| kept::write(&held.document(&disk.beside)));
            self.put(Output::Remember { key: UNSTORED.to_owned(), value });
        }
    }

    fn load_stored(&mut self, start: &Start) {
        self.replica.disk.beside.lost = start.lost;
        self.replica.disk.beside.added = start.added && !self.has_bug(Bug::NewNodesBeginAnew);
        let Some(document) = &start.document else { return };
        match Held::load(document) {
            Ok((held, beside)) => {
                self.membership.promised = held.stamp.made_in;
                if !self.has_bug(Bug::ForgetsViewNumbers) {
                    self.membership.promised.counter = held.stamp.made_in.counter.max(beside.views);
                }
                let disk = &mut self.replica.disk;
                disk.stored = Some(held.stamp.clone());
                disk.beside = Beside { lost: start.lost || beside.lost, ..beside.clone() };
                disk.beside_stored = beside;
                self.replica.held = held;
            }
            Err(text) => {
                self.event("config", format!("the stored configuration is unreadable: {text}"), json!({}));
            }
        }
    }

    /// Puts the newest configuration on disk, unless it is there or on its way.
    pub(crate) fn persist_newest(&mut self) {
        let stamp = self.newest().stamp.clone();
        // It is wanted after all, or long past.
        let withdrawn = &mut self.replica.disk.withdrawn;
        let before = withdrawn.len();
        withdrawn.retain(|old| *old != stamp && old.version() >= stamp.version());
        if withdrawn.len() < before {
            self.keep_withdrawals();
        }
        let promised = self.membership.promised.counter;
        let disk = &mut self.replica.disk;
        if promised + VIEWS_AHEAD / 2 > disk.beside.views {
            disk.beside.views = promised + VIEWS_AHEAD;
        }
        let there = disk.stored.as_ref() == Some(&stamp) && !disk.beside.differs(&disk.beside_stored);
        let on_its_way =
            disk.writing.as_ref().is_some_and(|w| w.stamp == stamp && !disk.beside.differs(&w.beside));
        if there || on_its_way {
            return;
        }
        let beside = self.replica.disk.beside.clone();
        let document = self.newest().document(&beside);
        let disk = &mut self.replica.disk;
        disk.next_seq += 1;
        let seq = disk.next_seq;
        let since = disk.writing.as_ref().map_or(self.now.mono_ms, |w| w.since);
        disk.writing = Some(Writing { seq, stamp, beside, since });
        disk.retry_at = None;
        self.put(Output::Persist { seq, document });
    }

    pub(crate) fn take_persisted(&mut self, seq: u64, result: Result<(), String>) {
        let disk = &mut self.replica.disk;
        let Some(writing) = disk.writing.take_if(|w| w.seq == seq) else { return };
        let stamp = writing.stamp;
        match result {
            Ok(()) => {
                disk.stored = Some(stamp.clone());
                disk.beside_stored = writing.beside;
                let healed = std::mem::replace(&mut disk.broken, false);
                if healed {
                    self.event("disk", "the disk takes changes again", json!({"ok": true}));
                    self.show_disk();
                }
                self.tell_stored(stamp, true);
                self.end_doubt();
                // It may have been withdrawn while it was on its way.
                self.persist_newest();
            }
            Err(text) => {
                disk.retry_at = Some(self.now.mono_ms + RETRY_MS);
                let first = !std::mem::replace(&mut disk.broken, true);
                if first {
                    self.event(
                        "disk",
                        format!("the configuration cannot be stored: {text}"),
                        json!({"ok": false}),
                    );
                    self.show_disk();
                }
                self.tell_stored(stamp, false);
            }
        }
        self.disk_changed();
    }

    /// What a quorum has is on this disk again, and with the next write that says so.
    pub(crate) fn end_doubt(&mut self) {
        let disk = &self.replica.disk;
        let has_it =
            [&self.replica.held, self.newest()].iter().any(|h| disk.stored.as_ref() == Some(&h.stamp));
        if disk.beside.lost && has_it && self.quorate() && !self.has_bug(Bug::StaysInDoubt) {
            self.replica.disk.beside.lost = false;
            self.persist_newest();
        }
    }

    /// This disk does not have the number of a view yet, or that the tie breaker has moved.
    pub(crate) fn owes_note(&self, view: ViewId) -> bool {
        let Disk { beside, beside_stored, .. } = &self.replica.disk;
        beside_stored.views < view.counter
            || beside.tie_moved_in != beside_stored.tie_moved_in
            || beside.standing_changed_in != beside_stored.standing_changed_in
    }

    /// To whoever looks at the status of the cluster.
    pub(crate) fn show_disk(&mut self) {
        let value = self.replica.disk.broken.then(|| "true".to_owned());
        self.set_local_attribute(REFUSES, value.as_deref());
        self.submit(Entry::Attribute { node: self.me(), name: REFUSES.to_owned(), value });
    }

    /// The coordinator of a pair waits for a word of its partner, and need not wait for a slow disk.
    pub(crate) fn tell_that_disk_lags(&mut self) {
        let lags = self.replica.disk.broken && self.is_whole_pair() && !self.is_dc();
        if let Some(staged) = self.replica.staged.as_ref().filter(|_| lags && self.is_disk_slow()) {
            self.tell_stored(staged.stamp.clone(), false);
        }
    }

    fn is_disk_slow(&self) -> bool {
        self.replica.disk.writing.as_ref().is_some_and(|w| self.now.mono_ms >= w.since + SLOW_MS)
    }

    /// A view begins: the disk may have answered while there was nobody to tell.
    pub(crate) fn tell_stored_meanwhile(&mut self) {
        let (stamp, disk) = (&self.replica.held.stamp, &self.replica.disk);
        if disk.stored.as_ref() == Some(stamp) && !disk.broken && !self.membership.stored.contains(&self.me())
        {
            self.tell_stored(stamp.clone(), true);
        }
    }

    fn tell_stored(&mut self, stamp: Stamp, ok: bool) {
        let Some(view) = self.view() else { return };
        let (id, dc) = (view.id, view.dc);
        if dc == self.me() {
            self.take_stored(dc, id, &stamp, ok);
        } else {
            self.send(dc, &Message::Stored { view: id, stamp, ok });
        }
    }

    /// A coordinator that cannot persist hands over where another member can.
    fn disk_changed(&mut self) {
        self.keep_unstored();
        let Some(view) = self.view() else { return };
        let other = view.members.keys().any(|id| *id != self.me() && !view.cannot_persist.contains(id));
        if self.replica.disk.broken && view.dc == self.me() && other {
            self.break_view("the DC cannot store changes".to_owned());
        }
    }

    pub(crate) fn tick_disk(&mut self) {
        let now = self.now.mono_ms;
        if self.is_disk_slow() && !self.replica.disk.broken {
            self.replica.disk.broken = true;
            self.tell_that_disk_lags();
            self.event("disk", format!("the disk did not answer for {SLOW_MS} ms"), json!({"ok": false}));
            self.show_disk();
            self.disk_changed();
        }
        if self.replica.disk.retry_at.is_some_and(|at| now >= at) {
            self.replica.disk.retry_at = None;
            self.persist_newest();
        }
    }

    pub(crate) fn disk_deadline(&self) -> Option<u64> {
        let disk = &self.replica.disk;
        let slow = disk.writing.as_ref().filter(|_| !disk.broken).map(|w| w.since + SLOW_MS);
        [slow, disk.retry_at].into_iter().flatten().min()
    }
}
