//! Finds and reports steps that wait for each other.

use super::Graph;
use crate::Issue;
use crate::plan::PlanContext;
use crate::precedence::{Precedence, Precedences};
use crate::steps::{StepIdx, Steps};
use rhapsody_xml::Document;
use rustc_hash::FxHashSet;

/// The limit of reported cycles. More would not help to find the mistake.
const MAX_REPORTED_CYCLES: usize = 8;

/// Warns about each cycle, naming the constraints that are part of it, or else its resources.
pub fn cycles(ctx: PlanContext, steps: &Steps, precedences: &Precedences, graph: &Graph) -> Vec<Issue> {
    let mut issues = Vec::new();
    for cycle in find_cycles(graph) {
        let constraint_ids = constraints_in(ctx.input.doc, precedences, &cycle);
        if constraint_ids.is_empty() {
            let resources = cycle.iter().filter_map(|&step| graph.step(steps, step).resource);
            issues.push(warning("resources", resources.map(|rsc| ctx.config[rsc].id.as_str()).collect()));
        } else {
            issues.push(warning("order constraints", constraint_ids));
        }
    }
    issues.dedup();
    issues
}

/// The ids of the constraints from which a wait of the cycle comes.
fn constraints_in<'a>(doc: &'a Document, precedences: &Precedences, cycle: &[StepIdx]) -> Vec<&'a str> {
    let awaited = cycle.iter().copied().cycle().skip(1);
    let edges: FxHashSet<(StepIdx, StepIdx)> = awaited.zip(cycle.iter().copied()).collect();
    let is_in_cycle = |wait: &Precedence| edges.contains(&(wait.before, wait.after));
    precedences
        .sources
        .iter()
        .filter(|source| precedences.waits[source.waits.clone()].iter().any(is_in_cycle))
        .filter_map(|source| doc.attr(source.constraint, "id"))
        .collect()
}

fn warning(subject: &str, mut ids: Vec<&str>) -> Issue {
    ids.sort_unstable();
    ids.dedup();
    let text =
        format!("Actions wait for each other and cannot be done; see the {subject} '{}'", ids.join("', '"));
    Issue::warning(ids.first().copied().unwrap_or_default(), text)
}

#[derive(Clone, Copy, PartialEq)]
enum Visit {
    Never,
    OnPath,
    Finished,
}

/// A step on the path of the depth-first search.
struct Frame {
    step: StepIdx,
    /// The position of the input that is visited next.
    next_input: usize,
}

/// Cycles, each as a list of steps of which every one waits for the next.
fn find_cycles(graph: &Graph) -> Vec<Vec<StepIdx>> {
    let mut visits = vec![Visit::Never; graph.capacity()];
    let mut path: Vec<Frame> = Vec::new();
    let mut cycles: Vec<Vec<StepIdx>> = Vec::new();
    for root in graph.actions() {
        if visits[root.index()] == Visit::Never {
            path.push(Frame { step: root, next_input: 0 });
        }
        while let Some(frame) = path.last_mut() {
            visits[frame.step.index()] = Visit::OnPath;
            let Some(&input) = graph.inputs(frame.step).get(frame.next_input) else {
                visits[frame.step.index()] = Visit::Finished;
                path.pop();
                continue;
            };
            frame.next_input += 1;
            match visits[input.index()] {
                Visit::Never => path.push(Frame { step: input, next_input: 0 }),
                Visit::OnPath if cycles.len() < MAX_REPORTED_CYCLES => {
                    let steps = path.iter().map(|frame| frame.step);
                    cycles.push(steps.skip_while(|&step| step != input).collect());
                }
                Visit::OnPath | Visit::Finished => {}
            }
        }
    }
    cycles
}
