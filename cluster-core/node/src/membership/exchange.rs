//! Exchanges the status in a view change, as differences to the receiver's copy.
//!
//! Each version of a node's state has a [`Mark`], which is the same on all nodes that hold this version. A state is
//! sent as only its mark if the receiver has that version, as a difference if it has the previous one (the base), and
//! in full otherwise. There are three messages:
//!
//! - The proposal lists the versions that the proposer has ([`Known`]).
//! - Each member's flush is encoded against those versions.
//! - The install has the merged status, encoded for each member against the status that it has flushed.

use super::Reads;
use super::view::ViewId;
use crate::NodeId;
use crate::replica::facts::{self, Facts, Mark};
use crate::replica::status::{Freshness, NodeState, Status};
use crate::wire::FlushState;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The version that a node has of each node's state.
pub type Known = BTreeMap<NodeId, Seen>;

/// Identifies one version of a node's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    freshness: Freshness,
    mark: Option<Mark>,
}

impl Status {
    /// The version of each state in this status.
    pub(crate) fn known(&self) -> Known {
        let seen = |state: &NodeState| Seen { freshness: state.freshness(), mark: state.mark };
        self.nodes.iter().map(|(id, state)| (*id, seen(state))).collect()
    }

    /// Encodes the status for a receiver that has these marks.
    pub(crate) fn encode_for(&self, receiver_mark: impl Fn(NodeId) -> Option<Mark>) -> Status {
        let mut encoded = self.clone();
        for (id, state) in &mut encoded.nodes {
            state.facts = state.facts.told_to(receiver_mark(*id));
        }
        encoded
    }

    /// Decodes the status against the one that this node flushed. Returns `None` if a base is missing.
    pub(crate) fn decode(mut self, flushed: &Status) -> Option<Status> {
        for (id, state) in &mut self.nodes {
            state.facts = state.facts.heard(flushed.nodes.get(id).map(|local| &local.facts))?;
        }
        Some(self)
    }
}

impl Reads<'_> {
    /// The states to send in a [catch-up](super::catch_up) to a peer that has the versions `known`. `is_joining` is
    /// true if this node is the joining one, and false if it is the proposer.
    ///
    /// Both send their own state, and the states of which the peer has no version. A joining node adds those of which
    /// it has a newer version. A proposer adds those of which it has another version, and those of all members.
    pub(super) fn facts_lacking_in(&self, known: &Known, is_joining: bool) -> Vec<&Facts> {
        let is_lacking = |(id, state): &(&NodeId, &NodeState)| {
            let differs = |seen: &Seen| {
                if is_joining {
                    state.freshness() > seen.freshness
                } else {
                    // A member's state may change before the view does.
                    state.member || state.mark != seen.mark
                }
            };
            **id != self.me() && known.get(id).is_none_or(differs)
        };
        let others = self.status().nodes.iter().filter(is_lacking).map(|(_, state)| state);
        others.chain([self.own_state]).map(|state| &*state.facts).collect()
    }

    /// Returns this node's own state and its copy of the whole status, for the flush into `view`. A state that was
    /// changed only here has no mark yet, and is given one so that later messages can refer to it.
    pub(super) fn status_to_flush(&self, view: ViewId) -> (NodeState, Status) {
        let me = self.me();
        // See `Mark`: a node's local changes get a number that no entry has.
        let local_number = u64::MAX - u64::from(me);
        let mark = facts::of_incarnation((view, local_number), self.config.incarnation);
        let mut others = self.status().clone();
        others.nodes.values_mut().for_each(|state| state.seal(mark));
        let mut state = self.own_state.clone();
        // Fail counts that the last DC has not sequenced are added here, because the next DC will not see those
        // failures as new results.
        for (name, value) in self.uncounted {
            state.set_attribute(name, Some(value));
        }
        let replicated = others.nodes.get(&me).map(|copy| copy.facts.clone()).unwrap_or_default();
        let is_unchanged = replicated.mark.is_some() && state.facts == replicated;
        state.facts = if is_unchanged { replicated } else { state.facts.after(&replicated, mark) };
        (state, others)
    }
}

impl FlushState {
    /// Encodes the flush of the node `me` for a proposer that has the versions `known`. Of the other nodes' states,
    /// only those that are newer than the proposer's are sent with content; the rest are sent as marks.
    pub(super) fn encode_for(&mut self, known: &Known, me: NodeId) {
        let proposer_mark = |id: &NodeId| known.get(id).and_then(|seen| seen.mark);
        self.state.facts = self.state.facts.told_to(proposer_mark(&me));
        for (id, state) in &mut self.others.nodes {
            let is_newer = known.get(id).is_none_or(|seen| state.freshness() > seen.freshness);
            state.facts = if is_newer { state.facts.told_to(proposer_mark(id)) } else { state.facts.named() };
        }
    }

    /// Decodes the flush of the member `from` against the proposer's own flush. Returns false if the member's own state
    /// is a difference to a version that the proposer does not have.
    pub(super) fn decode(&mut self, from: NodeId, proposer: &FlushState) -> bool {
        let base = |id: &NodeId| proposer.others.nodes.get(id).map(|state| &state.facts);
        for (id, state) in &mut self.others.nodes {
            // A state that cannot be decoded was sent as only its mark, because the proposer's is at least as new. It
            // is left as it is, and the merge takes the proposer's.
            if let Some(facts) = state.facts.heard(base(id)) {
                state.facts = facts;
            }
        }
        let Some(facts) = self.state.facts.heard(base(&from)) else { return false };
        // A restarted member has no previous version, and sends its state in full. The other members do have one, so
        // the difference to it is computed here, to keep the install messages short.
        self.state.facts = match (base(&from), facts.mark) {
            (Some(before), Some(mark)) if facts.is_whole_only() && before.mark != Some(mark) => {
                facts.after(before, mark)
            }
            _ => facts,
        };
        true
    }

    /// The base for decoding the view's status.
    pub(super) fn flushed_status(&self, me: NodeId) -> Status {
        let mut flushed = self.others.clone();
        flushed.nodes.insert(me, self.state.clone());
        flushed
    }

    /// The mark of a node's state in this flush, which is that of `sender`.
    pub(super) fn mark_of(&self, id: NodeId, sender: NodeId) -> Option<Mark> {
        if id == sender { self.state.mark } else { self.others.nodes.get(&id).and_then(|state| state.mark) }
    }
}
