//! Covers for a disk that lags behind the configuration in force. What it lacks is saved with the executor, which
//! outlives the node process.

use super::config::{Configuration, Stamp};
use super::{Context, Replica};
use crate::coverage::cover;
use crate::invariant::{Checked, ensure};
use crate::{Document, Start, kept};

/// The key for the committed configuration while the disk lacks it. A `two_node` peer keeps its quorum across a restart,
/// and must not continue from an older configuration.
const UNSTORED_KEY: &str = "unstored";
/// The key for rolled-back changes, in case the process dies before the disk is rolled back too. The value is their
/// stamps, and the committed configuration.
const ROLLBACKS_KEY: &str = "withdrawn";
/// The maximum number of saved rollbacks.
const ROLLBACKS_MAX: usize = 32;

/// Tracks what is saved with the executor.
#[derive(Default)]
pub(super) struct DiskLag {
    /// The configuration under [`UNSTORED_KEY`].
    unstored: Option<Stamp>,
    /// The changes under [`ROLLBACKS_KEY`]. A slow disk may be behind by several.
    rollbacks: Vec<Stamp>,
}

impl DiskLag {
    pub fn check_invariants(&self) -> Checked {
        ensure(self.rollbacks.len() <= ROLLBACKS_MAX, "the list of rollbacks is bounded")
    }
}

impl Replica {
    /// Adopts the saved configuration, if it is newer than the one from the disk.
    pub(super) fn load_unstored(&mut self, start: &Start) {
        let document = start.remembered.get(UNSTORED_KEY).and_then(|bytes| kept::read::<Document>(bytes));
        let Some(Ok((configuration, persistent))) = document.as_ref().map(Configuration::load) else {
            return;
        };
        self.disk_lag.unstored = Some(configuration.stamp.clone());
        if configuration.stamp.version() > self.committed.stamp.version() {
            cover!(UnstoredConfigurationRestored);
            self.committed = configuration;
            self.disk.persistent = persistent;
        }
    }

    /// Saves the committed configuration while a failing disk lacks it, and deletes that copy afterwards.
    pub(super) fn save_unstored(&mut self, cx: &mut Context) {
        self.save_unstored_if(cx, self.disk_is_failing());
    }

    /// One of two nodes may act alone from its first view on, so even a sound disk gets no time to catch up.
    pub(super) fn save_adopted(&mut self, cx: &mut Context) {
        self.save_unstored_if(cx, self.disk_is_failing() || cx.two_node_peer().is_some());
    }

    fn save_unstored_if(&mut self, cx: &mut Context, is_at_risk: bool) {
        let lags = (is_at_risk || self.disk_lag.unstored.is_some()) && !self.is_stored(&self.committed.stamp);
        let unstored = lags.then(|| self.committed.stamp.clone());
        if unstored != self.disk_lag.unstored {
            self.disk_lag.unstored = unstored;
            let value = lags.then(|| kept::write(&self.committed.document(&self.disk.persistent)));
            cx.remember(UNSTORED_KEY, value);
        }
    }

    /// Returns to the saved configuration, if the one from the disk was rolled back.
    pub(super) fn load_rollbacks(&mut self, start: &Start) {
        let saved =
            start.remembered.get(ROLLBACKS_KEY).and_then(|bytes| kept::read::<(Vec<Stamp>, Document)>(bytes));
        let Some((rollbacks, committed)) = saved else { return };
        if let Ok((configuration, _)) = Configuration::load(&committed)
            && rollbacks.contains(&self.committed.stamp)
        {
            cover!(RollbackRestored);
            self.committed = configuration;
        }
        self.disk_lag.rollbacks = rollbacks;
    }

    /// Adds a change to the saved rollbacks.
    pub(super) fn save_rollback(&mut self, cx: &mut Context, stamp: &Stamp) {
        let rollbacks = &mut self.disk_lag.rollbacks;
        if rollbacks.len() >= ROLLBACKS_MAX {
            // The first is kept, because a hung disk may still be writing it.
            rollbacks.remove(1);
        }
        rollbacks.push(stamp.clone());
        self.write_rollbacks(cx);
    }

    /// Drops the rollbacks of changes that are current again, or that a committed one supersedes.
    pub(super) fn prune_rollbacks(&mut self, cx: &mut Context, newest: &Stamp) {
        let (rollbacks, committed) = (&mut self.disk_lag.rollbacks, self.committed.stamp.version());
        let old_count = rollbacks.len();
        rollbacks.retain(|stamp| stamp != newest && stamp.version() >= committed);
        if rollbacks.len() < old_count {
            self.write_rollbacks(cx);
        }
    }

    fn write_rollbacks(&self, cx: &mut Context) {
        let rollbacks = &self.disk_lag.rollbacks;
        let value = (!rollbacks.is_empty())
            .then(|| kept::write(&(rollbacks, self.committed.document(&self.disk.persistent))));
        cx.remember(ROLLBACKS_KEY, value);
    }
}
