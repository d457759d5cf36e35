//! Sends the notifications that aborted transitions still owe, beside the running one.
//!
//! The running transition leaves the families of those clones alone, and is replaced when one of them is free.

use super::{Context, Controller};
use crate::Output;
use crate::bugs::planted;
use crate::replica::entry::Intent;
use crate::resources::base;
use crate::transition::runner::{Occupancy, Runner};
use crate::transition::slots::Slot;
use rhapsody_transition::Action;
use std::collections::BTreeSet;

/// After this time without a result, the next transition takes over the operations and their notifications.
pub(super) const NOTIFY_DRAIN_MS: u64 = 20_000;

/// The aborted transitions that owe a notification, the oldest first.
#[derive(Default)]
pub(super) struct Owed(Vec<Aborted>);

struct Aborted {
    runner: Box<Runner>,
    /// `None` once the time is up.
    until: Option<u64>,
}

impl Owed {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn deadline(&self, now: u64) -> Option<u64> {
        self.0.iter().filter_map(|aborted| aborted.until).filter(|at| *at > now).min()
    }

    /// The primitives that await a notification.
    pub fn resources(&self) -> BTreeSet<String> {
        self.0.iter().flat_map(|aborted| aborted.runner.owed_resources()).collect()
    }

    /// Aborts a transition, and keeps it if it owes a notification.
    pub fn take_over(&mut self, cx: &mut Context, mut runner: Box<Runner>) {
        // Its notifications of these clones repeat those that are owed already, unless it fences a further node.
        let fencings: BTreeSet<&str> = self.0.iter().flat_map(|it| it.runner.begun_fencings()).collect();
        if !self.is_empty() && runner.begun_fencings().all(|key| fencings.contains(key)) {
            runner.drop_notifications(&self.resources());
        }
        runner.abort();
        if runner.owed_resources().is_empty() || planted!(DropsOwedNotifications) {
            cx.output(Output::Spent(runner));
        } else {
            self.0.push(Aborted { runner, until: Some(cx.now.mono_ms + NOTIFY_DRAIN_MS) });
        }
    }

    /// Confirms or fails the matching action in flight.
    pub fn on_result(&mut self, now: u64, has_succeeded: bool, matches: impl Fn(&Action) -> bool) {
        for Aborted { runner, until } in &mut self.0 {
            let Some(id) = runner.find_in_flight(&matches) else { continue };
            if has_succeeded {
                runner.confirm(id)
            } else {
                runner.fail(id)
            }
            *until = Some(now + NOTIFY_DRAIN_MS);
        }
    }

    /// Called when a transition begins. Until then, an overdue one still sends what becomes ready.
    pub fn drop_overdue(&mut self, cx: &mut Context) {
        self.drop_where(cx, |aborted| aborted.until.is_none());
    }

    pub fn drop_all(&mut self, cx: &mut Context) {
        self.drop_where(cx, |_| true);
    }

    fn drop_where(&mut self, cx: &mut Context, matches: impl Fn(&Aborted) -> bool) {
        for aborted in self.0.extract_if(.., |aborted| matches(aborted)) {
            cx.output(Output::Spent(aborted.runner));
        }
    }
}

impl Controller {
    /// Sends the notifications that are ready, and has the scheduler run for the families that need not wait any longer.
    pub(super) fn tick_owed(&mut self, cx: &mut Context) {
        if self.owed.is_empty() {
            return;
        }
        let now = cx.now.mono_ms;
        let (mut owed, mut resources) = (std::mem::take(&mut self.owed), BTreeSet::new());
        for aborted in &mut owed.0 {
            self.send_notifications(cx, &mut aborted.runner, &resources);
            resources.extend(aborted.runner.owed_resources());
        }
        owed.drop_where(cx, |aborted| aborted.runner.owed_resources().is_empty());
        let overdue = owed.0.iter_mut().filter_map(|aborted| aborted.until.take_if(|at| now >= *at)).count();
        self.owed = owed;
        if overdue > 0 {
            self.replace_transition(cx, "a notification is overdue");
        } else if self.phase.running().is_some_and(|running| !running.related.notified.is_subset(&resources))
        {
            self.replace_transition(cx, "the notifications of an earlier transition have ended");
        }
    }

    /// The notifications of the `earlier` primitives wait, because an older transition has some to send first.
    fn send_notifications(&mut self, cx: &mut Context, runner: &mut Runner, earlier: &BTreeSet<String>) {
        runner.resume(cx.now.mono_ms);
        while let Some(action) =
            runner.next_ready(&Occupancy::default()).and_then(|id| runner.action(id)).cloned()
        {
            if action.resource.as_ref().is_some_and(|resource| earlier.contains(base(&resource.id))) {
                runner.defer(action.id, 0);
                continue;
            }
            let node = cx.action_node(&action).filter(|node| {
                !cx.is_fenced_or_dismissed(*node)
                    && !cx.is_skipped_operation(&action, *node)
                    && !self.term.announcements.is_delivered(*node, &action)
            });
            let member = node.and_then(|node| Some((node, *cx.view()?.members.get(&node)?)));
            match member
                .and_then(|(node, incarnation)| Intent::of(cx, runner.number, &action, node, incarnation))
            {
                Some(intent) => {
                    runner.mark_in_flight(action.id);
                    self.sequence_intent(cx, intent, Slot::None);
                }
                None => runner.confirm(action.id),
            }
        }
    }
}
