//! Detaching: the node process exits for an upgrade and leaves its resources running.
//!
//! It exits only after every member has agreed to wait for it. Otherwise they would start its resources again.

use super::{Clients, Context, Effect, Reads};
use crate::coverage::cover;
use crate::membership::view::ViewId;
use crate::replica::entry::Entry;
use crate::wire::Message;
use crate::{Exit, NodeId, Output, watchdog};
use rhapsody_protocol::{CoreError, EventData, Response};
use std::collections::BTreeSet;

/// The time for the members to agree, and for local operations to finish.
const TIMEOUT_MS: u64 = 8_000;

pub(crate) struct Detaching {
    /// The ids of the client requests that wait for the result.
    requests: Vec<u64>,
    pub deadline: u64,
    /// The view in which the others were asked.
    requested_in: Option<ViewId>,
    agreed: BTreeSet<NodeId>,
}

impl Clients {
    pub fn begin_detaching(&mut self, cx: &mut Context, request: u64) {
        if let Some(detaching) = &mut self.detaching {
            detaching.requests.push(request);
            return;
        }
        let others = cx.view().map(|view| view.ids()).unwrap_or_default();
        let nodes = &cx.status().nodes;
        let is_shutting_down =
            |id: &NodeId| nodes.get(id).is_some_and(|state| state.attributes.contains_key("shutdown"));
        let others: BTreeSet<NodeId> =
            others.into_iter().filter(|id| *id != cx.me() && !is_shutting_down(id)).collect();
        let is_needed_for_quorum = cx.quorate() && !others.is_empty() && !cx.would_have_quorum(&others);
        let refusal = match cx.lost_peer().map(|id| cx.name(id)) {
            Some(name) => Some(format!(
                "{name} is lost and not fenced, and would not wait for this node; try again when it is fenced or back"
            )),
            None if is_needed_for_quorum => Some(
                "without this node the others have no quorum and would stop what they run; bring more nodes up first".to_owned(),
            ),
            None => cx.watchdog.detach_refusal(&cx.watchdog_reads()),
        };
        if let Some(text) = refusal {
            cx.output(Output::Reply { id: request, response: Response::Error(CoreError::Refused { text }) });
            return;
        }
        let deadline = cx.now.mono_ms + TIMEOUT_MS;
        self.detaching = Some(Detaching {
            requests: vec![request],
            deadline,
            requested_in: None,
            agreed: BTreeSet::new(),
        });
    }

    pub fn tick_detaching(&mut self, cx: &mut Context) {
        let Some(detaching) = &self.detaching else { return };
        let timed_out = cx.now.mono_ms >= detaching.deadline;
        let (requested_in, agreed) = (detaching.requested_in, detaching.agreed.clone());
        let (node, incarnation) = (cx.me(), cx.config.incarnation);
        let Some((view, members)) = cx.view().map(|view| (view.id, view.ids())) else {
            // Without a view, no member relies on this node and none can be asked.
            match cx.watchdog.detach_refusal(&cx.watchdog_reads()) {
                _ if !timed_out => {}
                Some(text) => self.respond_to_detach(cx, &Response::Error(CoreError::Refused { text })),
                None => self.finish_detaching(cx),
            }
            return;
        };
        if timed_out {
            cx.submit(Entry::Away { node, incarnation, detached: false });
            let text = "not all members agreed in time to wait for this node, or it still starts or stops \
                        something; nothing was changed"
                .to_owned();
            self.respond_to_detach(cx, &Response::Error(CoreError::Refused { text }));
        } else if requested_in != Some(view) {
            // Repeated in each view, because the entry may have been lost with the last one.
            if let Some(detaching) = &mut self.detaching {
                detaching.requested_in = Some(view);
                detaching.agreed.clear();
            }
            cx.submit(Entry::Away { node, incarnation, detached: true });
            cx.emit(Effect::DetachRequested);
        } else if members.iter().all(|id| *id == node || agreed.contains(id))
            && !cx.local.is_busy()
            && cx.watchdog.allows_detach(&cx.watchdog_reads())
        {
            self.finish_detaching(cx);
        }
    }

    fn finish_detaching(&mut self, cx: &mut Context) {
        // The peer continues and does not fence a detached node, so the state here is stale until they meet again.
        if cx.has_both_nodes() || cx.lost_peer().is_some() {
            cover!(DetachedPeerWaitsForAll);
            cx.emit(Effect::WaitForAllAgain);
        }
        cx.event("this node leaves its resources running", EventData::Detached { node: cx.name(cx.me()) });
        // Only members are notified. Any other node would conclude that all resources were stopped.
        for peer in cx.other_members() {
            cx.send(peer, Message::Leave);
        }
        self.respond_to_detach(cx, &Response::Done);
        cx.output(Output::Exit(Exit::Detached));
    }

    fn respond_to_detach(&mut self, cx: &mut Context, response: &Response) {
        for id in self.detaching.take().map(|detaching| detaching.requests).unwrap_or_default() {
            cx.output(Output::Reply { id, response: response.clone() });
        }
    }

    /// Records that a member has agreed to wait for this node.
    pub fn handle_will_wait(&mut self, cx: &Reads, from: NodeId, view: ViewId, incarnation: u64) {
        if let Some(detaching) = &mut self.detaching
            && detaching.requested_in == Some(view)
            && incarnation == cx.config.incarnation
        {
            detaching.agreed.insert(from);
        }
    }
}

impl Reads<'_> {
    fn watchdog_reads(&self) -> watchdog::Reads<'_> {
        watchdog::Reads { cluster: self.cluster, local: self.local }
    }
}
