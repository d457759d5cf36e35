//! Persists the configuration, and detects a slow or failing disk.

use super::config::{Configuration, PersistentState, Stamp};
use super::{Context, Effect, Reads, Replica};
use crate::coverage::cover;
use crate::invariant::{Checked, ensure};
use crate::membership::view::ViewId;
use crate::{Document, Output, Start, kept};
use rhapsody_protocol::EventData;

/// A disk that takes longer counts as failing, and is not waited for if the others are enough.
pub const SLOW_MS: u64 = 2000;
/// How long a change waits for disks that it cannot do without. It is below the minute that clients wait for a
/// response.
pub(crate) const STALL_MS: u64 = 50_000;
/// How many view numbers each write reserves. After a power cut they count as promised.
pub(crate) const VIEWS_AHEAD: u64 = 20;
/// An attribute that is set while the node cannot persist changes.
pub(crate) const DISK_FAILING: &str = "#disk-refuses";
/// The delay before a failed write is retried.
const RETRY_MS: u64 = 5000;
/// The key under which the executor holds the committed configuration while the disk fails. A `two_node` peer keeps its
/// quorum across a restart, and must not continue from an older configuration.
const UNSTORED: &str = "unstored";
/// The key for rolled-back changes, in case the process dies before the disk is rolled back too.
const WITHDRAWN: &str = "withdrawn";
/// The maximum number of saved rollbacks. The latest are kept, and also the first, which a hung disk may still be
/// writing.
const WITHDRAWN_MAX: usize = 32;

#[derive(Default)]
pub(crate) struct Disk {
    /// The configuration that is known to be on disk.
    stored: Option<Stamp>,
    /// The persistent state as it is on disk.
    pub(super) persisted: PersistentState,
    pub(super) persistent: PersistentState,
    writing: Option<Writing>,
    next_seq: u64,
    /// Writes fail or are slow.
    broken: bool,
    retry_at: Option<u64>,
    /// The configuration that is saved under [`UNSTORED`].
    unstored: Option<Stamp>,
    /// The changes that are saved under [`WITHDRAWN`]. A slow disk may be behind by several.
    withdrawn: Vec<Stamp>,
}

struct Writing {
    seq: u64,
    stamp: Stamp,
    persistent: PersistentState,
    since: u64,
}

impl PersistentState {
    /// Whether nothing on this disk shows that the cluster has ever had quorum.
    pub(crate) fn knows_no_quorum(&self) -> bool {
        self.since == ViewId::default() && self.holders.is_empty() && !self.lost && !self.added
    }

    /// Whether a write is needed although the configuration is the same. `since` alone needs none, because it is
    /// written with every change.
    fn differs(&self, stored: &PersistentState) -> bool {
        let version =
            |persistent: &PersistentState| persistent.corosync.as_ref().map(|corosync| corosync.version);
        self.lost != stored.lost
            || self.added != stored.added
            || self.holders != stored.holders
            || self.watchdogs != stored.watchdogs
            || version(self) != version(stored)
            || self.views > stored.views
            || self.fabric_fenced != stored.fabric_fenced
            || self.standing_changed_in != stored.standing_changed_in
            || self.tie_moved_in != stored.tie_moved_in
            || self.came_in != stored.came_in
    }
}

impl Replica {
    pub(super) fn load_unstored(&mut self, start: &Start) {
        let document = start.remembered.get(UNSTORED).and_then(|bytes| kept::read::<Document>(bytes));
        let Some(Ok((configuration, persistent))) = document.as_ref().map(Configuration::load) else {
            return;
        };
        self.disk.unstored = Some(configuration.stamp.clone());
        if configuration.stamp.version() > self.committed.stamp.version() {
            self.committed = configuration;
            self.disk.persistent = persistent;
        }
    }

    pub(super) fn load_rollbacks(&mut self, start: &Start) {
        let saved =
            start.remembered.get(WITHDRAWN).and_then(|bytes| kept::read::<(Vec<Stamp>, Document)>(bytes));
        let Some((stamps, before)) = saved else { return };
        if let Some((configuration, _)) =
            Configuration::load(&before).ok().filter(|_| stamps.contains(&self.committed.stamp))
        {
            cover!(RollbackRestored);
            self.committed = configuration;
        }
        self.disk.withdrawn = stamps;
    }

    pub(super) fn save_rollback(&mut self, cx: &mut Context, stamp: &Stamp) {
        let withdrawn = &mut self.disk.withdrawn;
        if withdrawn.len() >= WITHDRAWN_MAX {
            withdrawn.remove(1);
        }
        withdrawn.push(stamp.clone());
        self.save_rollbacks(cx);
    }

    fn save_rollbacks(&mut self, cx: &mut Context) {
        let (configuration, disk) = (&self.committed, &self.disk);
        let value = (!disk.withdrawn.is_empty())
            .then(|| kept::write(&(&disk.withdrawn, configuration.document(&disk.persistent))));
        cx.remember(WITHDRAWN, value);
    }

    /// Saves the committed configuration with the executor while the disk lacks it, and deletes that copy afterwards.
    pub(super) fn save_unstored(&mut self, cx: &mut Context) {
        let (configuration, disk) = (&self.committed, &mut self.disk);
        let lags =
            (disk.broken || disk.unstored.is_some()) && disk.stored.as_ref() != Some(&configuration.stamp);
        let wanted = lags.then(|| configuration.stamp.clone());
        if wanted != disk.unstored {
            disk.unstored = wanted;
            let value = lags.then(|| kept::write(&configuration.document(&disk.persistent)));
            cx.remember(UNSTORED, value);
        }
    }

    /// Loads the configuration from disk. Returns the highest view that an earlier process may have promised.
    pub(super) fn load_stored(&mut self, cx: &mut Context, start: &Start) -> ViewId {
        self.disk.persistent.lost = start.lost;
        self.disk.persistent.added = start.added;
        let Some(document) = &start.document else { return ViewId::default() };
        match Configuration::load(document) {
            Ok((configuration, persistent)) => {
                let made_in = configuration.stamp.made_in;
                cover!(ViewNumbersRestored, persistent.views > made_in.counter);
                let promised = ViewId { counter: made_in.counter.max(persistent.views), ..made_in };
                let disk = &mut self.disk;
                disk.stored = Some(configuration.stamp.clone());
                disk.persistent =
                    PersistentState { lost: start.lost || persistent.lost, ..persistent.clone() };
                disk.persisted = persistent;
                self.committed = configuration;
                promised
            }
            Err(text) => {
                cx.event(
                    format!("the stored configuration is unreadable: {text}"),
                    EventData::ConfigUnreadable {},
                );
                ViewId::default()
            }
        }
    }

    /// Writes the newest configuration, unless it is already on disk or being written.
    pub(super) fn persist_newest(&mut self, cx: &mut Context) {
        let stamp = self.newest().stamp.clone();
        // Drop rollbacks of a change that is current again, or superseded.
        let withdrawn = &mut self.disk.withdrawn;
        let before = withdrawn.len();
        withdrawn.retain(|old| *old != stamp && old.version() >= stamp.version());
        if withdrawn.len() < before {
            self.save_rollbacks(cx);
        }
        let promised = cx.promised;
        let disk = &mut self.disk;
        if promised + VIEWS_AHEAD / 2 > disk.persistent.views {
            disk.persistent.views = promised + VIEWS_AHEAD;
        }
        let is_stored = disk.stored.as_ref() == Some(&stamp) && !disk.persistent.differs(&disk.persisted);
        let is_being_written = disk
            .writing
            .as_ref()
            .is_some_and(|writing| writing.stamp == stamp && !disk.persistent.differs(&writing.persistent));
        if is_stored || is_being_written {
            return;
        }
        let persistent = self.disk.persistent.clone();
        let document = self.newest().document(&persistent);
        let disk = &mut self.disk;
        disk.next_seq += 1;
        let seq = disk.next_seq;
        let since = disk.writing.as_ref().map_or(cx.now.mono_ms, |writing| writing.since);
        disk.writing = Some(Writing { seq, stamp, persistent, since });
        disk.retry_at = None;
        cx.output(Output::Persist { seq, document });
    }

    /// Returns false if a later write has replaced this one. Otherwise `after_write` must follow.
    pub fn handle_persisted(&mut self, cx: &mut Context, seq: u64, result: Result<(), String>) -> bool {
        let disk = &mut self.disk;
        let Some(writing) = disk.writing.take_if(|writing| writing.seq == seq) else { return false };
        let stamp = writing.stamp;
        match result {
            Ok(()) => {
                disk.stored = Some(stamp.clone());
                disk.persisted = writing.persistent;
                let was_failing = std::mem::replace(&mut disk.broken, false);
                if was_failing {
                    cx.event("the disk takes changes again", EventData::Disk { ok: true });
                    cx.emit(Effect::DiskHealthChanged);
                }
                cx.emit(Effect::Stored { stamp, ok: true });
            }
            Err(text) => {
                disk.retry_at = Some(cx.now.mono_ms + RETRY_MS);
                let is_first_failure = !std::mem::replace(&mut disk.broken, true);
                if is_first_failure {
                    cx.event(
                        format!("the configuration cannot be stored: {text}"),
                        EventData::Disk { ok: false },
                    );
                    cx.emit(Effect::DiskHealthChanged);
                }
                cx.emit(Effect::Stored { stamp, ok: false });
            }
        }
        true
    }

    /// A node that lost data votes again once its disk has a quorum's configuration.
    pub fn finish_recovery(&mut self, cx: &mut Context) {
        let disk = &self.disk;
        let has_configuration = [&self.committed, self.newest()]
            .iter()
            .any(|configuration| disk.stored.as_ref() == Some(&configuration.stamp));
        if disk.persistent.lost && has_configuration && cx.quorate {
            cover!(RecoveredNodeVotesAgain);
            self.disk.persistent.lost = false;
            self.persist_newest(cx);
        }
    }

    /// Whether this disk lacks the view's number, or a change of the tie breaker or of the `last_man_standing` set.
    pub fn lacks_view(&self, view: ViewId) -> bool {
        let Disk { persistent, persisted, .. } = &self.disk;
        persisted.views < view.counter
            || persistent.tie_moved_in != persisted.tie_moved_in
            || persistent.standing_changed_in != persisted.standing_changed_in
    }

    /// In a two-node cluster the DC waits for its peer's report, so a slow disk is reported as failed.
    pub(super) fn report_slow_disk(&mut self, cx: &mut Context) {
        let lags = self.disk.broken && cx.peer_commits_alone;
        if let Some(staged) = self.staged.as_ref().filter(|_| lags && self.is_disk_slow(cx)) {
            cx.emit(Effect::Stored { stamp: staged.stamp.clone(), ok: false });
        }
    }

    fn is_disk_slow(&self, cx: &Reads) -> bool {
        self.disk.writing.as_ref().is_some_and(|writing| cx.now.mono_ms >= writing.since + SLOW_MS)
    }

    pub fn tick(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        if self.is_disk_slow(cx) && !self.disk.broken {
            self.disk.broken = true;
            self.report_slow_disk(cx);
            cx.event(format!("the disk did not answer for {SLOW_MS} ms"), EventData::Disk { ok: false });
            cx.emit(Effect::DiskHealthChanged);
            self.after_write(cx);
        }
        if self.disk.retry_at.is_some_and(|at| now >= at) {
            self.disk.retry_at = None;
            self.persist_newest(cx);
        }
    }

    pub fn deadline(&self) -> Option<u64> {
        let disk = &self.disk;
        let slow = disk.writing.as_ref().filter(|_| !disk.broken).map(|writing| writing.since + SLOW_MS);
        [slow, disk.retry_at].into_iter().flatten().min()
    }

    /// Runs once the DC has reacted to the result of a write, which may have committed or rolled back a change.
    pub fn after_write(&mut self, cx: &mut Context) {
        if self.disk.broken {
            cx.emit(Effect::CannotPersist);
        } else {
            self.finish_recovery(cx);
            // The change may have been rolled back while it was being written.
            self.persist_newest(cx);
        }
        self.save_unstored(cx);
    }

    /// Reports a write that finished during the view change, when there was no DC to report to.
    pub fn report_stored(&mut self, cx: &mut Context) {
        if self.is_stored(&self.committed.stamp) && !self.disk.broken {
            cx.emit(Effect::Stored { stamp: self.committed.stamp.clone(), ok: true });
        }
    }

    pub fn is_stored(&self, stamp: &Stamp) -> bool {
        self.disk.stored.as_ref() == Some(stamp)
    }

    pub fn disk_is_failing(&self) -> bool {
        self.disk.broken
    }

    /// Whether the last write ended with an error.
    pub fn disk_refuses(&self) -> bool {
        self.disk.retry_at.is_some()
    }

    pub fn persistent(&self) -> &PersistentState {
        &self.disk.persistent
    }

    /// A quorum of disks has the view's number, so the configuration counts as being from that view.
    pub fn on_view_durable(&mut self, view: ViewId) {
        self.disk.persistent.since = view;
    }

    /// `last_man_standing` counts all nodes again.
    pub fn on_all_standing(&mut self, cx: &mut Context) {
        self.disk.persistent.standing_changed_in = ViewId::default();
        self.persist_newest(cx);
    }
}

impl Disk {
    pub(super) fn check_invariants(&self) -> Checked {
        ensure(
            self.writing.as_ref().is_none_or(|writing| writing.seq == self.next_seq),
            "only the latest write is awaited",
        )?;
        ensure(
            self.retry_at.is_none() || (self.broken && self.writing.is_none()),
            "only a failed write is retried",
        )?;
        ensure(self.withdrawn.len() <= WITHDRAWN_MAX, "the list of rollbacks is bounded")
    }
}
