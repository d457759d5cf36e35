//! Counts how often each kind of fault and each act has happened.

use std::collections::BTreeMap;
use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    Delay,
    Loss,
    Duplicate,
    Reorder,
    OneWayCut,
    Partition,
    LinkCut,
    Pause,
    ProcessPause,
    NodeCrash,
    ExecutorCrash,
    MachineCrash,
    PowerCutAll,
    Restart,
    DiskForgot,
    DiskSlow,
    DiskRefused,
    SlowSchedule,
    AgentFailed,
    AgentHung,
    StopFailed,
    FenceSlow,
    FenceFailed,
    FenceHung,
    FenceLied,
    ClockJump,
    TwoNodeSplit,
    TwoNodeMerge,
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

#[derive(Debug, Clone, Default)]
pub struct Tally {
    faults: BTreeMap<Fault, u64>,
    /// The counts of the topics' acts, by name.
    acts: BTreeMap<&'static str, u64>,
}

impl Tally {
    pub fn count(&mut self, fault: Fault) {
        *self.faults.entry(fault).or_insert(0) += 1;
    }

    pub fn act(&mut self, name: &'static str) {
        *self.acts.entry(name).or_insert(0) += 1;
    }

    pub fn add(&mut self, other: &Tally) {
        for (fault, n) in &other.faults {
            *self.faults.entry(*fault).or_insert(0) += n;
        }
        for (name, n) in &other.acts {
            *self.acts.entry(name).or_insert(0) += n;
        }
    }

    pub fn of(&self, fault: Fault) -> u64 {
        self.faults.get(&fault).copied().unwrap_or(0)
    }

    /// The faults and acts that never happened.
    pub fn missing(&self) -> Vec<String> {
        let faults = ALL.into_iter().filter(|fault| self.of(*fault) == 0).map(|fault| format!("{fault:?}"));
        let acts = crate::topics::names().filter(|name| !self.acts.contains_key(name)).map(str::to_owned);
        faults.chain(acts).collect()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in ALL {
            writeln!(f, "{:>9}  {fault:?}", self.of(fault))?;
        }
        for (name, n) in &self.acts {
            writeln!(f, "{n:>9}  {name}")?;
        }
        Ok(())
    }
}
