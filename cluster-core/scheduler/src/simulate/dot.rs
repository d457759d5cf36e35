//! Renders the transition in Graphviz's DOT language.
//!
//! Green steps run, red ones are required but blocked, and blue ones are not required. Pseudo-actions have orange
//! text.

use crate::export::{Exporter, key};
use crate::plan::{Plan, PlanContext};
use crate::steps::{Need, StepIdx};
use rhapsody_transition::ActionKind;
use std::collections::BTreeSet;
use std::fmt::Write;

/// With `all_actions`, steps that are not required are drawn too.
pub fn write(ctx: PlanContext, plan: &Plan, all_actions: bool) -> String {
    let (graph, exporter) = (&plan.graph, Exporter::new(ctx, plan));
    let is_required = |at: StepIdx| plan.steps[at].need != Need::Never && plan.resolution.is_required(at);
    let is_drawn = |at: StepIdx| all_actions || graph.runs(at) || is_required(at);
    let is_pseudo = |at| exporter.heading(at).kind == ActionKind::Pseudo;
    let label = |at| {
        let step = graph.step(&plan.steps, at);
        let text = match (key(ctx, &plan.steps, step), step.node.map(|node| &ctx.config[node].name)) {
            (key, Some(node)) => format!("{key} {node}"),
            (key, None) if is_pseudo(at) => key,
            (key, None) => format!("{key} <none>"),
        };
        format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
    };

    let mut out = String::from(" digraph \"g\" {\n");
    for at in (0..graph.capacity() as u32).map(StepIdx).filter(|&at| is_drawn(at)) {
        let (style, color) = if graph.runs(at) {
            ("bold", "green")
        } else if is_required(at) {
            ("dashed", "red")
        } else {
            ("dashed", "blue")
        };
        let font = if is_pseudo(at) { "orange" } else { "black" };
        let _ = writeln!(out, "{} [ style={style} color=\"{color}\" fontcolor=\"{font}\"]", label(at));
    }
    let graph_edges =
        graph.actions().flat_map(|after| graph.inputs(after).iter().map(move |&before| (after, before)));
    let candidate_edges = plan.waits.iter().map(|wait| (wait.after, wait.before));
    let edges: BTreeSet<_> = graph_edges
        .chain(candidate_edges)
        .filter(|&(after, before)| is_drawn(after) && is_drawn(before))
        .collect();
    for (after, before) in edges {
        let style = if graph.runs(before) && graph.runs(after) { "bold" } else { "dashed" };
        let _ = writeln!(out, "{} -> {} [ style = {style}]", label(before), label(after));
    }
    out.push_str("}\n");
    out
}
