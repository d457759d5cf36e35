//! Logs how the loss of a peer was detected: by the timeout, by the power check, or by its next boot.

use super::view::View;
use super::{Context, Membership};
use crate::NodeId;
use crate::coverage::cover;
use rhapsody_protocol::{Detection, EventData};

impl Membership {
    /// Logs that a peer is no longer connected, by the timeout or by the power check.
    pub(super) fn log_loss(&self, cx: &mut Context, id: NodeId) {
        let last_heard = self.net.last_heard.get(&id).copied().unwrap_or(0);
        let (node, silent_ms) = (cx.name(id), cx.now.mono_ms.saturating_sub(last_heard));
        let (ended_by, cause) = match self.net.powered_off.get(&id) {
            Some(checker) => (
                Detection::PowerOff,
                format!("its fence device has told {} that the power is off", cx.name(*checker)),
            ),
            None => (Detection::Timeout, "the timeout has expired".to_owned()),
        };
        let text = format!("{node} is silent for {silent_ms} ms, and {cause}");
        cx.event(text, EventData::PeerSuspected { node, silent_ms, ended_by: Some(ended_by) });
    }

    /// Logs the members of the previous view that have rebooted without announcing a shutdown.
    pub(super) fn log_reboots(&self, cx: &mut Context, previous: Option<&View>) {
        for (id, incarnation) in previous.iter().flat_map(|view| &view.members) {
            let has_left = self.peers.was_excluded(*id, *incarnation);
            let has_rebooted =
                cx.state_of(*id).is_some_and(|state| state.member && state.born > *incarnation);
            if has_rebooted && !has_left {
                cover!(NewBootEndsWait);
                let node = cx.name(*id);
                let text = format!("{node} is heard from a new boot");
                cx.event(
                    text,
                    EventData::PeerSuspected { node, silent_ms: 0, ended_by: Some(Detection::NewBoot) },
                );
            }
        }
    }
}
