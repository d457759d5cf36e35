//! Entries are not answered. Where the coordinator must know that all members have one, it asks for receipts.

use crate::membership::view::ViewId;
use crate::wire::Message;
use crate::{Node, NodeId};

impl Node {
    /// For the entry that was ordered last; its number.
    pub(super) fn ask_for_receipts(&mut self) -> u64 {
        let (Some(view), Some(dc)) = (self.view(), &self.dc) else { return 0 };
        let (view, members, number, me) = (view.id, view.ids(), dc.number, self.me());
        for member in members.into_iter().filter(|id| *id != me) {
            self.send(member, &Message::Have { view, number });
        }
        number
    }

    pub(crate) fn take_have(&mut self, from: NodeId, view: ViewId, number: u64) {
        if self.view_id() == Some(view) && self.membership.next_number > number {
            self.send(from, &Message::Has { view, number });
        }
    }

    pub(crate) fn take_has(&mut self, from: NodeId, view: ViewId, number: u64) {
        let is_current = self.view_id() == Some(view);
        if let Some(dc) = self.dc.as_mut().filter(|_| is_current) {
            dc.receipts.insert(from, number);
        }
    }

    /// Whether every other member has given its receipt for this entry, or for a later one.
    pub(super) fn all_have(&self, number: u64) -> bool {
        let (Some(view), Some(dc)) = (&self.membership.view, &self.dc) else { return false };
        let has = |id: &NodeId| *id == self.me() || dc.receipts.get(id).is_some_and(|last| *last >= number);
        view.members.keys().all(has)
    }
}
