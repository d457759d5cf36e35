//! Refuses the calls of fence agents that would do harm: a poison pill that the target would not read, and any call
//! from a node that has read a pill itself.

use super::{Driver, Effect};
use crate::coverage::cover;
use crate::{FenceRequest, FenceResult, Input, Now};

#[derive(Default)]
pub(super) struct FeederCheck {
    /// This machine has a watchdog, whose feeder reads the poison pills.
    pub has_feeder: bool,
    /// The call that waits for the feeder's state.
    request: Option<Box<FenceRequest>>,
}

impl Driver {
    pub(super) fn fence(&mut self, request: Box<FenceRequest>) {
        if let Some(reason) = self.node.sbd_refusal(&request) {
            self.refuse_fencing(&request, reason);
        } else if self.fencing.has_feeder {
            self.fencing.request = Some(request);
            self.effects.push_back(Effect::ReadFeeder);
        } else {
            self.effects.push_back(Effect::Fence(request));
        }
    }

    /// Handles the result of [`Effect::ReadFeeder`], and must be called before the next effect is taken. `is_fenced` is
    /// true if the feeder has read a poison pill.
    pub fn on_feeder_state(&mut self, now: Now, is_fenced: bool) {
        self.now = now;
        let Some(request) = self.fencing.request.take() else { return };
        if is_fenced {
            // The loser of a fence race must not fence the winner while it waits for its watchdog.
            cover!(FencedNodeDoesNotFence);
            self.refuse_fencing(&request, "this node is fenced itself".to_owned());
        } else {
            self.effects.push_front(Effect::Fence(request));
        }
    }

    fn refuse_fencing(&mut self, request: &FenceRequest, reason: String) {
        self.inputs.push_back(Input::Fenced { id: request.id, result: FenceResult::NotRun { reason } });
    }
}
