//! Who uses a device for an act, and what becomes of the question when members come and go.

use super::acts::Act;
use super::course::Step;
use super::wire::{Call, End, Word};
use super::{bans, devices};
use crate::wire::Message;
use crate::{Bug, Incarnation, Node, NodeId};

/// The call that is awaited.
pub(crate) struct Asked {
    pub call: Call,
    pub member: NodeId,
    incarnation: Incarnation,
    pub deadline: u64,
}

impl Node {
    /// Who is to use the device: the member whose monitor shows that it reaches it, else any. A node
    /// that is to go does it itself only if there is nobody else; one that is to be let in is the first.
    pub(super) fn member_for(&self, act: &Act, step: &Step) -> Option<NodeId> {
        let view = self.view()?;
        let cib = &self.replica.held.cib;
        let target = self.id_of(&act.target);
        let device = self.own_device(&step.device)?;
        let excludes = |id: NodeId| {
            let there = devices::device(cib, &step.device, &self.name(id), self.wall_s());
            there.is_some_and(|device| device.excludes(&act.target))
        };
        let own_first = step.word == Word::On && device.unfences;
        // A node that stood still would do it between the two `off` with which the others fence it.
        let not_itself =
            step.courtesy || (step.word == Word::On && !device.unfences && act.course.takes_several());
        view.members
            .keys()
            .copied()
            .filter(|id| act.course.may_ask(&step.device, *id))
            .filter(|id| !bans::is_banned(cib, &step.device, &self.name(*id), self.wall_s()))
            .filter(|id| !(not_itself && Some(*id) == target))
            .filter(|id| *id == self.me() || !self.has_bug(Bug::OnlyTheCoordinatorActs))
            .min_by_key(|id| {
                let own = Some(*id) == target;
                (
                    excludes(*id),
                    own != own_first,
                    !self.device_runs_on(&step.device, *id),
                    *id != self.me(),
                    *id,
                )
            })
    }

    /// Members that have come back while a device is at work on them. Not those that have been without power since:
    /// that may have been its work.
    pub(crate) fn doomed(&self) -> impl Iterator<Item = &str> {
        let is_at_work =
            |act: &&Act| act.lost && act.asked.as_ref().is_some_and(|asked| asked.call.word.ends_a_life());
        let is_back = |act: &&Act| {
            let part = self.id_of(&act.target).and_then(|id| self.replica.status.parts.get(&id));
            part.is_some_and(|part| part.member && part.born <= act.life)
        };
        self.fencing.acts.iter().filter(is_at_work).filter(is_back).map(|act| act.target.as_str())
    }

    fn device_runs_on(&self, device: &str, node: NodeId) -> bool {
        let history = self.replica.status.parts.get(&node).and_then(|part| part.resources.get(device));
        let last = history.and_then(|history| history.ops.get("last_0"));
        last.is_some_and(|op| matches!(op.task.as_str(), "start" | "monitor") && op.status == 0 && op.rc == 0)
    }

    pub(super) fn ask_member(&mut self, i: usize, member: NodeId, step: Step) {
        let Some((view, incarnation)) = self.view().and_then(|v| Some((v.id, *v.members.get(&member)?)))
        else {
            return;
        };
        let id = self.fencing.number(self.config.incarnation);
        let device = devices::device(&self.replica.held.cib, &step.device, &self.name(member), self.wall_s());
        let default = self.fencing_timeout_ms();
        let timeout = device.map_or(default, |d| d.timeout_ms(step.word.as_str(), default));
        let act = &mut self.fencing.acts[i];
        let call = Call {
            id,
            view,
            device: step.device,
            word: step.word,
            target: act.target.clone(),
            life: act.life,
            unless_back: act.only_planned() && act.lost && !step.courtesy && !act.course.half_way,
            decides: step.word.ends_a_life() && !act.course.decided && act.course.is_last(),
            then_on: act.course.courtesies(),
        };
        // Its list, its turn at the device, and the thing itself.
        let deadline = self.now.mono_ms + 3 * timeout + 30_000;
        act.asked = Some(Asked { call: call.clone(), member, incarnation, deadline });
        self.send_call(member, call);
    }

    fn send_call(&mut self, member: NodeId, call: Call) {
        if member == self.me() {
            self.take_fence_call(member, call);
        } else {
            self.send(member, &Message::FenceCall(Box::new(call)));
        }
    }

    /// What was under way with a member: that is lost with it, or it is asked again, for the answer
    /// may be.
    pub(crate) fn ask_again_in_view(&mut self) {
        let Some(view) = self.view().cloned() else { return };
        let (mut lost, mut again) = (Vec::new(), Vec::new());
        for asked in self.fencing.acts.iter_mut().filter_map(|act| act.asked.as_mut()) {
            asked.call.view = view.id;
            if view.members.get(&asked.member) != Some(&asked.incarnation) {
                lost.push((asked.member, asked.call.id));
            } else if asked.member != self.config.id {
                again.push((asked.member, asked.call.clone()));
            }
        }
        for (member, id) in lost {
            let why = format!("{} was lost while it used the device", self.name(member));
            self.take_fence_end(member, id, End::Failed(why));
        }
        for (member, call) in again {
            self.send_call(member, call);
        }
    }
}
