//! The cases in which a checker accepts what its invariant forbids. A search counts them, so that a checker which is
//! mostly waived, and an exemption which nothing needs, both show.

use super::Checks;
use crate::world::World;
use std::collections::BTreeMap;
use std::fmt;

/// Declares each exemption with its invariant, and with the setting or the part of the manual that allows it.
macro_rules! exemptions {
    ($($invariant:literal { $($name:ident: $allowed_by:literal,)* })*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Exemption { $($($name,)*)* }

        const ALL: &[(Exemption, &str, &str)] = &[$($((Exemption::$name, $invariant, $allowed_by),)*)*];
    };
}

exemptions! {
    "S1" {
        FencingIsOff: "stonith-enabled=false, and the starter has lost the other node",
        QuorumIsIgnoredByMany: "no-quorum-policy=ignore with over two nodes, and the starter has lost the other node",
        FencingWasFalse: "S6: the word of a device or an administrator counts",
    }
    "S2" {
        QuorumIsIgnored: "no-quorum-policy=ignore asks every node for such starts; S1 still judges each",
        FrozenPartitionRecovers: "no-quorum-policy=freeze, and a member has run the resource",
        UnpromotedInstanceStays: "no-quorum-policy=demote",
        MinorityMayHaveQuorum: "two_node, last_man_standing, a tie with auto_tie_breaker, a majority with a witness, or lowered votes on that node",
        NodeHasJustResumed: "protocol.md, A common pause: three heartbeats after a stall",
        ClocksHaveStoodStill: "hazards.md: a machine that is paused with its clocks",
        TokenHasJustChanged: "the longer token counts while a corosync.conf spreads",
        ViewHasPreviousFile: "protocol.md, View change: a new corosync.conf takes a view",
        BothSidesMayHaveQuorum: "two_node",
        OldFileGetsStatelessVote: "witness.md: with corosync-qnetd and lms, a node runs with an old corosync.conf",
    }
    "S3" {
        BothSidesHaveChanged: "two_node or no-quorum-policy=ignore, without a timely fencing; of over two nodes, only a record",
        NodeHasChangedAlone: "hazards.md: one of two nodes works alone with wait_for_all=0, and is changed",
        VotesWereLowered: "quorum expected-votes",
        WitnessStoresNothing: "witness.md, Changes made by one side",
        OnlyCopyIsDamaged: "hazards.md: with lms or last_man_standing, a change may be on one disk",
        VersionOfAnotherQuorum: "two_node, no-quorum-policy=ignore, or lowered votes",
        VersionIsUnknownToWitness: "S3: with a witness, a version that was not acknowledged",
        VersionWentWithPower: "protocol.md, Which copy wins: a version that no client was told",
        VersionBesideStatelessWitness: "witness.md, Changes made by one side",
    }
    "S8" {
        AnotherFaultIsRecent: "S8 is about the crash alone",
        ClusterWasNotSettled: "S8 is about the crash alone",
        DeviceReportsOff: "fencing.md: a device begins to report a running node as off",
        RunWithoutCrashDoesTheSame: "S8 is about the crash alone",
        CrashCancelsShutdown: "a request to stop that is blocked ends with its process",
        FencedNodeRetriesStops: "protocol.md, Recovery: fencing that left the node running",
        OperationIsUnderWay: "its result changes the state",
    }
    "S10" {
        SecondCopyHasCrashed: "stonith-enabled=false, and no monitor has found the crash yet",
        SecondCopyIsStarting: "stonith-enabled=false, and the copy that meets the order runs on another node",
        StopIsAFaultOfTheView: "S2: a node stops by itself when it loses quorum or its view, and the DC cannot have seen that",
    }
    "S11" {
        QuorumIsFromWitness: "witness.md, Nodes that start or stop",
    }
    "S15" {
        QuorumFormedWithoutRecord: "S15: only while each quorate view has a member that holds it",
        RecordAfterClocksStoodStill: "hazards.md: a machine that is paused with its clocks",
        HoldersWereLeftBehind: "protocol.md, Agents' records: a view takes the records of the latest quorate view",
        RecordOfAnotherQuorum: "two_node or no-quorum-policy=ignore without a timely fencing, or lowered votes",
        RecordBesideStatelessWitness: "witness.md, Changes made by one side",
    }
    "S16" {
        DiskIsFailing: "S16: unless the disk fails",
    }
    "S17" {
        OperationIsUnscheduled: "a node's own probe or stop of a stray or deleted resource is submitted with its result",
        StopHasCrossedStatus: "protocol.md, View change: the DC orders a stop without the receipts, and awaits it",
    }
    "L2" {
        PromotionHasFailed: "as in Pacemaker, the next transition considers the instance again",
        RestartIsHiddenByDemote: "as in Pacemaker, the history keeps only the last operation and failure",
        BlockedResourceShiftsBalance: "on-fail=block without fencing, and resource-stickiness=0",
        RoleInMaintenanceIsUnknown: "compatibility.md: a failed probe on a node in maintenance blocks the promotion and what follows it",
    }
    "L4" {
        JoinNeedsMoreTime: "L4 sets no time: the links stay narrow for 10 s more, and the check is repeated",
    }
    "L5" {
        NotAllNodesWereSeen: "wait_for_all",
        RestartedNodeAwaitsItsSlot: "timing.md, The fence race: with a slow device, the check comes 60 s later",
        NodeHasNeverJoined: "hazards.md: one of three nodes is dead, and another has never joined a quorum",
        FencedNodeStaysOut: "protocol.md, Recovery: fencing that left the node running",
        StartHasFailed: "start-failure-is-fatal",
        StopHasFailed: "on-fail=block, without fencing",
        ShutdownIsBlocked: "on-fail=block, without fencing",
    }
    "fencing has a reason" {
        FencingWasRequested: "stonith fence",
    }
    "a healthy majority has quorum" {
        QuorumAwaitsMoreNodes: "wait_for_all, or a majority of the previous corosync.conf",
        NodeIsBeingRemoved: "cluster node remove",
        FileHasJustChanged: "protocol.md, View change: a new corosync.conf takes a view",
        VotesAreDynamic: "last_man_standing",
    }
}

/// How often each invariant was checked, and how often each exemption has prevented a violation.
#[derive(Debug, Clone, Default)]
pub struct Audit {
    checked: BTreeMap<&'static str, u64>,
    waived: BTreeMap<Exemption, u64>,
}

impl Audit {
    pub fn add(&mut self, other: &Audit) {
        for (invariant, count) in &other.checked {
            *self.checked.entry(invariant).or_default() += count;
        }
        for (exemption, count) in &other.waived {
            *self.waived.entry(*exemption).or_default() += count;
        }
    }

    pub fn checked(&self, invariant: &str) -> u64 {
        self.checked.get(invariant).copied().unwrap_or(0)
    }

    pub fn waived(&self, exemption: Exemption) -> u64 {
        self.waived.get(&exemption).copied().unwrap_or(0)
    }
}

impl fmt::Display for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut invariants: Vec<&str> = ALL.iter().map(|(_, invariant, _)| *invariant).collect();
        invariants.extend(self.checked.keys());
        invariants.sort_by_key(|invariant| {
            (invariant.len() > 3, invariant.starts_with('L'), invariant.len(), *invariant)
        });
        invariants.dedup();
        for invariant in invariants {
            let exemptions = || ALL.iter().filter(|(_, of, _)| *of == invariant);
            let waived: u64 = exemptions().map(|(exemption, ..)| self.waived(*exemption)).sum();
            writeln!(f, "{invariant}: checked {}, waived {waived}", self.checked(invariant))?;
            for (exemption, _, allowed_by) in exemptions() {
                writeln!(f, "{:>11}  {exemption:?} ({allowed_by})", self.waived(*exemption))?;
            }
        }
        Ok(())
    }
}

impl Checks {
    /// Counts a check of this invariant, whatever its result.
    pub(crate) fn count(world: &mut World, invariant: &'static str) {
        *world.tally.audit.checked.entry(invariant).or_default() += 1;
    }

    /// Call this for a violation. It counts the first exemption that applies, and returns whether there is one.
    pub(crate) fn is_waived<const N: usize>(world: &mut World, exemptions: [(Exemption, bool); N]) -> bool {
        let Some((exemption, _)) = exemptions.into_iter().find(|(_, applies)| *applies) else { return false };
        Self::waive(world, exemption);
        true
    }

    pub(crate) fn waive(world: &mut World, exemption: Exemption) {
        *world.tally.audit.waived.entry(exemption).or_default() += 1;
    }
}
