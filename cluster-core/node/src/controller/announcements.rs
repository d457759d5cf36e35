//! Remembers the notifications before an action, so that an abort does not repeat them. While aborts come faster than
//! a notification ends, the action would otherwise never begin.
//!
//! One counts for as long as each transition of the view has it with the same values, which name the nodes. So a
//! promotion never rests on an election that the scheduler has overturned meanwhile.

use super::Reads;
use super::in_flight::OpKey;
use crate::NodeId;
use crate::bugs::planted;
use crate::ocf::Task;
use crate::replica::entry::{Intent, Outcome};
use crate::resources::base;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Announcements(BTreeMap<OpKey, Announcement>);

struct Announcement {
    primitive: String,
    params: BTreeMap<String, String>,
    transition_key: String,
    is_delivered: bool,
}

impl Announcements {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Called for each operation that is requested.
    pub fn on_intent(&mut self, intent: &Intent) {
        let primitive = base(&intent.resource.id);
        if intent.task == Task::Notify && is_before(&intent.params) {
            let announcement = Announcement {
                primitive: primitive.to_owned(),
                params: intent.params.clone(),
                transition_key: intent.transition_key.clone(),
                is_delivered: false,
            };
            self.0.insert((intent.node, intent.key.clone()), announcement);
        } else if intent.task.changes_state() {
            self.forget(primitive);
        }
    }

    pub fn on_outcome(&mut self, outcome: &Outcome, has_failed: bool) {
        if self.is_empty() {
            return;
        }
        if has_failed {
            self.forget(base(&outcome.resource.id));
        } else if let Some(announcement) = self.0.get_mut(&(outcome.node, outcome.record.key.clone())) {
            announcement.is_delivered |= announcement.transition_key == outcome.record.transition_key;
        }
    }

    /// Called for each result of the scheduler, also for a stale one.
    pub fn on_transition(&mut self, cx: &Reads, transition: &Transition) {
        if self.is_empty() {
            return;
        }
        let repeated =
            transition.actions.iter().filter(|action| is_announcement(action)).filter_map(|action| {
                let node = cx.action_node(action).filter(|node| self.find(*node, action).is_some())?;
                Some((node, action.key.clone()))
            });
        let repeated: BTreeSet<OpKey> = repeated.collect();
        self.0.retain(|key, _| repeated.contains(key));
    }

    fn forget(&mut self, primitive: &str) {
        self.0.retain(|_, announcement| announcement.primitive != primitive);
    }

    fn find(&self, node: NodeId, action: &Action) -> Option<&Announcement> {
        if self.is_empty() || !is_announcement(action) {
            return None;
        }
        let announcement = self.0.get(&(node, action.key.clone()));
        announcement.filter(|it| it.params == action.params || planted!(RemembersAnyAnnouncement))
    }

    /// Whether the agent has had this very notification.
    pub fn is_delivered(&self, node: NodeId, action: &Action) -> bool {
        self.find(node, action).is_some_and(|announcement| announcement.is_delivered)
    }

    /// Whether this is a notification before an action, and one in flight under its key cannot stand for it.
    pub fn differs(&self, node: NodeId, action: &Action) -> bool {
        is_announcement(action) && self.find(node, action).is_none()
    }
}

fn is_announcement(action: &Action) -> bool {
    action.kind == ActionKind::Resource && Task::of(action) == Task::Notify && is_before(&action.params)
}

fn is_before(params: &BTreeMap<String, String>) -> bool {
    params.get("CRM_meta_notify_type").is_some_and(|phase| phase == "pre")
}
