//! The one of a pair that stays has nobody to tell its next process that the other has gone in order or was
//! fenced. That is kept until the other is heard again, or this one stops.

use crate::replica::status::Part;
use crate::{Node, NodeId, Output, kept};
use std::collections::BTreeMap;

const PARTNER_DOWN: &str = "partner-down";

impl Node {
    /// The other one, where there are two.
    pub(crate) fn partner(&self) -> Option<NodeId> {
        let [one, other] = &self.config.corosync.nodes[..] else { return None };
        Some(if one.id == self.me() { other.id } else { one.id })
    }

    pub(crate) fn keep_that_partner_is_down(&mut self) {
        let Some(id) = self.partner() else { return };
        let life = self.channels.get(&id).map_or(0, |channel| channel.peer());
        let is_down = |part: &&Part| !part.member && !part.away && !part.expected && part.incarnation >= life;
        let value = self.replica.status.parts.get(&id).filter(is_down).map(|part| kept::write(&(id, part)));
        self.put(Output::Remember { key: PARTNER_DOWN.to_owned(), value });
    }

    pub(crate) fn restore_partner(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        let down = remembered.get(PARTNER_DOWN).filter(|_| self.config.corosync.nodes.len() == 2);
        self.replica.status.parts.extend(down.and_then(|value| kept::read::<(NodeId, Part)>(value)));
    }
}
