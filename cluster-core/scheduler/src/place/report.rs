//! The optional output of placement: the lines of `simulate --show-scores` and `--show-utilization`, and the changes
//! to the scores of watched units.

use super::rows::ABSENT;
use super::{Adjustment, Placer};
use crate::Options;
use crate::config::{Kind, NodeIdx, ResourceIdx};
use smol_str::SmolStr;

/// The labels are part of `crm_simulate`'s output, which programs read.
pub const UTILIZATION_FUNCTION: &str = "pcmk__assign_resource";

fn label(kind: &Kind) -> &'static str {
    match kind {
        Kind::Primitive(_) => "pcmk__primitive_assign",
        Kind::Group(_) => "pcmk__group_assign",
        Kind::Clone(_) => "pcmk__clone_assign",
        Kind::Bundle(_) => "pcmk__bundle_assign",
    }
}

pub type Amounts = Vec<(SmolStr, i64)>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScoreLine {
    Allocation { function: &'static str, resource: SmolStr, node: SmolStr, score: i32 },
    Promotion { resource: SmolStr, node: Option<SmolStr>, score: i32 },
    Capacity { comment: &'static str, node: SmolStr, amounts: Amounts },
    Utilization { resource: SmolStr, node: SmolStr, amounts: Amounts },
}

pub struct Report<'a> {
    show_scores: bool,
    show_utilization: bool,
    watched: &'a [ResourceIdx],
    pub lines: Vec<ScoreLine>,
    pub adjustments: Vec<Adjustment>,
}

impl<'a> Report<'a> {
    pub fn new(options: &Options, watched: &'a [ResourceIdx]) -> Report<'a> {
        let Options { show_scores, show_utilization, .. } = *options;
        Report { show_scores, show_utilization, watched, lines: Vec::new(), adjustments: Vec::new() }
    }

    pub fn watches(&self, unit: ResourceIdx) -> bool {
        self.watched.contains(&unit)
    }
}

impl Placer<'_> {
    pub(super) fn report_unit(&mut self, unit: ResourceIdx) {
        if self.report.show_scores {
            self.report_row(unit, label(&self.config[unit].kind));
        }
    }

    pub(super) fn report_collection(&mut self, collection: ResourceIdx) {
        if self.report.show_scores {
            for part in self.config.subtree(collection).filter(|&part| !self.config[part].is_removed()) {
                self.report_row(part, label(&self.config[collection].kind));
            }
        }
    }

    fn report_row(&mut self, rsc: ResourceIdx, function: &'static str) {
        let cells = self.config.nodes.iter().zip(&self.rows[rsc]).filter(|&(_, &score)| score != ABSENT);
        self.report.lines.extend(cells.map(|(node, &score)| ScoreLine::Allocation {
            function,
            resource: self.config[rsc].id.clone(),
            node: node.name.clone(),
            score,
        }));
    }

    pub(super) fn report_promotion(&mut self, instance: ResourceIdx, node: Option<NodeIdx>, score: i32) {
        if self.report.show_scores {
            let (resource, node) =
                (self.config[instance].id.clone(), node.map(|node| self.config[node].name.clone()));
            self.report.lines.push(ScoreLine::Promotion { resource, node, score });
        }
    }

    pub(super) fn report_capacities(&mut self, comment: &'static str) {
        if self.report.show_utilization {
            self.report.lines.extend(self.config.node_indices().map(|node| ScoreLine::Capacity {
                comment,
                node: self.config[node].name.clone(),
                amounts: self.capacities.free_on(node),
            }));
        }
    }

    pub(super) fn report_utilization(&mut self, unit: ResourceIdx, node: NodeIdx) {
        if self.report.show_utilization {
            self.report.lines.push(ScoreLine::Utilization {
                resource: self.config[unit].id.clone(),
                node: self.config[node].name.clone(),
                amounts: self.capacities.needed_by(unit),
            });
        }
    }
}
