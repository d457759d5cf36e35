//! The planted bugs and coverage marks that version 0.2.0 exported as enums. Newer ones are identified only by their
//! names: see `bugs` and `coverage`.

/// Declares an enum whose variants stand for the marks of the same names.
macro_rules! marks {
    ($(#[$enum_doc:meta])* pub enum $marks:ident { $($(#[$doc:meta])* $mark:ident,)* }) => {
        $(#[$enum_doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $marks {
            $($(#[$doc])* $mark,)*
        }

        impl From<$marks> for &'static str {
            fn from(mark: $marks) -> &'static str {
                match mark {
                    $($marks::$mark => stringify!($mark),)*
                }
            }
        }
    };
}

marks! {
    /// A deliberate defect, which shows that a checker of the simulation can fail. See [`with_bug`](crate::with_bug).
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
}

marks! {
    /// A rule that only a rare sequence of faults reaches. A scenario of the simulation asserts that it does.
    ///
    /// Each variant names a `cover!` call in this crate, which stands at the rule and its explanation.
    pub enum Cover {
        // Fencing with devices
        LevelPowersAllOffFirst,
        MissingDeviceFailsLevel,
        LateReportSparesNewIncarnation,
        PowerOnIsNotFencing,
        UnfencingRecorded,
        FencingDelegated,
        RaceDelaysFencing,
        RaceAwaitsTimeSlot,
        DeviceDelayApplied,
        EqualDelaysUseTimeSlots,
        BootingNodeAwaited,
        LeavingNodeYieldsRace,
        JoiningNodeAwaited,
        DelegatePowersOwnerOn,
        PartialLevelUndone,
        PowerOffRepeated,
        RebootLoopBacksOff,

        // Watchdogs and sbd
        WatchdogWaitFences,
        RejoinEndsWatchdogWait,
        StoredAnnouncementCounts,
        DetachedWatchdogAwaited,
        MemberResetsItself,
        UnreadPillDoesNotCount,
        UnarmedNodeGetsNothing,
        UnmanagedResourceKeepsWatchdogArmed,
        LastNodeIsNotReset,

        // Fabric fencing
        FabricFencedNodeYieldsRace,
        FailedUnfencingMeansStandby,

        // Decisions of the DC
        ChangeAwaitsRace,
        ScheduledAfterFencing,
        StaleParametersAbort,
        FrozenStartRefused,
        ShutdownAwaitsOthers,
        FencedMemberSkipped,
        FailedProbeRetried,
        TicketAwaitsReceipts,
        StoppedBeforeRemoval,
        RecheckScheduled,
        StandingAwaitsDisks,
        OrphanedBanRemoved,
        EmptyChangeWritten,
        RefreshSkipsDismissedNode,

        // Local operations
        FencedNodeStopsEverything,
        UnfencedFlagCleared,
        FailCountFlushed,
        ArrivalRecorded,
        MigrationAwaitsTarget,
        MonitorRefusedWithoutQuorum,
        BlindProbeErrorIgnored,
        ObsoleteNotificationCancelled,
        RestartDigestRecorded,
        StartParametersRestored,

        // Membership and quorum
        StalledNodeNotActive,
        UnequalPairMergesByQuorum,
        DataLossWithholdsVote,
        UnknownStandingWaitsForAll,
        UnknownTieBreakerIgnored,
        FormerDcReportsRollback,
        ViewAwaitsDisks,
        UnwitnessedDownDistrusted,
        OutdatedDownDistrusted,
        QuorateHalfStaysTogether,
        FencedPeerLeftOut,
        StandingChangesInTwoSteps,
        RestoredVotesPersisted,
        ReportedIncarnationAwaited,
        TieBreakerAwaitsDisks,

        // The witness
        ResourcesHeldForVote,
        WaitForVoteEnds,
        VoteNoLongerNeeded,
        StalePartitionRefused,
        ChangeAwaitsWitness,
        UnorderedViewsMerged,
        PossibleHoldersDistrusted,
        DeviceIgnoredByMember,
        DeviceChangeRefused,

        // Conflicting versions of corosync.conf
        SameVersionConfReplaced,
        UnagreedConfRolledBack,
        RolledBackConfRefused,
        OlderConfDistrusted,
        EditedConfDistrusted,

        // Restarts and loss of data
        IncarnationRaised,
        FabricFencingPersisted,
        DetachedNodeRestored,
        ViewNumbersRestored,
        RollbackRestored,
        RecoveredNodeVotesAgain,
        DroppedChangeRemembered,
        AddedNodesDoNotVote,
        TicketsRestored,

        // The status, and live migration
        FailedMigrationNotCounted,
        MigrationEndsRendered,
        PendingOperationIsNewest,
        UnfencedNodeStaysListed,
        MonitorSkippedDuringMigration,
        RefreshSparesMigrationTarget,

        // Requests of clients
        DetachedPeerWaitsForAll,
        CrossedRequestResent,
        LostChangeRetried,
        AdoptedChangeRetried,

        // Heartbeats
        UntrustedLinkNotCounted,
        HeartbeatGapSmoothed,
        FirstHeartbeatIsUnagreed,

        // The power check, and the early detection of a loss
        PowerOffEndsWait,
        PowerCheckInconclusive,
        PowerQueriesLimited,
        PowerQueryYieldsToFencing,
        WrongPowerStateDistrusted,
        RaceUsesEarlySlot,
        NewBootEndsWait,

        // Slow view changes
        ViewAwaitsCatchUp,
        LaggingJoinerLeftOut,
        ProgressExtendsViewChange,
        SilentWitnessAwaited,
        OvertakenChangeResent,
        LeaseRenewedBetweenViews,
    }
}

impl Cover {
    /// Whether a node hits this mark on the current thread during `run`.
    pub fn is_hit_by(self, run: impl FnOnce()) -> bool {
        crate::coverage::is_hit_by(self, run)
    }
}
