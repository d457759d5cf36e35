//! Ends a transition whose input has changed.
//!
//! The scheduler is called again at once, so that no service waits for the operations of another. The operations in
//! flight go on, and [hold back](super::related) only their own families.

use super::{Context, Controller, Phase, Reads};
use crate::resources::attribute_readers::Concern;
use rhapsody_protocol::EventData;

/// For this long after a change, the family of an operation in flight waits for a decision that knows its result.
pub(super) const DRAIN_MS: u64 = 1000;

impl Controller {
    /// Called when the CIB has changed in a way that the transition does not expect, and that may concern any action.
    pub(crate) fn abort_transition(&mut self, cx: &mut Context, why: &str) {
        self.abort_for(cx, &Concern::GENERAL, why);
    }

    /// Like [`abort_transition`](Self::abort_transition), for a change that concerns only some resources.
    pub(super) fn abort_for(&mut self, cx: &mut Context, concern: &Concern, why: &str) {
        for op in self.term.in_flight.values_mut() {
            op.drains_until.get_or_insert(cx.now.mono_ms + DRAIN_MS);
        }
        self.invalidate_for(concern);
        self.replace_transition(cx, why);
    }

    /// Ends the running transition for a newer one. Its operations are not drained, or the end of each drain would
    /// begin further ones.
    pub(super) fn replace_transition(&mut self, cx: &mut Context, why: &str) {
        self.schedule_again(cx);
        match std::mem::take(&mut self.phase) {
            Phase::Running(running) => {
                let number = running.runner.number;
                cx.event(
                    format!("transition {number} aborted: {why}"),
                    EventData::TransitionAborted { transition: number, reason: why.to_owned() },
                );
                self.owed.take_over(cx, running.runner);
            }
            phase => self.phase = phase,
        }
    }

    /// Marks a transition that is being computed as stale. A running transition is not affected.
    pub(super) fn invalidate_schedule(&mut self) {
        self.invalidate_for(&Concern::GENERAL);
    }

    pub(super) fn invalidate_for(&mut self, concern: &Concern) {
        if let Phase::Scheduling { changed, .. } = &mut self.phase {
            changed.add(concern);
        }
    }

    /// Has the scheduler run again soon. A short transition may end first.
    pub(super) fn schedule_again(&mut self, cx: &Reads) {
        self.term.dirty_since.get_or_insert(cx.now.mono_ms);
    }
}
