//! Counts how often each kind of fault and each injection has happened.

use std::collections::BTreeMap;
use std::fmt;

/// The kinds of basic faults, and their consequences that are counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    Delay,
    Loss,
    Duplicate,
    Reorder,
    OneWayCut,
    Partition,
    LinkCut,
    /// The whole machine is paused.
    Pause,
    ProcessPause,
    /// The node process is killed.
    NodeCrash,
    /// The node process and the executor are killed.
    ExecutorCrash,
    MachineCrash,
    PowerCutAll,
    /// A machine boots again.
    Restart,
    /// A power cut loses a write that was not yet synced.
    DiskForgot,
    DiskSlow,
    /// The disk is full.
    DiskRefused,
    SlowSchedule,
    AgentFailed,
    AgentHung,
    StopFailed,
    FenceSlow,
    FenceFailed,
    FenceHung,
    /// A fence device reports success without acting.
    FenceLied,
    ClockJump,
    TwoNodeSplit,
    TwoNodeMerge,
    /// The cluster is stopped cleanly on a node.
    OrderlyLeave,
    /// A new corosync.conf is copied to most machines, and one of them is asked to reload it.
    Reconfigured,
}

pub const ALL: [Fault; 30] = [
    Fault::Delay,
    Fault::Loss,
    Fault::Duplicate,
    Fault::Reorder,
    Fault::OneWayCut,
    Fault::Partition,
    Fault::LinkCut,
    Fault::Pause,
    Fault::ProcessPause,
    Fault::NodeCrash,
    Fault::ExecutorCrash,
    Fault::MachineCrash,
    Fault::PowerCutAll,
    Fault::Restart,
    Fault::DiskForgot,
    Fault::DiskSlow,
    Fault::DiskRefused,
    Fault::SlowSchedule,
    Fault::AgentFailed,
    Fault::AgentHung,
    Fault::StopFailed,
    Fault::FenceSlow,
    Fault::FenceFailed,
    Fault::FenceHung,
    Fault::FenceLied,
    Fault::ClockJump,
    Fault::TwoNodeSplit,
    Fault::TwoNodeMerge,
    Fault::OrderlyLeave,
    Fault::Reconfigured,
];

/// The counts of one run, or the sum of several.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    faults: BTreeMap<Fault, u64>,
    /// The counts of the topics' injections, by name.
    injections: BTreeMap<&'static str, u64>,
}

impl Tally {
    pub fn count(&mut self, fault: Fault) {
        *self.faults.entry(fault).or_insert(0) += 1;
    }

    pub fn count_injection(&mut self, name: &'static str) {
        *self.injections.entry(name).or_insert(0) += 1;
    }

    pub fn add(&mut self, other: &Tally) {
        for (fault, n) in &other.faults {
            *self.faults.entry(*fault).or_insert(0) += n;
        }
        for (name, n) in &other.injections {
            *self.injections.entry(name).or_insert(0) += n;
        }
    }

    /// How often the fault has happened.
    pub fn of(&self, fault: Fault) -> u64 {
        self.faults.get(&fault).copied().unwrap_or(0)
    }

    /// The faults and injections that never happened.
    pub fn missing(&self) -> Vec<String> {
        let faults = ALL.into_iter().filter(|fault| self.of(*fault) == 0).map(|fault| format!("{fault:?}"));
        let injections =
            crate::topics::names().filter(|name| !self.injections.contains_key(name)).map(str::to_owned);
        faults.chain(injections).collect()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in ALL {
            writeln!(f, "{:>9}  {fault:?}", self.of(fault))?;
        }
        for (name, n) in &self.injections {
            writeln!(f, "{n:>9}  {name}")?;
        }
        Ok(())
    }
}
