//! A working copy of one primitive's scores. Other primitives see the changes only after a commit.

use super::rows::{ABSENT, ban};
use super::{Adjustment, Placer};
use crate::config::{INFINITY, NodeIdx, ResourceIdx};
use crate::lower::Source;

/// The uncommitted scores of one primitive, indexed by node.
pub struct Draft {
    pub primitive: ResourceIdx,
    row: Vec<i32>,
    /// Recorded only for a watched primitive.
    adjustments: Option<Vec<Adjustment>>,
}

impl Draft {
    pub fn row(&self) -> &[i32] {
        &self.row
    }

    /// The only way in which a primitive's scores change, so that every change can be explained.
    pub fn change(&mut self, source: &Source, edit: impl FnOnce(&mut [i32])) {
        let Some(adjustments) = &mut self.adjustments else { return edit(&mut self.row) };
        let before = self.row.clone();
        edit(&mut self.row);
        for (node, (&old, &new)) in (0..).map(NodeIdx).zip(before.iter().zip(&self.row)) {
            if old != new {
                let score = if new.abs() >= INFINITY || old == ABSENT { new } else { new - old };
                adjustments.push(Adjustment { unit: self.primitive, node, score, source: source.clone() });
            }
        }
    }

    /// Unlike other bans, this one shows on nodes that never were candidates.
    pub fn ban_everywhere(&mut self, source: &Source) {
        self.change(source, |row| row.fill(-INFINITY));
    }

    pub fn ban_where(&mut self, source: &Source, is_banned: impl Fn(NodeIdx) -> bool) {
        self.change(source, |row| {
            let cells = (0..).map(NodeIdx).zip(row);
            cells.filter(|(node, _)| is_banned(*node)).for_each(|(_, cell)| *cell = ban(*cell));
        });
    }
}

impl Placer<'_> {
    pub(super) fn draft(&self, primitive: ResourceIdx) -> Draft {
        Draft {
            primitive,
            row: self.rows[primitive].to_vec(),
            adjustments: self.report.watches(primitive).then(Vec::new),
        }
    }

    pub(super) fn commit(&mut self, draft: Draft) {
        self.rows[draft.primitive].copy_from_slice(&draft.row);
        self.report.adjustments.extend(draft.adjustments.into_iter().flatten());
    }

    /// Edits a draft of the primitive's scores, and commits it.
    pub(super) fn edit_scores(&mut self, primitive: ResourceIdx, edit: impl FnOnce(&Self, &mut Draft)) {
        let mut draft = self.draft(primitive);
        edit(self, &mut draft);
        self.commit(draft);
    }

    pub(super) fn ban_where(
        &mut self,
        rsc: ResourceIdx,
        source: &Source,
        is_banned: impl Fn(NodeIdx) -> bool,
    ) {
        self.edit_scores(rsc, |_, draft| draft.ban_where(source, is_banned));
    }
}
