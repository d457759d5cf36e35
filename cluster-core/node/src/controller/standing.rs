//! `last_man_standing`: drops lost nodes from the expected votes after a time, and restores those that return.
//!
//! Each change is sequenced twice. After the first entry, quorum needs both the old and the new count. The second,
//! after which the new count is enough, follows when all members have the first and their disks have the view.
//! Otherwise a node that is cut off or loses power in between could form a second quorum by the old count.

use super::{Awaiting, Context, Controller, Effect, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::quorum::standing::{self, Change};
use crate::replica::entry::Entry;
use std::collections::BTreeSet;

impl Controller {
    /// `None` if no change is due, or if it waits for the members' receipts or disks.
    pub(super) fn standing_deadline(&self, cx: &Reads) -> Option<u64> {
        self.next_standing(cx).map(|(at, _)| at)
    }

    /// When the next change is due, and the nodes whose votes count after it.
    fn next_standing(&self, cx: &Reads) -> Option<(u64, BTreeSet<NodeId>)> {
        let view =
            cx.view().filter(|view| view.dc == cx.me() && !planted!(cx.config, IgnoresLastManStanding))?;
        let change = standing::change(&cx.config, cx.quorum_memory(), &view.quorum, &view.ids())?;
        let is_persisted = || cx.members_not_durable(view).is_empty();
        cover!(StandingAwaitsDisks, self.term.standing.is_some() && !is_persisted());
        let must_wait = self.term.standing.is_some_and(|first| !self.all_have(cx, first) || !is_persisted());
        if must_wait || cx.quorum_lost() {
            return None;
        }
        let installed_at = cx.installed_at();
        Some(match change {
            Change::TakeBack(nodes) => (installed_at, nodes),
            Change::GiveUp(nodes) => (installed_at + cx.config.corosync.quorum.window_ms(), nodes),
        })
    }

    /// Sequences the first or the second entry of a change that is due.
    pub(super) fn tick_standing(&mut self, cx: &mut Context) {
        let Some((_, nodes)) = self.next_standing(cx).filter(|(at, _)| cx.now.mono_ms >= *at) else { return };
        self.term.standing = None;
        let is_second_entry = cx.quorum_memory().next_standing == nodes;
        if is_second_entry {
            cx.sequence(Entry::Standing { nodes });
        } else {
            cx.emit(Effect::SequenceConfirmed(Entry::Standing { nodes }, Awaiting::Standing));
        }
    }
}
