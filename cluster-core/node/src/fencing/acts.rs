//! The owner's part: an act from its order, device by device, until it [ends](super::ends).

use super::asking::Asked;
use super::course::Course;
use super::levels::levels;
use super::wire::{Call, End, Word};
use crate::requests::Origin;
use crate::{Bug, Incarnation, Node, NodeId};
use serde_json::json;
use std::collections::BTreeSet;

/// What is asked for.
pub(crate) struct Wanted {
    pub target: String,
    pub word: Word,
    /// By a plan; what only a person wants needs no quorum and is not called off.
    pub planned: bool,
    pub origin: Option<Origin>,
    pub wait_ms: u64,
    /// Why, for people.
    pub reason: String,
    /// Noted for the target when it was let in.
    pub attributes: Vec<(String, Option<String>)>,
}

impl Wanted {
    pub fn new(target: &str, word: Word) -> Wanted {
        let (planned, origin, wait_ms, attributes) = (false, None, 0, Vec::new());
        let reason = "it was asked for".to_owned();
        Wanted { target: target.to_owned(), word, planned, origin, wait_ms, reason, attributes }
    }
}

pub(crate) struct Act {
    /// By which all members know it.
    pub number: u64,
    pub target: String,
    pub(super) word: Word,
    /// The life that this is about; 0 where none was ever seen.
    pub life: Incarnation,
    pub course: Course,
    pub asked: Option<Asked>,
    pub last_member: Option<NodeId>,
    pub(super) planned: bool,
    pub(super) origins: Vec<Origin>,
    pub(super) attributes: Vec<(String, Option<String>)>,
    /// The target was no member when this began: when it is back, this is called off.
    pub lost: bool,
    /// That life is over, or of no interest: only what runs is awaited.
    pub(super) moot: bool,
    /// Devices whose delays were counted.
    delayed: BTreeSet<String>,
    pub(super) put_off: u32,
    pub(super) not_before: u64,
    pub(super) since: u64,
}

impl Act {
    fn new(wanted: Wanted, life: Incarnation, course: Course, now: u64) -> Act {
        Act {
            number: 0,
            target: wanted.target,
            word: wanted.word,
            life,
            course,
            asked: None,
            last_member: None,
            planned: wanted.planned,
            origins: wanted.origin.into_iter().collect(),
            attributes: wanted.attributes,
            lost: false,
            moot: false,
            delayed: BTreeSet::new(),
            put_off: 0,
            not_before: now + wanted.wait_ms,
            since: now,
        }
    }

    /// An `on` between the two `off` of a level would leave a node running that counts as fenced. So would the one
    /// with which an earlier reboot ends.
    fn must_await(&self, earlier: &Act) -> bool {
        let takes_several = |act: &Act| act.word.ends_a_life() && act.course.takes_several();
        self.target == earlier.target
            && !self.course.decided
            && (earlier.course.decided || takes_several(self) || takes_several(earlier))
    }

    pub fn concerns_nobody(&self) -> bool {
        self.moot && self.origins.is_empty()
    }

    /// Only the cluster itself wants it.
    pub fn only_planned(&self) -> bool {
        self.planned && self.origins.is_empty()
    }

    /// And no device is at work for it, or has been.
    pub(super) fn may_be_dropped(&self) -> bool {
        self.only_planned() && self.asked.is_none() && !self.course.half_way && !self.course.decided
    }
}

impl Node {
    pub(crate) fn begin_fencing(&mut self, wanted: Wanted) {
        let now = self.now.mono_ms;
        let Wanted { ref target, word, planned, origin, wait_ms, ref reason, .. } = wanted;
        let id = self.id_of(target);
        let member = id.and_then(|id| self.view()?.members.get(&id).copied());
        let part = id.and_then(|id| self.replica.status.parts.get(&id));
        let life = member.or(part.map(|p| p.incarnation)).unwrap_or(0);
        if let (true, true, Some(id)) = (planned, word.ends_a_life(), id)
            && self.fencing.over.get(&id).is_some_and(|over| *over >= life)
        {
            self.life_is_over(id, life);
            return;
        }
        // A plan wants the end of a life, by whatever word; a person means the word.
        let same = |act: &&mut Act| {
            let word = act.word == word || (planned && word.ends_a_life() && act.word.ends_a_life());
            word && act.target == *target && act.life == life && !act.course.decided && !act.moot
        };
        if let Some(act) = self.fencing.acts.iter_mut().find(same) {
            act.planned |= planned;
            if origin.is_some() && act.delayed.is_empty() {
                // A person knows whether there is something to wait for.
                act.not_before = act.not_before.min(now + wait_ms);
            }
            act.origins.extend(origin);
            act.attributes.extend(wanted.attributes);
            return;
        }
        let cib = &self.replica.held.cib;
        let devices = self.devices_for(target);
        let mut levels = levels(cib, &devices, target, word);
        if self.has_bug(Bug::LevelWithoutTheMissing) {
            levels.iter_mut().for_each(|level| level.retain(|m| devices.iter().any(|d| d.id == m.device)));
        }
        let mut course = Course::new(levels, word);
        course.in_turn = self.has_bug(Bug::RebootsInTurn);
        course.repeats = self.may_yet_be_switched_on(target);
        self.counters.fencings += 1;
        let text = word.as_str();
        let done = word.done();
        self.event(
            "fence",
            format!("{target} is to be {done} ({text}): {reason}"),
            json!({"node": target, "action": text, "phase": "start", "wait_ms": wait_ms, "reason": reason}),
        );
        let number = self.tell_begin(target, text, origin.as_ref().map(|origin| origin.node));
        self.fencing.acts.push(Act { number, lost: member.is_none(), ..Act::new(wanted, life, course, now) });
    }

    /// The owner of a reboot by several devices has not lived to see its end: it was the target, most likely.
    pub(super) fn switch_on_again(&mut self, call: &Call) {
        if !call.then_on.is_empty() && !self.has_bug(Bug::LeavesTheOwnerOff) {
            self.begin_courtesies(&call.target, call.life, &call.then_on);
        }
    }

    /// These devices are to switch it on; nobody waits for that.
    pub(super) fn begin_courtesies(&mut self, target: &str, life: Incarnation, devices: &[String]) {
        let (wanted, course) = (Wanted::new(target, Word::Reboot), Course::of_courtesies(devices));
        self.fencing.acts.push(Act::new(wanted, life, course, self.now.mono_ms));
    }

    pub(super) fn acts_on(&self, target: &str) -> bool {
        self.fencing.acts.iter().any(|act| act.target == target)
    }

    /// Whatever can go on goes on.
    pub(crate) fn advance_acts(&mut self) {
        let mut i = 0;
        while i < self.fencing.acts.len() {
            if self.advance_act(i) {
                i += 1;
            } else {
                let act = self.fencing.acts.remove(i);
                self.act_ended(act);
            }
        }
    }

    /// False when it has come to its end.
    fn advance_act(&mut self, i: usize) -> bool {
        let now = self.now.mono_ms;
        if let Some(asked) = &self.fencing.acts[i].asked {
            if now >= asked.deadline {
                let (member, id) = (asked.member, asked.call.id);
                let why = format!("{} did not answer in time", self.name(member));
                self.take_fence_end(member, id, End::Failed(why));
            }
            return true;
        }
        if !self.fencing.acts[i].course.decided && self.is_void(i) {
            self.fencing.acts[i].moot = true;
            return false;
        }
        if now < self.fencing.acts[i].not_before || self.view().is_none() {
            return true;
        }
        if self.fencing.acts[..i].iter().any(|earlier| self.fencing.acts[i].must_await(earlier)) {
            return true;
        }
        if self.is_coming(&self.fencing.acts[i]) {
            self.fencing.acts[i].not_before =
                now + crate::heartbeat::interval_ms(self.config.corosync.token_ms);
            return true;
        }
        let act = &self.fencing.acts[i];
        if act.only_planned() && act.word.ends_a_life() && !act.course.half_way && !act.course.decided {
            let turn = self.race_turn(&act.target, now.max(self.gives_way_until(&act.target)));
            if turn > now {
                self.fencing.acts[i].not_before = turn;
                return true;
            }
        }
        // Every round takes a device away or returns.
        for _ in 0..1000 {
            let Some(step) = self.fencing.acts[i].course.next() else { return false };
            if self.own_device(&step.device).is_none() {
                let why = format!("{} is disabled or does not exist", step.device);
                self.fencing.acts[i].course.give_up_level(Some(why));
                continue;
            }
            let act = &mut self.fencing.acts[i];
            if step.word.ends_a_life() && act.delayed.insert(step.device.clone()) {
                let delay = self.device_delay_ms(&step.device, i);
                if delay > 0 && !self.has_bug(Bug::IgnoresDelays) {
                    self.fencing.acts[i].not_before = now + delay;
                    return true;
                }
            }
            if let Some(member) = self.member_for(&self.fencing.acts[i], &step) {
                self.ask_member(i, member, step);
                return true;
            }
            self.fencing.acts[i].course.give_up_level(None);
        }
        true
    }

    /// When a partition heals, the first view with a quorum may be there before all have heard each other.
    /// Lost nodes get the time to come, too: a moment from then on, and more where they are heard already.
    fn is_coming(&self, act: &Act) -> bool {
        let (now, token_ms) = (self.now.mono_ms, self.config.corosync.token_ms);
        let Some(id) = self.id_of(&act.target).filter(|_| act.lost && act.only_planned()) else {
            return false;
        };
        let heals = now < self.membership.quorate_since.max(self.membership.told_of_others_at) + token_ms;
        let is_heard = self.heard().contains(&id) && !self.is_fenced_life(id);
        !self.has_bug(Bug::FencesWhoComes) && (heals || (is_heard && now < act.since + 2 * token_ms))
    }

    /// Nobody needs this act any more, or this node may not carry it on.
    fn is_void(&mut self, i: usize) -> bool {
        let act = &self.fencing.acts[i];
        if act.moot {
            return true;
        }
        let (Some(view), true) = (self.view(), act.only_planned()) else { return false };
        let member = self.id_of(&act.target).and_then(|id| view.members.get(&id).copied());
        let why = if !self.is_dc() {
            "another node is the DC"
        } else if act.lost && !self.may_plan_fencing() {
            "there is no quorum"
        } else if act.word == Word::On {
            if member == Some(act.life) {
                return false;
            }
            "it is gone"
        } else if !act.course.half_way
            && self.is_back(&act.target, act.life)
            && (act.lost || member != Some(act.life))
        {
            "it is back"
        } else {
            return false;
        };
        let (target, word) = (act.target.clone(), act.word);
        self.event(
            "fence",
            format!("{target} need not be fenced ({}): {why}", word.as_str()),
            json!({"node": target, "action": word.as_str(), "phase": "done", "reason": why}),
        );
        self.fence_action_ended(&target, word, false);
        true
    }

    /// Members are fenced without quorum, too (`no-quorum-policy=fence`), and others by policy.
    fn may_plan_fencing(&self) -> bool {
        self.quorate() || (self.ignores_quorum() && self.view().is_some())
    }

    /// It is a member again, in this life or a later one.
    pub(crate) fn is_back(&self, target: &str, life: Incarnation) -> bool {
        let id = self.id_of(target);
        id.is_some_and(|id| self.view().is_some_and(|v| v.members.get(&id).is_some_and(|now| *now >= life)))
    }

    fn device_delay_ms(&self, device: &str, i: usize) -> u64 {
        let device = self.own_device(device);
        // Two nodes that do this at the same time must not draw the same number.
        let chance = spread(self.config.incarnation ^ (u64::from(self.me()) << 48) ^ self.now.mono_ms);
        device.map_or(0, |device| device.delay_ms(&self.fencing.acts[i].target, chance))
    }

    pub(crate) fn acts_deadline(&self) -> Option<u64> {
        let now = self.now.mono_ms;
        let acts =
            self.fencing.acts.iter().map(|a| a.asked.as_ref().map_or(a.not_before, |asked| asked.deadline));
        acts.filter(|at| *at > now).min()
    }
}

/// A number that looks like chance (the finish of splitmix64).
fn spread(mut x: u64) -> u64 {
    x = (x ^ (x >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    x ^ (x >> 31)
}
