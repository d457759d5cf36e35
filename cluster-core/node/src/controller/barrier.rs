//! Holds back what could build on outdated status, at the start of a view.
//!
//! A view begins with the status that its members have flushed. But their operations go on during the view change, and a
//! member that has lost quorum even begins to stop its resources. So each member submits these changes after the install,
//! and then sends a receipt. The channel is ordered, so the DC knows the true status once it has all receipts.
//!
//! No message of a view is lost unless that view ends, so nothing has to be repeated.

use super::{Context, Controller, Effect, Reads};
use crate::NodeId;
use crate::bugs::planted;
use crate::coverage::cover;
use crate::ocf::Task;
use crate::wire::Message;
use rhapsody_transition::Action;

impl Controller {
    /// Asks the members for their receipts. A member drops the request if it has not installed the view yet, but sends
    /// its receipt unasked when it does. If that one came too early for this node, the request brings another.
    pub(super) fn raise_barrier(&mut self, cx: &mut Context) {
        let Some(view) = cx.view_id() else { return };
        self.term.unreported = cx.other_members().map(|member| (member, None)).collect();
        for &member in self.term.unreported.keys() {
            cx.send(member, Message::Have { view, number: 0 });
        }
    }

    /// Whether the action needs the true status of all members, and a receipt is missing. What deactivates a resource
    /// never waits. Neither does a fence device, because fencing may need it.
    pub(super) fn awaits_barrier(&self, action: &Action) -> bool {
        if self.term.unreported.is_empty() {
            return false;
        }
        let needs_status = match Task::of(action) {
            Task::Start | Task::Promote | Task::MigrateTo => true,
            Task::Monitor => action.interval_ms() > 0,
            task => task.is_reload(),
        };
        let waits = needs_status
            && action.resource.as_ref().is_some_and(|resource| resource.class != "stonith")
            && !planted!(StartsBeforeReceipts);
        cover!(ActionAwaitsReceipts, waits);
        waits
    }

    /// Leaves out the members whose receipts are overdue, because they hold up all starts.
    ///
    /// The time runs from when a member's heartbeats show the view. Until then its install may be on a narrow link from
    /// the proposer, which this node cannot see. The view change has its own timeout for that.
    pub(super) fn tick_barrier(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        for (&member, since) in &mut self.term.unreported {
            cover!(
                ReceiptAwaitsInstall,
                since.is_none() && now >= cx.receipt_deadline(member, cx.installed_at())
            );
            *since = since.or(cx.shows_view(member).then_some(now));
            if since.is_some_and(|since| now >= cx.receipt_deadline(member, since))
                && !cx.membership.has_left(cx, member)
            {
                cover!(MemberWithoutReceiptLeftOut);
                cx.emit(Effect::LeaveOut(member));
            }
        }
    }

    pub(super) fn barrier_deadline(&self, cx: &Reads) -> Option<u64> {
        let awaited = self.term.unreported.iter();
        let deadlines = awaited.filter_map(|(member, since)| Some(cx.receipt_deadline(*member, (*since)?)));
        deadlines.filter(|at| *at > cx.now.mono_ms).min()
    }
}

impl Reads<'_> {
    fn shows_view(&self, member: NodeId) -> bool {
        let shown = self.net().rows.get(&member).map(|row| row.beacon.view);
        shown.is_some() && shown == self.view_id().map(|view| view.advertised())
    }

    /// A receipt gets as long as a flush does, and that time runs only while no backlog advances.
    fn receipt_deadline(&self, member: NodeId, since: u64) -> u64 {
        let timeout_ms = self.lost_after_ms().max(self.token_ms() * 3 / 2);
        since.max(self.transport.progress_at(member)) + timeout_ms
    }
}
