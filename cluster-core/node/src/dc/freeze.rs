//! no-quorum-policy=freeze: a part of the cluster without quorum goes on with what it has, and recovers
//! that, but begins nothing else.
//!
//! The scheduler takes a resource for active where a probe has failed, and would recover it. Without
//! quorum that is no ground to start anything: the others may run it.

use crate::replica::status::{History, Part, Status};
use crate::{Bug, Node};
use std::collections::BTreeSet;

impl Node {
    fn is_frozen(&self) -> bool {
        let freeze = self.options().no_quorum_policy() == rhapsody_cib::NoQuorumPolicy::Freeze;
        freeze && !self.quorate() && !self.has_bug(Bug::Thaws)
    }

    /// Who has started since, and has not been with a quorum, is down for all that the others know: they would not
    /// fence it before they take over. So nothing moves there; for the scheduler it is in standby.
    pub(super) fn spare_newcomers(&self, status: &mut Status) {
        let works = |part: &Part| part.resources.values().any(|h| h.class != "stonith" && h.shows_active());
        if !self.is_frozen() || !status.parts.values().any(|part| part.member && works(part)) {
            return;
        }
        for (id, part) in status.parts.iter_mut().filter(|(_, part)| part.member && !works(part)) {
            if !self.net.rows.get(id).is_some_and(|row| row.beacon.counted) {
                part.set_attribute("standby", Some("on"));
            }
        }
    }

    /// Resources that no member is known to have had.
    pub(super) fn frozen_resources(&self) -> BTreeSet<String> {
        let Some(view) = self.view().filter(|_| self.is_frozen()) else {
            return BTreeSet::new();
        };
        let parts = self.replica.status.parts.iter().filter(|(id, _)| view.members.contains_key(id));
        let histories: Vec<_> = parts.flat_map(|(_, part)| &part.resources).collect();
        // What was sent to a node on the other side is the others' now.
        let has_left = |history: &History| {
            let target = history.departure().and_then(|to| self.id_of(&to.migration.as_ref()?.1));
            target.is_some_and(|target| !view.members.contains_key(&target))
        };
        let had: BTreeSet<&String> =
            histories.iter().filter(|(_, h)| h.shows_active() && !has_left(h)).map(|(id, _)| *id).collect();
        histories.iter().map(|(id, _)| *id).filter(|id| !had.contains(id)).cloned().collect()
    }
}
