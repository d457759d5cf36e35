//! Selects the weak waits that take effect: those that can be added to the graph without closing a cycle.

use crate::adjacency::Adjacency;
use crate::precedence::Precedence;
use crate::steps::{StepIdx, Steps, Task};

/// The weak waits that can be added to `waits`. `runs` says for each step whether it is carried out.
pub(super) fn select(
    steps: &Steps,
    runs: &[bool],
    waits: &[Precedence],
    weak_waits: &[Precedence],
) -> Vec<Precedence> {
    let is_run = |step: StepIdx| runs[step.index()];
    // A weak wait for a step of a migrating primitive is dropped: for example, a migration does not wait for a start that
    // only completes another migration.
    let is_of_migrating_primitive = |step: StepIdx| {
        steps[step]
            .resource
            .and_then(|primitive| steps.find(primitive, Task::MigrateFrom))
            .is_some_and(is_run)
    };
    let candidates = weak_waits
        .iter()
        .filter(|wait| is_run(wait.before) && is_run(wait.after) && !is_of_migrating_primitive(wait.before));
    without_cycles(runs.len(), waits, candidates.copied().collect())
}

/// Goes through the candidates in order, and drops each that is part of a cycle.
fn without_cycles(step_count: usize, waits: &[Precedence], candidates: Vec<Precedence>) -> Vec<Precedence> {
    if candidates.is_empty() {
        return candidates;
    }
    let followers = Adjacency::new(step_count, waits.iter().map(|wait| (wait.before.index(), wait.after)));
    let candidates_from = Adjacency::new(
        step_count,
        candidates.iter().enumerate().map(|(number, wait)| (wait.before.index(), number)),
    );
    let mut is_kept = vec![true; candidates.len()];
    // For each step, the last candidate whose search has reached it. That saves clearing a set for each search.
    let mut reached_by = vec![usize::MAX; step_count];
    for (number, candidate) in candidates.iter().enumerate() {
        // The candidate is part of a cycle if a path leads from its second step back to its first.
        let goal = candidate.before.index();
        let mut stack = vec![candidate.after];
        while reached_by[goal] != number
            && let Some(step) = stack.pop()
        {
            let remaining = candidates_from.get(step.index()).iter().filter(|&&other| is_kept[other]);
            let weak_followers = remaining.map(|&other| candidates[other].after);
            for follower in followers.get(step.index()).iter().copied().chain(weak_followers) {
                if reached_by[follower.index()] != number {
                    reached_by[follower.index()] = number;
                    stack.push(follower);
                }
            }
        }
        is_kept[number] = reached_by[goal] != number;
    }
    candidates.into_iter().zip(is_kept).filter_map(|(wait, is_kept)| is_kept.then_some(wait)).collect()
}
