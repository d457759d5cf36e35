//! The steps that are carried out, each with those that it waits for.
//!
//! Notifications and the waits for probes depend on which other steps run, so they are added here.

mod cycles;
mod notices;
mod probes;

pub use cycles::cycles;
pub use notices::changing;

use crate::plan::PlanContext;
use crate::precedence::{Precedence, Precedences};
use crate::resolve::{Adjacency, Resolution};
use crate::steps::{Step, StepIdx, Steps, Task};

/// The steps that run, each with the steps that it waits for.
pub struct Graph {
    /// The notification steps. Their indices continue after those of [`Steps`].
    notices: Vec<Step>,
    /// For each step and notification, whether it is carried out.
    runs: Vec<bool>,
    inputs: Adjacency<StepIdx>,
}

/// Keeps the steps that run and the waits between them, and adds the notifications.
pub fn select(ctx: PlanContext, steps: &Steps, precedences: &Precedences, resolution: &Resolution) -> Graph {
    let mut runs: Vec<bool> = steps.iter().map(|(at, _)| resolution.runs(steps, at)).collect();
    let (notices, mut waits) = notices::derive(ctx, steps, resolution);
    runs.resize(steps.count() + notices.len(), true);
    waits.extend(&precedences.waits);
    let bypasses = precedences.bypasses.iter().filter(|(milestone, _)| !runs[milestone.index()]);
    waits.extend(bypasses.map(|&(_, wait)| wait));
    waits.extend(probes::waits(ctx, steps, precedences, &runs));
    let is_relevant = |wait: &Precedence| runs[wait.before.index()] && runs[wait.after.index()];
    waits.retain(|wait| is_relevant(wait) && wait.before != wait.after);

    // A migration does not wait for a start that only completes another migration.
    let ends_migration = |step: &Step| {
        let arrival = step.resource.and_then(|primitive| steps.find(primitive, Task::MigrateFrom));
        arrival.is_some_and(|arrival| runs[arrival.index()])
    };
    let weak = precedences
        .weak_waits
        .iter()
        .filter(|wait| is_relevant(wait) && !ends_migration(&steps[wait.before]));
    let acyclic = cycles::without_cycles(runs.len(), &waits, weak.copied().collect());
    waits.extend(acyclic);

    waits.sort_unstable_by_key(|wait| (wait.after, wait.before));
    waits.dedup_by_key(|wait| (wait.after, wait.before));
    let inputs = Adjacency::new(runs.len(), waits.iter().map(|wait| (wait.after.index(), wait.before)));
    Graph { notices, runs, inputs }
}

impl Graph {
    /// One more than the highest index.
    pub fn capacity(&self) -> usize {
        self.runs.len()
    }

    pub fn actions(&self) -> impl Iterator<Item = StepIdx> + Clone {
        (0..self.runs.len() as u32).map(StepIdx).filter(|&at| self.runs(at))
    }

    pub fn runs(&self, at: StepIdx) -> bool {
        self.runs[at.index()]
    }

    /// The steps that this one waits for.
    pub fn inputs(&self, at: StepIdx) -> &[StepIdx] {
        self.inputs.of(at.index())
    }

    pub fn step<'a>(&'a self, steps: &'a Steps, at: StepIdx) -> &'a Step {
        at.index().checked_sub(steps.count()).map_or_else(|| &steps[at], |notice| &self.notices[notice])
    }
}
