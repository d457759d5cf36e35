//! Mistakes that were made once. The simulation makes them again, to prove that it notices them.
//!
//! Any debug build can have them, so that the tests need no build of their own; a release build cannot.

use crate::{Cib, Config, Node};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Several devices of a level reboot a node one after the other.
    RebootsInTurn,
    /// A device that is disabled is left out of its level, and the rest counts.
    LevelWithoutTheMissing,
    /// What is reported late ends whichever life the node has by then.
    LateReportCounts,
    /// Switching a node on confirms that it was fenced.
    OnCounts,
    /// Nobody notes that a node was let in.
    ForgetsWhoWasLetIn,
    /// Other members do not use devices.
    OnlyTheCoordinatorActs,
    /// Of two nodes none waits.
    NobodyWaits,
    /// Of two nodes each acknowledges changes while it is open which of them will be fenced.
    AcknowledgesInDuels,
    /// A failure that only a dead coordinator was told of is not counted.
    LosesFailCounts,
    /// Whoever was not seen yet is fenced at once, though it may be on its way.
    FencesWhoBoots,
    /// The first quorate view after a partition fences all who are not in it yet.
    FencesWhoComes,
    /// Whoever is held for fenced and lives comes back with all that it runs.
    JoinsWithWhatItRuns,
    /// When a lost node has been fenced nobody looks at what may be started now.
    RestsAfterFencing,
    /// A new process does not know who is away for an upgrade.
    ForgetsWhoIsAway,
    /// A configuration change is acknowledged before it is on disk.
    AcknowledgesBeforeSync,
    /// A fence action counts as done when it was started.
    StartsBeforeFenced,
    /// A view older than the present one is installed.
    AcceptsOldView,
    /// `wait_for_all` has no effect.
    IgnoresWaitForAll,
    /// A resource is stopped with what the configuration says now.
    StopsWithTheNew,
    /// Of two configurations the one of the side that was quorate last as far as it knows wins, also
    /// when it slept meanwhile.
    BelievesSleepers,
    /// The one that acted until now wins also where only one of the two can have quorum alone.
    TakesAnyTwoForEquals,
    /// Numbers of views begin anew after a power cut.
    ForgetsViewNumbers,
    /// A node whose disk has lost a configuration votes with the one before.
    VotesWithoutMemory,
    /// A new corosync.conf counts wherever it is.
    CountsByAnyFile,
    /// The time in which this machine stood still is never the silence of others.
    ExcusesSilence,
    /// A partition that is frozen starts what only a failed probe has told it of.
    Thaws,
    /// Who has a change on disk is forgotten with the view in which it was made.
    ForgetsWhoStored,
    /// What an earlier transition has begun and not ended is no concern of the next one.
    ForgetsWhatFlies,
    /// Only the source of a migration knows of it.
    ForgetsArrivals,
    /// That an operation has ended is kept before what came of it.
    ForgetsJobsFirst,
    /// Nothing is known any more of a node that corosync.conf no longer lists.
    ForgetsWhoLeft,
    /// An attribute that a node gets while a view is agreed upon stays its secret.
    KeepsAttributes,
    /// Each node counts by its own corosync.conf, as long as they have one version.
    TrustsVersions,
    /// One of a pair that is back from an upgrade goes on without having seen the other.
    ReturnsWithItsQuorum,
    /// Who was cut off from its storage and lives comes back without being let in.
    StaysLetIn,
    /// A coordinator that has itself rebooted by two switches stays off.
    LeavesTheOwnerOff,
    /// Delays of devices and `priority-fencing-delay` have no effect.
    IgnoresDelays,
    /// A pair does not fence in turns where both have the same fixed delay.
    TrustsEqualDelays,
    /// One of a pair counts its turns from a beat over a link that it does not trust yet.
    CountsTurnsAnew,
    /// A quorate part without a majority gives a member up for nodes that come back.
    PartsForMoreVotes,
    /// A request that meets the proposal of a view on its way gets no answer.
    DropsCrossedRequests,
    /// A change that is lost with a view is left to the client to make again.
    GivesUpOnLostChanges,
    /// The client is left to look whether a change is there that a new coordinator has taken over.
    DoubtsAdoptedChanges,
    /// One of a pair that is being stopped fences the other, and goes.
    FencesAndLeaves,
    /// The error of a probe on a node that cannot be unfenced counts as a failure.
    BelievesBlindProbes,
    /// `last_man_standing` gives nodes up before all members know of it.
    CountsAnewUnheard,
    /// The change of a ticket is acknowledged when only the coordinator has it.
    AnswersForTicketsAtOnce,
    /// Tickets end with the processes that know them.
    ForgetsTickets,
    /// `last_man_standing` has no effect.
    NeverCountsAnew,
    /// A monitor that has ended is still kept for the next process.
    KeepsMonitors,
    /// Whatever is forgotten while a transition runs is taken for its own work.
    OverlooksRefreshes,
    /// An agent that is told of a node that is lost meanwhile is awaited.
    AwaitsVainNotifications,
    /// What is to be deleted is not stopped before.
    DeletesWhatRuns,
    /// A node leaves while the agents of the others are being told of it.
    LeavesAmidNotifications,
    /// Nobody plans when a `failure-timeout` ends.
    SleepsThroughExpiry,
    /// The history does not say what a reload can change.
    NeverReloads,
    /// A failed migration raises the fail count.
    CountsFailedMigrations,
    /// The history of a migration names no nodes.
    HidesWhereMigrationsGo,
    /// An operation under way has the call-id 0.
    PendingIsOldest,
    /// A new process takes what is on its disk for the configuration, although that was refused.
    ForgetsWithdrawals,
    /// A new process does not know what the resources were started with.
    ForgetsWhatWasStarted,
    /// A node that nobody has seen since the others booted is taken out without being fenced.
    DropsTheUnseen,
    /// What a level has switched off before it failed stays off when its target is back.
    LeavesHalfOff,
    /// What was changed while it migrated is watched as if it had the new parameters.
    WatchesWithTheNew,
    /// One of a pair that notices the split late, or has to try again, fences when the other does.
    StrikesOutOfTurn,
    /// A node that has booted makes a quorum with those whom `last_man_standing` has given up.
    ForgetsTheLastMan,
    /// A node that has booted believes another one as to who stands, although more have come back since.
    ForgetsWhoCameBack,
    /// `last_man_standing` counts anew before all disks have the view in which it does.
    CountsAnewUnnoted,
    /// A cluster with quorum takes the corosync.conf of whoever comes with a greater version.
    TakesAnyNewerFile,
    /// No plan follows the one that forgets a failed probe.
    RestsAfterFailedProbes,
    /// One of a pair counts its turns from the first beat after a gap, of which the other one may know nothing.
    CountsFromGaps,
    /// The first beats of a life say that a quorum has agreed on its corosync.conf, whichever that is.
    VouchesAtOnce,
    /// Who has gone back to the corosync.conf of a cluster takes the newer one again from the next.
    GoesBackAndForth,
    /// A node counts by a corosync.conf that is older than the one that it has counted by.
    TrustsOldFiles,
    /// A node believes a corosync.conf that hands have edited while it was stopped.
    TrustsEditedFiles,
    /// An operation is ordered for a member that has just been fenced, and noted as under way there.
    OrdersTheFenced,
    /// A node counts as fenced although the `on` of an earlier act has come between the two `off`.
    OverlooksLateOns,
    /// A fencing or stop that no quorum has heard of counts also when the only witness of a later life has booted.
    TrustsOldFencings,
    /// That a node is down counts also when a disk tells of a later quorum, which nobody remembers.
    TrustsWhatWasHandedOn,
    /// The constraint of a move stays while the node on which it was typed is gone.
    KeepsBansOfTheGone,
    /// Views are proposed again and again with a node that is held for fenced and still stops what it runs.
    AwaitsTheCondemned,
    /// A node that was shut out and is back is let in only when something is to start there.
    IsLetInWhenNeeded,
    /// A change to what is so already leaves no trace, and loses against what a lost node had only prepared.
    WritesNothingForNothing,
    /// A node that boots faster than its device strikes is fenced in each life.
    RebootsForEver,
    /// A refresh erases what a member that has been let go leaves running.
    RefreshesWhoLeaves,
    /// A node whose lives are numbered from further back stays in one that the others take for past.
    StaysInThePast,
    /// Between the halves of a migration a refresh erases what is known of the target, and monitors are started.
    WatchesBothHalves,
    /// A coordinator that hands over does not know any more which change it has taken back.
    ForgetsWhatItTookBack,
    /// A new process takes what is on its disk for the configuration, although a view has begun without it.
    ForgetsWhatAViewDropped,
    /// A node that has booted helps a former holder of the tie breaker to a quorum.
    ForgetsThatTheTieMoved,
    /// Of two that were fenced and come back together, the one that is heard later is fenced again.
    FencesWhoComesSecond,
    /// A node that stops resources for want of quorum takes a late order to watch one.
    WatchesWithoutQuorum,
    /// A migration begins before its target has heard of it.
    MigratesUnexpected,
    /// A node that has caught up never votes again.
    StaysInDoubt,
    /// The tie breaker counts in new hands before the disks have it.
    MovesTheTieAtOnce,
    /// Nodes that were added are a quorum by themselves, with an empty configuration.
    NewNodesBeginAnew,
    /// No disk says that a node was cut off from its storage.
    ForgetsWhoWasShutOut,
    /// One of a pair that is cut off from its storage does the same to the other.
    StrikesWhenShutOut,
    /// A change is prepared in a view whose number too few disks have.
    ReliesOnUnnotedViews,
    /// All resources wait for a member that cannot be unfenced.
    WaitsForTheKeptOut,
}

impl Bug {
    /// Those that are mistakes in writing it.
    pub(crate) fn spoil_history(self, cib: &mut Cib) {
        for op in cib.descendants(cib.root()).collect::<Vec<_>>() {
            match self {
                Bug::PendingIsOldest if cib.attr(op, "call-id") == Some("-1") => {
                    cib.set_attr(op, "call-id", "0")
                }
                Bug::HidesWhereMigrationsGo => _ = cib.remove_attr(op, "migrate_target"),
                _ => {}
            }
        }
    }
}

impl Config {
    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        cfg!(debug_assertions) && self.bug == Some(bug)
    }
}

impl Node {
    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.config.has_bug(bug)
    }
}
