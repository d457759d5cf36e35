//! The brief resource list (`crm_mon -b`), which counts primitives by agent and node.

use super::Line;
use crate::types::Resource;
use std::collections::BTreeMap;

/// Whether a list also counts the inactive resources.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Totals {
    /// Each line has the total for its agent, as in `2/3`. Agents without an active resource are listed too.
    Shown,
    Hidden,
}

/// The number of resources with one agent: in total, and active on each node.
#[derive(Default)]
struct Count<'a> {
    total: usize,
    active_by_node: BTreeMap<&'a str, usize>,
}

fn counts_by_agent<'a>(resources: impl Iterator<Item = &'a Resource>) -> BTreeMap<&'a str, Count<'a>> {
    let mut agents: BTreeMap<&str, Count> = BTreeMap::new();
    for rsc in resources {
        let count = agents.entry(&rsc.agent).or_default();
        count.total += 1;
        if let Some(node) = rsc.nodes.first().filter(|_| rsc.active) {
            *count.active_by_node.entry(&node.name).or_default() += 1;
        }
    }
    agents
}

/// One line for each agent and node.
pub fn list<'a>(resources: impl Iterator<Item = &'a Resource>, totals: Totals) -> Vec<Line> {
    let mut lines = Vec::new();
    for (agent, count) in counts_by_agent(resources) {
        let out_of = if totals == Totals::Shown { format!("/{}", count.total) } else { String::new() };
        for (node, active) in &count.active_by_node {
            lines.push(Line::new(format!("{active}{out_of}\t({agent}):\tActive {node}")));
        }
        if totals == Totals::Shown && count.active_by_node.is_empty() {
            lines.push(Line::new(format!("0{out_of}\t({agent}):\tActive")));
        }
    }
    lines
}

/// The brief list of one node's resources, without the node's name.
pub fn on_node<'a>(resources: impl Iterator<Item = &'a Resource>) -> Vec<Line> {
    let active = resources.filter(|rsc| rsc.active);
    let line = |(agent, count): (&str, Count)| Line::new(format!("{}\t({agent}):\tActive ", count.total));
    counts_by_agent(active).into_iter().map(line).collect()
}
