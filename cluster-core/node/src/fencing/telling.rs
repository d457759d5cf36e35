//! What the owner of an act tells all members of it, until they know how it ended.

use super::acts::Act;
use super::wire::{Call, Word};
use crate::Node;
use crate::replica::entry::Entry;
use crate::replica::fencings::Key;
use rhapsody_protocol::{FenceEvent, FenceState};
use serde_json::json;

/// Who wanted it, in the words of Pacemaker's history.
const CLUSTER: &str = "rhapsody-core";
const PERSON: &str = "stonith_admin";
const BY_HAND: &str = "a human";

impl Node {
    /// An act begins; the number by which it is known from here on.
    pub(super) fn tell_begin(&mut self, target: &str, action: &str, by: Option<crate::NodeId>) -> u64 {
        let number = self.fencing.number(self.config.incarnation);
        let event = FenceEvent {
            target: target.to_owned(),
            action: action.to_owned(),
            client: if by.is_some() { PERSON } else { CLUSTER }.to_owned(),
            origin: self.name(by.unwrap_or(self.me())),
            ..FenceEvent::default()
        };
        self.tell(number, Some(event));
        number
    }

    pub(super) fn tell_success(&mut self, act_number: u64, delegate: crate::NodeId) {
        let delegate = Some(self.name(delegate));
        self.tell_ended(act_number, |event| FenceEvent { state: FenceState::Success, delegate, ..event });
    }

    /// In the log of this node.
    pub(super) fn say_done(&mut self, target: &str, word: Word, device: &str, took_ms: u64) {
        let done = word.done();
        self.event(
            "fence",
            format!("{target} was {done} by {device} in {took_ms} ms"),
            json!({"node": target, "device": device, "action": word.as_str(), "phase": "done", "result": "ok", "exec_ms": took_ms}),
        );
    }

    /// The owner of the act was its target, or is gone for another reason: who used the device speaks for it.
    pub(super) fn tell_for_the_owner(&mut self, call: &Call, took_ms: u64) {
        let number = self.tell_begin(&call.target, call.word.as_str(), None);
        self.tell_success(number, self.me());
        self.say_done(&call.target, call.word, &call.device, took_ms);
    }

    pub(super) fn tell_failure(&mut self, act: &Act) {
        let (delegate, reason) = (act.last_member.map(|id| self.name(id)), Some(act.course.error.clone()));
        self.tell_ended(act.number, |event| FenceEvent {
            state: FenceState::Failed,
            delegate,
            reason,
            ..event
        });
    }

    /// It need not be done any more.
    pub(super) fn tell_nothing(&mut self, number: u64) {
        self.tell(number, None);
    }

    pub(crate) fn tell_confirmed(&mut self, target: &str, by: crate::NodeId) {
        let number = self.tell_begin(target, "off", Some(by));
        self.tell_ended(number, |event| FenceEvent {
            state: FenceState::Success,
            delegate: Some(BY_HAND.to_owned()),
            ..event
        });
    }

    fn tell_ended(&mut self, number: u64, end: impl FnOnce(FenceEvent) -> FenceEvent) {
        let Some(event) = self.fencing.told.get(&number).cloned().flatten() else { return };
        let completed = Some(self.wall_s());
        self.tell(number, Some(FenceEvent { completed, ..end(event) }));
    }

    fn tell(&mut self, number: u64, event: Option<FenceEvent>) {
        self.fencing.told.insert(number, event.clone());
        self.submit(Entry::FenceEvent { key: (self.me(), number), event: event.map(Box::new) });
    }

    /// All members have heard it.
    pub(crate) fn fencing_told(&mut self, (owner, number): Key, event: Option<&FenceEvent>) {
        let is_end = event.is_none_or(|event| event.state != FenceState::Pending);
        if owner == self.me() && is_end && self.fencing.told.get(&number).is_some_and(|t| t.as_ref() == event)
        {
            self.fencing.told.remove(&number);
        }
    }

    /// In a new view: what was said in the last one may be lost.
    pub(super) fn tell_again(&mut self) {
        for (number, event) in self.fencing.told.clone() {
            self.tell(number, event);
        }
    }
}
