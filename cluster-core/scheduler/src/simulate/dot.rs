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
    let drawing = Drawing { ctx, plan, exporter: Exporter::new(ctx, plan), all_actions };
    let mut out = String::from(" digraph \"g\" {\n");
    drawing.write_steps(&mut out);
    drawing.write_waits(&mut out);
    out.push_str("}\n");
    out
}

struct Drawing<'a> {
    ctx: PlanContext<'a>,
    plan: &'a Plan,
    exporter: Exporter<'a>,
    all_actions: bool,
}

impl Drawing<'_> {
    fn write_steps(&self, out: &mut String) {
        let graph = &self.plan.graph;
        for step in (0..graph.capacity() as u32).map(StepIdx).filter(|&step| self.is_drawn(step)) {
            let (style, color) = if graph.runs(step) {
                ("bold", "green")
            } else if self.is_required(step) {
                ("dashed", "red")
            } else {
                ("dashed", "blue")
            };
            let font_color = if self.is_pseudo(step) { "orange" } else { "black" };
            let label = self.label(step);
            let _ = writeln!(out, "{label} [ style={style} color=\"{color}\" fontcolor=\"{font_color}\"]");
        }
    }

    /// Draws the waits of the graph, and those of the candidate steps that do not run.
    fn write_waits(&self, out: &mut String) {
        let graph = &self.plan.graph;
        let graph_edges =
            graph.actions().flat_map(|after| graph.inputs(after).iter().map(move |&before| (after, before)));
        let candidate_edges = self.plan.waits.iter().map(|wait| (wait.after, wait.before));
        // The set removes duplicates, and sorts the edges by the step that waits.
        let edges: BTreeSet<_> = graph_edges
            .chain(candidate_edges)
            .filter(|&(after, before)| self.is_drawn(after) && self.is_drawn(before))
            .collect();
        for (after, before) in edges {
            let style = if graph.runs(before) && graph.runs(after) { "bold" } else { "dashed" };
            let _ = writeln!(out, "{} -> {} [ style = {style}]", self.label(before), self.label(after));
        }
    }

    /// The step's key and node, as a quoted DOT identifier.
    fn label(&self, index: StepIdx) -> String {
        let step = self.plan.graph.step(&self.plan.steps, index);
        let key = key(self.ctx, &self.plan.steps, step);
        let text = match step.node {
            Some(node) => format!("{key} {}", self.ctx.config[node].name),
            None if self.is_pseudo(index) => key,
            None => format!("{key} <none>"),
        };
        format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
    }

    fn is_drawn(&self, step: StepIdx) -> bool {
        self.all_actions || self.plan.graph.runs(step) || self.is_required(step)
    }

    fn is_required(&self, step: StepIdx) -> bool {
        self.plan.steps[step].need != Need::Never && self.plan.resolution.is_required(step)
    }

    fn is_pseudo(&self, step: StepIdx) -> bool {
        self.exporter.heading(step).kind == ActionKind::Pseudo
    }
}
