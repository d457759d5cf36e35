//! Coverage marks. Each stands at a rule that only a rare sequence of faults needs, and a scenario of the simulation
//! must hit it. That shows that the scenario still reaches the case it was written for. Release builds have none.

use std::cell::Cell;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cover {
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
    WatchdogWaitFences,
    RejoinEndsWatchdogWait,
    StoredAnnouncementCounts,
    DetachedWatchdogAwaited,
    MemberResetsItself,
    UnreadPillDoesNotCount,
    UnarmedNodeGetsNothing,
    UnmanagedResourceKeepsWatchdogArmed,
    LastNodeIsNotReset,
    FabricFencedNodeYieldsRace,
    FailedUnfencingMeansStandby,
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
    ResourcesHeldForVote,
    WaitForVoteEnds,
    VoteNoLongerNeeded,
    StalePartitionRefused,
    ChangeAwaitsWitness,
    UnorderedViewsMerged,
    PossibleHoldersDistrusted,
    DeviceIgnoredByMember,
    DeviceChangeRefused,
    SameVersionConfReplaced,
    UnagreedConfRolledBack,
    RolledBackConfRefused,
    OlderConfDistrusted,
    EditedConfDistrusted,
    IncarnationRaised,
    FabricFencingPersisted,
    DetachedNodeRestored,
    ViewNumbersRestored,
    RollbackRestored,
    RecoveredNodeVotesAgain,
    DroppedChangeRemembered,
    AddedNodesDoNotVote,
    TicketsRestored,
    FailedMigrationNotCounted,
    MigrationEndsRendered,
    PendingOperationIsNewest,
    UnfencedNodeStaysListed,
    MonitorSkippedDuringMigration,
    RefreshSparesMigrationTarget,
    DetachedPeerWaitsForAll,
    CrossedRequestResent,
    LostChangeRetried,
    AdoptedChangeRetried,
    UntrustedLinkNotCounted,
    HeartbeatGapSmoothed,
    FirstHeartbeatIsUnagreed,
    PowerOffEndsWait,
    PowerCheckInconclusive,
    PowerQueriesLimited,
    PowerQueryYieldsToFencing,
    WrongPowerStateDistrusted,
    RaceUsesEarlySlot,
    NewBootEndsWait,
    ViewAwaitsCatchUp,
    LaggingJoinerLeftOut,
    ProgressExtendsViewChange,
    SilentWitnessAwaited,
    OvertakenChangeResent,
    LeaseRenewedBetweenViews,
}

thread_local! {
    static WATCHED: Cell<Option<Cover>> = const { Cell::new(None) };
}

impl Cover {
    /// Whether a node hits this mark on the current thread during `run`.
    pub fn is_hit_by(self, run: impl FnOnce()) -> bool {
        WATCHED.set(Some(self));
        run();
        WATCHED.take().is_none()
    }

    pub(crate) fn hit_if(self, applies: impl FnOnce() -> bool) {
        if cfg!(debug_assertions) && WATCHED.get() == Some(self) && applies() {
            WATCHED.set(None);
        }
    }
}

/// Hits a mark. The optional condition is evaluated only while a test waits for that mark.
macro_rules! cover {
    ($mark:ident) => {
        $crate::Cover::$mark.hit_if(|| true)
    };
    ($mark:ident, $applies:expr) => {
        $crate::Cover::$mark.hit_if(|| $applies)
    };
}
pub(crate) use cover;
