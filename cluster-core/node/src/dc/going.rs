//! A node that is [away](crate::detach) is asked nothing, and what is not known to run there is started
//! elsewhere. So it may go only when all that runs there is known.

use crate::replica::entry::Entry;
use crate::{Node, NodeId};
use rhapsody_transition::Action;

impl Node {
    pub(super) fn let_go_away(&mut self) {
        let mut going = self.dc.iter().flat_map(|dc| &dc.going);
        let Some((&node, &incarnation)) = going.find(|(node, _)| self.knows_all_of(**node)) else { return };
        if let Some(dc) = &mut self.dc {
            dc.going.remove(&node);
        }
        self.order(Entry::Away { node, incarnation, away: true });
    }

    /// By a plan that knows everything, nothing there is under way, still to be found out, or half stopped.
    fn knows_all_of(&self, node: NodeId) -> bool {
        let Some(dc) = &self.dc else { return false };
        let finds_out = |action: &Action| {
            (action.is_probe() || matches!(action.task.as_str(), "migrate_from" | "stop"))
                && self.action_node(action) == Some(node)
        };
        let is_planned = match &dc.runner {
            Some(runner) => runner.aborted.is_none() && !runner.waiting().any(finds_out),
            None => dc.dirty_since.is_none() && dc.requested.is_none(),
        };
        is_planned && self.todo.is_empty() && !self.is_at_work(node)
    }
}
