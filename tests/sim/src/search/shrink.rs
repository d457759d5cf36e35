//! Drops the parts of a failed plan that its failure does not need.

use super::{Generator, Outcome, Setup, Source, guarded, invariant, run_plan};
use crate::plan::{Plan, SETUP_MS};
use std::collections::BTreeSet;
use std::fmt;

/// A plan that fails, and would not fail in that way without any one of its faults, injections or changes.
/// It is displayed as the Rust code that builds and runs it.
#[derive(Debug)]
pub struct Shrunk {
    pub plan: Plan,
    pub violation: String,
    seed: u64,
    bug: Option<&'static str>,
    /// The expression for the plan before shrinking.
    origin: String,
    /// The number of its faults and injections.
    faults_before: usize,
}

/// Shrinks the run of this seed. The error says why there is nothing to shrink.
pub fn shrink(generator: &Generator, seed: u64, setup: Setup) -> Result<Shrunk, String> {
    let bug = setup.bug;
    let Source::Plan { draw, code } = generator.source else {
        return Err(format!("a run of '{}' has no plan to shrink; replay it instead", generator.name));
    };
    let violation_of = |plan: &Plan| guarded(bug, || run_plan(seed, plan.clone(), false)).violation;
    let mut plan = draw(seed, setup);
    let mut violation = violation_of(&plan).ok_or(format!("seed {seed} of '{}' passes", generator.name))?;
    let (wanted, faults_before) = (invariant(&violation), count_faults(&plan));
    // A part that was needed may be needless once another has gone, so go round until a whole round drops nothing.
    let (mut candidates, mut next, mut refused) = (smaller_plans(&plan), 0, 0);
    while refused < candidates.len() {
        next %= candidates.len();
        if let Some(same) = violation_of(&candidates[next]).filter(|found| invariant(found) == wanted) {
            (plan, violation, refused) = (candidates.swap_remove(next), same, 0);
            candidates = smaller_plans(&plan);
        } else {
            next += 1;
            refused += 1;
        }
    }
    Ok(Shrunk { plan, violation, seed, bug, origin: code(seed, setup), faults_before })
}

/// The time and name of each injection that may be dropped. Those of the set-up stay, because checkers read them.
fn injections(plan: &Plan) -> BTreeSet<(u64, &'static str)> {
    let all = plan.injections.iter().map(|injection| (injection.at, injection.name));
    all.filter(|(at, _)| *at != SETUP_MS).collect()
}

fn count_faults(plan: &Plan) -> usize {
    plan.faults.len() + injections(plan).len()
}

/// Each plan that lacks one part of this one. Later parts come first, because dropping a part changes what comes
/// after it.
fn smaller_plans(plan: &Plan) -> Vec<Plan> {
    let mut smaller = Vec::new();
    let mut add = |at: u64, drop_part: &dyn Fn(&mut Plan)| {
        let mut plan = plan.clone();
        drop_part(&mut plan);
        smaller.push((at, plan));
    };
    if plan.ends_with_a_crash {
        add(u64::MAX, &|plan| plan.ends_with_a_crash = false);
    }
    for (index, planned) in plan.faults.iter().enumerate() {
        add(planned.at, &|plan| _ = plan.faults.remove(index));
    }
    for (at, name) in injections(plan) {
        add(at, &|plan| plan.injections.retain(|injection| (injection.at, injection.name) != (at, name)));
    }
    // A client's machine is drawn before the run begins.
    for index in 0..plan.clients.len() {
        add(0, &|plan| _ = plan.clients.remove(index));
    }
    smaller.sort_by_key(|(at, _)| std::cmp::Reverse(*at));
    smaller.into_iter().map(|(_, plan)| plan).collect()
}

impl Shrunk {
    /// The number of faults and injections that remain, without those of the set-up.
    pub fn faults(&self) -> usize {
        count_faults(&self.plan)
    }

    /// Runs what remains, with its log.
    pub fn replay(&self) -> Outcome {
        guarded(self.bug, || run_plan(self.seed, self.plan.clone(), true))
    }
}

impl fmt::Display for Shrunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plan = &self.plan;
        writeln!(f, "// {}", self.violation.replace('\n', "\n// "))?;
        writeln!(f, "// {} of {} faults and injections remain.", self.faults(), self.faults_before)?;
        writeln!(
            f,
            "// {} nodes, fencing {}, policy {}, token {}, consensus {}, switched on at {:?}",
            plan.nodes, plan.fencing, plan.policy, plan.token_ms, plan.consensus_ms, plan.power_on
        )?;
        writeln!(f, "// {:?}", plan.quorum)?;
        writeln!(f, "let mut plan = {};", self.origin)?;
        writeln!(f, "plan.faults = vec![")?;
        for planned in &plan.faults {
            writeln!(
                f,
                "    PlannedFault {{ at: {}, duration_ms: {}, fault: Fault::{:?}, machine: {}, other: {} }},",
                planned.at, planned.duration_ms, planned.fault, planned.machine, planned.other
            )?;
        }
        writeln!(f, "];")?;
        writeln!(f, "let kept = [")?;
        let kept: BTreeSet<_> =
            plan.injections.iter().map(|injection| (injection.at, injection.name)).collect();
        for (at, name) in kept {
            writeln!(f, "    ({at}, {name:?}),")?;
        }
        writeln!(f, "];")?;
        writeln!(f, "plan.injections.retain(|injection| kept.contains(&(injection.at, injection.name)));")?;
        writeln!(f, "plan.clients = vec!{:?};", plan.clients)?;
        writeln!(f, "plan.ends_with_a_crash = {};", plan.ends_with_a_crash)?;
        match self.bug {
            Some(bug) => writeln!(
                f,
                "let report = rhapsody_node::with_bug({bug:?}, || run({}, plan, true));",
                self.seed
            ),
            None => writeln!(f, "let report = run({}, plan, true);", self.seed),
        }
    }
}
