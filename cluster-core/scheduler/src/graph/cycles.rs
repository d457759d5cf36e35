//! Detects cycles among the waits of steps.

use super::Graph;
use crate::Issue;
use crate::plan::PlanContext;
use crate::precedence::{Precedence, Precedences};
use crate::resolve::Adjacency;
use crate::steps::{StepIdx, Steps};
use rustc_hash::FxHashSet;

/// Goes through the candidate waits in order, and drops each that is part of a cycle.
pub(super) fn without_cycles(
    size: usize,
    waits: &[Precedence],
    candidates: Vec<Precedence>,
) -> Vec<Precedence> {
    if candidates.is_empty() {
        return candidates;
    }
    let followers = Adjacency::new(size, waits.iter().map(|wait| (wait.before.index(), wait.after)));
    let weak = Adjacency::new(
        size,
        candidates.iter().enumerate().map(|(number, wait)| (wait.before.index(), number)),
    );
    let mut is_kept = vec![true; candidates.len()];
    // For each step, the last candidate whose search has reached it. That saves clearing a set for each search.
    let mut seen_in = vec![usize::MAX; size];
    for (round, candidate) in candidates.iter().enumerate() {
        let mut stack = vec![candidate.after];
        while let Some(at) = stack.pop().filter(|_| seen_in[candidate.before.index()] != round) {
            let remaining = weak.of(at.index()).iter().filter(|&&number| is_kept[number]);
            let next = followers
                .of(at.index())
                .iter()
                .copied()
                .chain(remaining.map(|&number| candidates[number].after));
            stack.extend(next.filter(|step| std::mem::replace(&mut seen_in[step.index()], round) != round));
        }
        is_kept[round] = seen_in[candidate.before.index()] != round;
    }
    candidates.into_iter().zip(is_kept).filter_map(|(wait, is_kept)| is_kept.then_some(wait)).collect()
}

/// Names each constraint that is part of a cycle, or else the resources in it.
pub fn cycles(ctx: PlanContext, steps: &Steps, precedences: &Precedences, graph: &Graph) -> Vec<Issue> {
    let doc = ctx.input.doc;
    let describe = |cycle: Vec<StepIdx>| {
        let edges: FxHashSet<(StepIdx, StepIdx)> =
            cycle.iter().copied().cycle().skip(1).zip(cycle.iter().copied()).collect();
        let is_in_cycle = |wait: &Precedence| edges.contains(&(wait.before, wait.after));
        let sources = precedences
            .sources
            .iter()
            .filter(|(_, waits)| precedences.waits[waits.clone()].iter().any(is_in_cycle));
        let mut ids: Vec<&str> = sources.filter_map(|&(constraint, _)| doc.attr(constraint, "id")).collect();
        let subject = if ids.is_empty() { "resources" } else { "order constraints" };
        if ids.is_empty() {
            let resources = cycle.iter().filter_map(|&at| graph.step(steps, at).resource);
            ids.extend(resources.map(|rsc| ctx.config[rsc].id.as_str()));
        }
        ids.sort_unstable();
        ids.dedup();
        let text = format!(
            "Actions wait for each other and cannot be done; see the {subject} '{}'",
            ids.join("', '")
        );
        Issue::warning(ids.first().copied().unwrap_or_default(), text)
    };
    let mut issues: Vec<Issue> = find_cycles(graph).into_iter().map(describe).collect();
    issues.dedup();
    issues
}

/// The limit of reported cycles. More would not help to find the mistake.
const MAX_REPORTED_CYCLES: usize = 8;

/// Cycles, each as a list of steps of which every one waits for the next.
fn find_cycles(graph: &Graph) -> Vec<Vec<StepIdx>> {
    #[derive(Clone, Copy, PartialEq)]
    enum Visit {
        Never,
        OnPath,
        Finished,
    }
    let mut visits = vec![Visit::Never; graph.capacity()];
    let (mut path, mut cycles): (Vec<(StepIdx, usize)>, _) = (Vec::new(), Vec::new());
    for root in graph.actions() {
        if visits[root.index()] == Visit::Never {
            path.push((root, 0));
        }
        while let Some((at, next)) = path.last_mut() {
            visits[at.index()] = Visit::OnPath;
            let Some(&input) = graph.inputs(*at).get(*next) else {
                visits[at.index()] = Visit::Finished;
                path.pop();
                continue;
            };
            *next += 1;
            match visits[input.index()] {
                Visit::Never => path.push((input, 0)),
                Visit::OnPath if cycles.len() < MAX_REPORTED_CYCLES => {
                    cycles
                        .push(path.iter().map(|&(step, _)| step).skip_while(|&step| step != input).collect());
                }
                Visit::OnPath | Visit::Finished => {}
            }
        }
    }
    cycles
}
