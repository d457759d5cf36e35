//! Planted bugs. They prove that checkers of the simulation can fail, except `UnfencesLazily`, which sets up a scenario.
//! Only debug builds contain them.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A configuration change is acknowledged before it is on disk.
    AcknowledgesBeforeSync,
    /// A fence action counts as done when it was started.
    StartsBeforeFenced,
    /// The watchdog is fed whether or not quorum is confirmed.
    FeedsWithoutQuorum,
    /// A view older than the present one is installed.
    AcceptsOldView,
    /// A resource is stopped with its current parameters instead of its start parameters.
    StopsWithNewParameters,
    /// A new corosync.conf decides quorum before a quorum of the old one has it.
    CountsByAnyFile,
    /// A local stall resets the peers' timeouts in full.
    ExcusesSilence,
    /// A view change loses track of which disks have the prepared change.
    ForgetsStoredCopies,
    /// The status of a node is dropped as soon as corosync.conf no longer lists it.
    ForgetsRemovedNodes,
    /// A transition ignores the operations that an earlier one has left in flight.
    IgnoresInFlight,
    /// A finished job is deleted before its result is saved.
    ForgetsJobsFirst,
    /// An attribute that is set during a view change is never sent to the DC.
    KeepsAttributes,
    /// `wait_for_all` has no effect.
    IgnoresWaitForAll,
    /// A cancelled monitor stays saved for the next process.
    KeepsMonitors,
    /// A refresh does not abort the running transition.
    OverlooksRefreshes,
    /// `last_man_standing` has no effect.
    IgnoresLastManStanding,
    /// A fabric-fenced node that rejoins is unfenced only when a resource is to start there.
    UnfencesLazily,
    /// A failed notification aborts the transition, so that the next one repeats it.
    RetriesNotifications,
}

/// Whether the simulation has planted this bug in a node's [`Config`](crate::Config).
macro_rules! planted {
    ($config:expr, $bug:ident) => {
        cfg!(debug_assertions) && $config.bug == Some($crate::Bug::$bug)
    };
}
pub(crate) use planted;
