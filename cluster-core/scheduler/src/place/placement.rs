//! The result of placement: where each primitive belongs, and in which role.

use super::ScoreLine;
use super::rows::Rows;
use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::lower::Source;
use std::ops::Index;

/// The node and role of every primitive.
#[derive(Debug, Clone)]
pub struct Placement {
    /// One for each resource; collections are nowhere.
    pub(super) placed: Vec<Placed>,
    pub(super) rows: Rows,
    pub(super) usable: Vec<bool>,
    /// The primitives that got a node, in that order.
    pub order: Vec<ResourceIdx>,
    /// Empty unless the options ask for them.
    pub scores: Vec<ScoreLine>,
    /// The changes that placement made to the scores of the watched primitives, beyond their preferences.
    pub adjustments: Vec<Adjustment>,
}

/// The node and role that placement has chosen for one primitive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placed {
    /// `None` if the primitive is to be stopped. An unmanaged primitive has the node on which it is active.
    pub node: Option<NodeIdx>,
    /// `Stopped` exactly when there is no node. `Unpromoted` and `Promoted` only in a promotable clone.
    pub role: Role,
    /// Only in a promotable clone.
    pub promotion_score: Option<i32>,
}

/// An amount that placement has added to the score of a primitive on a node, and its reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Adjustment {
    /// The primitive whose score was changed.
    pub unit: ResourceIdx,
    pub node: NodeIdx,
    pub score: i32,
    pub source: Source,
}

impl Placed {
    pub const NOWHERE: Placed = Placed { node: None, role: Role::Stopped, promotion_score: None };
}

impl Placement {
    /// The final score; `None` if the node never was a candidate for the resource.
    pub fn score(&self, resource: ResourceIdx, node: NodeIdx) -> Option<i32> {
        self.rows.get(resource, node)
    }

    /// Whether the node can run resources after the transition. A remote node can if its connection is placed.
    pub fn is_usable(&self, node: NodeIdx) -> bool {
        self.usable[node.index()]
    }
}

impl Index<ResourceIdx> for Placement {
    type Output = Placed;

    fn index(&self, primitive: ResourceIdx) -> &Placed {
        &self.placed[primitive.index()]
    }
}
