//! The members of the views that this process has promised last.
//!
//! A quorate view without a node needs the promise of a member of each quorum. So members that have promised no such
//! view can still renew that node's watchdog lease during a long view change.

use super::view::ViewId;
use super::{Cluster, Members};
use crate::NodeId;
use std::collections::{BTreeSet, VecDeque};

const REMEMBERED: usize = 32;

#[derive(Default)]
pub(super) struct Promises(VecDeque<(ViewId, BTreeSet<NodeId>)>);

impl Promises {
    pub fn add(&mut self, view: ViewId, members: &Members) {
        if self.0.len() == REMEMBERED {
            self.0.pop_front();
        }
        self.0.push_back((view, members.keys().copied().collect()));
    }

    fn all_include(&self, node: NodeId, since: ViewId) -> bool {
        let first = self.0.iter().position(|(view, _)| *view == since);
        first.is_some_and(|first| self.0.range(first..).all(|(_, members)| members.contains(&node)))
    }
}

impl Cluster<'_> {
    /// Whether this process has promised the view `since`, and after it no view without `node`.
    pub fn has_promised_only_with(&self, node: NodeId, since: ViewId) -> bool {
        self.membership.promises.all_include(node, since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_without_a_node_excludes_it_for_all_earlier_views() {
        let view = |counter| ViewId { counter, proposer: 1 };
        let mut promises = Promises::default();
        for (counter, members) in [(1, &[1, 2, 3][..]), (2, &[1, 2]), (4, &[1, 2, 3])] {
            promises.add(view(counter), &members.iter().map(|id| (*id, 1)).collect());
        }
        assert!(promises.all_include(2, view(1)) && promises.all_include(3, view(4)));
        assert!(!promises.all_include(3, view(1)));
        assert!(!promises.all_include(2, view(3)), "an earlier process may have promised anything after it");
    }
}
