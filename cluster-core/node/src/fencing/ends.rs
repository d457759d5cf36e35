//! The owner's part: what a device has answered, and who hears of the end of an act.

use super::acts::Act;
use super::shut_out::UNFENCED_IN;
use super::wire::{End, Word};
use super::{GIVEN_UP_MS, UNFENCED, word_of};
use crate::replica::entry::Entry;
use crate::{Bug, Incarnation, Node, NodeId};
use rhapsody_protocol::{CoreError, Response};
use serde_json::json;

/// Who is not in our view yet is asked again after this, so often.
const NOT_NOW_MS: u64 = 50;
const NOT_NOW_TIMES: u32 = 40;

impl Node {
    pub(crate) fn take_fence_end(&mut self, from: NodeId, id: u64, end: End) {
        let now = self.now.mono_ms;
        let is_it =
            |a: &Act| a.asked.as_ref().is_some_and(|asked| asked.call.id == id && asked.member == from);
        let Some(i) = self.fencing.acts.iter().position(is_it) else { return };
        let act = &mut self.fencing.acts[i];
        let Some(asked) = act.asked.take() else { return };
        if act.last_member.is_none() || matches!(end, End::Failed(_)) {
            act.last_member = Some(from);
        }
        if let End::Failed(why) = &end {
            // Another device may succeed, and nobody would learn that this one has to be mended.
            let (target, device) = (act.target.clone(), &asked.call.device);
            let text = format!("fence device {device} has failed for {target}: {why}");
            let fields = json!({"node": target, "device": device, "phase": "device", "result": "failed", "reason": why});
            self.event("fence", text, fields);
        }
        if self.fencing.acts[i].lost {
            self.note_shut_out_in_vain(&asked.call, &end);
        }
        let act = &mut self.fencing.acts[i];
        match end {
            End::Done => {
                if act.course.done() {
                    self.tell_success(self.fencing.acts[i].number, from);
                    self.act_decided(i, &asked.call.device);
                } else if act.lost {
                    self.note_half_way(&asked.call);
                }
            }
            End::Failed(why) => act.course.failed(from, why),
            End::Cannot(why) => act.course.cannot(from, why),
            End::Foreign => {
                act.course.give_up_level(Some(format!("{} does not fence it", asked.call.device)));
            }
            End::NotNow => {
                act.put_off += 1;
                act.not_before = now + NOT_NOW_MS;
                if act.put_off > NOT_NOW_TIMES {
                    act.course.cannot(from, "a member is in another view".to_owned());
                }
            }
        }
    }

    /// All that was asked for is done, whatever courtesy still follows.
    fn act_decided(&mut self, i: usize, device: &str) {
        let act = &mut self.fencing.acts[i];
        let took = self.now.mono_ms.saturating_sub(act.since);
        let (target, word, life, planned) = (act.target.clone(), act.word, act.life, act.planned);
        let (origins, attributes) = (std::mem::take(&mut act.origins), std::mem::take(&mut act.attributes));
        self.say_done(&target, word, device, took);
        for origin in origins {
            self.answer(origin, Response::Done);
        }
        let node = self.id_of(&target);
        if let (Some(node), Word::Reboot) = (node, word) {
            self.note_reboot(node, life, took);
        }
        let latest =
            node.and_then(|id| self.replica.status.parts.get(&id)).map_or(0, |part| part.incarnation);
        match node {
            Some(node) if self.has_bug(Bug::LateReportCounts) => self.life_is_over(node, latest),
            Some(node) if word.ends_a_life() || self.has_bug(Bug::OnCounts) => self.life_is_over(node, life),
            Some(_) if self.has_bug(Bug::ForgetsWhoWasLetIn) => {}
            Some(node) if planned => self.let_in(node, attributes),
            _ => {}
        }
        // The end of a life is confirmed when all have heard of it; a remote node's is nobody's news.
        if !word.ends_a_life() || node.is_none() {
            self.fence_action_ended(&target, word, true);
        }
    }

    /// The scheduler remembers by these that, and with what, a node was let in.
    fn let_in(&mut self, node: NodeId, attributes: Vec<(String, Option<String>)>) {
        let now = Some(self.wall_s().to_string());
        let view = self.membership.view.as_ref().map(|view| view.id.counter.to_string());
        for (name, value) in
            [(UNFENCED_IN.to_owned(), view), (UNFENCED.to_owned(), now)].into_iter().chain(attributes)
        {
            let entry = Entry::Attribute { node, name, value };
            // The transition wants it: it need not be made anew for that.
            if self.is_dc() { self.order_own(entry) } else { self.submit(entry) }
        }
        self.end_keeping_out(node);
    }

    /// It is gone from the list: won, moot, or in vain.
    pub(super) fn act_ended(&mut self, act: Act) {
        if act.course.decided {
            return;
        }
        if act.moot {
            self.tell_nothing(act.number);
            return;
        }
        self.tell_failure(&act);
        let (why, target) = (&act.course.error, &act.target);
        let mut attempt = 1;
        if act.planned {
            let most = self.options().score("fencing-max-attempts");
            let failures = self.fencing.failures.entry((target.clone(), act.word.ends_a_life())).or_default();
            failures.count += 1;
            attempt = failures.count;
            let wait = (500 << attempt.min(5)).min(10_000);
            let given_up = i64::from(attempt) >= i64::from(most.0);
            failures.not_before = self.now.mono_ms + if given_up { GIVEN_UP_MS } else { wait };
        }
        self.event(
            "fence",
            format!("{target} could not be {} (attempt {attempt}): {why}", act.word.done()),
            json!({"node": target, "action": act.word.as_str(), "phase": "done", "result": "failed", "attempt": attempt, "reason": why}),
        );
        self.keep_out(&act);
        for origin in act.origins {
            self.answer(origin, Response::Error(CoreError::FenceFailed { text: why.clone() }));
        }
        self.fence_action_ended(target, act.word, false);
    }

    /// The action of the graph that this was for.
    pub(super) fn fence_action_ended(&mut self, target: &str, word: Word, ok: bool) {
        if let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut()) {
            let id = runner.flying_action(|a| {
                let same = word_of(a).ends_a_life() == word.ends_a_life();
                a.task == "stonith" && a.node.as_deref() == Some(target) && same
            });
            match id {
                Some(id) if ok => runner.confirm(id),
                Some(id) => runner.fail(id),
                None => return,
            }
        }
        if !ok && self.is_dc() {
            self.abort_transition(&format!("fencing of {target} failed"));
        }
    }

    /// A life is over: nobody needs an act on it any more.
    pub(crate) fn end_acts_on(&mut self, target: &str, life: Incarnation) {
        for act in self.fencing.acts.iter_mut().filter(|act| act.target == target && act.life <= life) {
            act.moot |= act.planned && act.word.ends_a_life();
        }
    }
}
