//! Lives are numbered by the clock and by a file. A machine that has lost the file and whose clock is behind, or was
//! ahead once, begins one that the others take for long past. They tell it, and it begins another.

use crate::{Bug, Exit, Incarnation, Node, NodeId};
use std::collections::BTreeMap;

impl Node {
    /// For the beacon: of those who beat in an earlier life than is known here, that later one.
    pub(super) fn later_lives(&self) -> BTreeMap<NodeId, Incarnation> {
        let beating = self.net.rows.get(&self.me()).into_iter().flat_map(|own| &own.hears);
        let later = |id: &NodeId| {
            let in_status = self.replica.status.parts.get(id).map(|part| part.incarnation);
            let known = in_status.max(self.channels.get(id).map(|channel| channel.peer()))?;
            (known > self.net.rows.get(id)?.beacon.incarnation).then_some((*id, known))
        };
        self.net.later_lives.clone().into_iter().chain(beating.filter_map(later)).collect()
    }

    pub(super) fn outlive_what_is_known(&mut self) {
        let known = self.net.rows.values().filter_map(|row| row.beacon.later_lives.get(&self.me())).max();
        if let Some(&life) = known.filter(|life| **life > self.config.incarnation)
            && !self.has_bug(Bug::StaysInThePast)
        {
            self.exit(Exit::Outlive(life));
        }
    }
}
