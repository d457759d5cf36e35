//! The result of placement: where each unit belongs, and in which role.

use crate::model::{NodeId, UnitId};
use rhapsody_cib::{Role, Score};
use std::ops::Index;

/// The node and role of every unit.
#[derive(Debug, Clone, Default)]
pub struct Placement {
    /// Indexed by [`UnitId`].
    pub(super) units: Vec<Placed>,
    /// The units in the order in which they were placed.
    pub order: Vec<UnitId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placed {
    /// `None`: it shall not run. A unit that is left alone has the node where it is active.
    pub node: Option<NodeId>,
    /// `Stopped` exactly when there is no node. `Unpromoted` and `Promoted` only in a promotable clone.
    pub role: Role,
    /// Only in a promotable clone.
    pub promotion_score: Option<Score>,
}

impl Placed {
    pub const NOWHERE: Placed = Placed { node: None, role: Role::Stopped, promotion_score: None };
}

impl Index<UnitId> for Placement {
    type Output = Placed;

    fn index(&self, unit: UnitId) -> &Placed {
        &self.units[unit.index()]
    }
}
