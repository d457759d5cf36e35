//! Supports provisional recoveries, which only members of version 0.2.0 announce.
//!
//! Such a member marks the recovery from an early monitor as provisional, until it is complete or the regular monitor
//! was due. It relies on the DC not to count the failures of that recovery.

use super::Replicated;
use super::status::NodeState;
use crate::resources::base;
use crate::resources::relations::families;
use std::ops::Bound;

/// The prefix of a node attribute that is named after the failed resource. Its value is the end of the provisional
/// period, on that node's monotonic clock.
pub(crate) const PROVISIONAL: &str = "#provisional-";

impl NodeState {
    /// The resources in a provisional recovery, each with the end of its period.
    pub(crate) fn provisional(&self) -> impl Iterator<Item = (&str, u64)> {
        let attributes = self.attributes.range::<str, _>((Bound::Included(PROVISIONAL), Bound::Unbounded));
        attributes.map_while(|(name, end)| Some((name.strip_prefix(PROVISIONAL)?, end.parse().unwrap_or(0))))
    }
}

impl Replicated<'_> {
    /// Whether the resource is in a provisional recovery. That includes the resources that are ordered with the failed
    /// one, because they are restarted with it.
    pub fn is_provisional(&self, resource: &str) -> bool {
        let members = self.status().nodes.values().filter(|state| state.member);
        let mut failed = members.flat_map(NodeState::provisional).peekable();
        if failed.peek().is_none() {
            return false;
        }
        let families = families(self.cib());
        failed.any(|(id, _)| families.get(base(id)) == families.get(base(resource)))
    }
}
