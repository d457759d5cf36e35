//! Saves the state of absent nodes for this node's next process, in case no other member remembers it.

use super::status::NodeState;
use super::{Context, Reads, Replica};
use crate::KEPT;
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::wire::Message;
use crate::{Incarnation, NodeId, kept};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node that is detached for longer is lost, if fencing is enabled.
pub(crate) const ABSENCE_MS: u64 = 10 * 60_000;

/// The key prefix for the states of detached nodes. They also survive a clean shutdown of this node.
const DETACHED_PREFIX: &str = "away/";

#[derive(Serialize, Deserialize)]
struct DetachedNode {
    /// When the node counts as lost, on the monotonic clock.
    until: u64,
    #[serde(rename = "part")]
    state: NodeState,
}

/// The key for the state of a two-node cluster's peer that has shut down or was fenced. It is saved until the peer is
/// seen again.
const PEER_DOWN_KEY: &str = "partner-down";

impl Replica {
    pub(super) fn save_detached(&mut self, cx: &mut Context) {
        let until = cx.now.mono_ms + ABSENCE_MS;
        let nodes = self.status.nodes.iter();
        let detached: BTreeMap<NodeId, Vec<u8>> = nodes
            .filter(|(_, state)| state.detached && !state.member)
            .map(|(id, state)| (*id, kept::write(&DetachedNode { until, state: state.clone() })))
            .collect();
        let returned: Vec<NodeId> =
            self.detached.iter().copied().filter(|id| !detached.contains_key(id)).collect();
        self.detached = detached.keys().copied().collect();
        let saved = detached.into_iter().map(|(id, state)| (id, Some(state)));
        for (id, value) in saved.chain(returned.into_iter().map(|id| (id, None))) {
            cx.remember(format!("{KEPT}{DETACHED_PREFIX}{id}"), value);
        }
    }

    pub(super) fn restore_detached(&mut self, cx: &Reads, remembered: &BTreeMap<String, Vec<u8>>) {
        for (key, value) in remembered {
            let id = key.strip_prefix(KEPT).and_then(|key| key.strip_prefix(DETACHED_PREFIX)?.parse().ok());
            let Some((id, awaited)) = id.zip(kept::read::<DetachedNode>(value)) else { continue };
            self.detached.insert(id);
            if cx.now.mono_ms < awaited.until {
                cover!(DetachedNodeRestored);
                self.status.nodes.insert(id, awaited.state);
            }
        }
    }

    pub fn save_peer_down(&mut self, cx: &mut Context) {
        let Some(id) = cx.two_node_peer() else { return };
        let incarnation = cx.peer_incarnation;
        let is_down = |state: &&NodeState| {
            !state.member && !state.detached && !state.expected && state.incarnation >= incarnation
        };
        let value = self.status.nodes.get(&id).filter(is_down).map(|state| kept::write(&(id, state)));
        cx.remember(PEER_DOWN_KEY, value);
    }

    pub(super) fn restore_peer_down(&mut self, cx: &Reads, remembered: &BTreeMap<String, Vec<u8>>) {
        let down = remembered.get(PEER_DOWN_KEY).filter(|_| cx.config.corosync.nodes.len() == 2);
        self.status.nodes.extend(down.and_then(|value| kept::read::<(NodeId, NodeState)>(value)));
    }

    pub(super) fn apply_detach(
        &mut self,
        cx: &mut Context,
        node: NodeId,
        incarnation: u64,
        detached: bool,
        touched: (ViewId, u64),
    ) {
        let state = self.status.nodes.entry(node).or_default();
        if state.incarnation != incarnation {
            return;
        }
        state.detached = detached;
        state.touched = touched;
        self.record_watchdogs(cx);
        if detached && node != cx.me() {
            cx.send(node, Message::WillWait { view: touched.0, incarnation });
        }
    }

    /// Handles a peer's announcement of its shutdown.
    pub fn on_peer_left(&mut self, node: NodeId, incarnation: Incarnation) {
        if let Some(state) = self.status.nodes.get_mut(&node)
            && state.incarnation <= incarnation
            && !state.detached
        {
            state.expected = false;
            state.forget_attributes();
        }
    }
}
