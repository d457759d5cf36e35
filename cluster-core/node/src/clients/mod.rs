//! Requests of this node's clients that wait for a response.
//!
//! Reads are answered at once from the local replica. Everything else is forwarded to the DC, except for reloading
//! corosync.conf and detaching.

mod detach;
mod forwarding;
mod queries;
mod records;
mod reload;

pub(crate) use records::Caller;

use crate::context::{ComponentContext, extends};
use crate::fencer::Fencer;
use crate::invariant::{Checked, ensure};
use crate::local::LocalOperations;
use crate::membership::Cluster;
use crate::replica::config::Stamp;
use crate::replica::entry::{Entry, Origin};
use crate::replica::records::edit::Edit;
use crate::watchdog::Watchdog;
use crate::wire::Message;
use crate::{Exit, NodeId, Output};
use detach::Detaching;
use forwarding::{PENDING_MAX, Pending};
use reload::Reload;
use rhapsody_protocol::{FenceState, Request};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Clients {
    /// The requests that are forwarded to the DC, by id.
    pending: BTreeMap<u64, Pending>,
    /// The coming requests that are from running operations, by id.
    from_operations: BTreeMap<u64, Caller>,
    /// The requests to reload corosync.conf, by id.
    reloads: BTreeMap<u64, Reload>,
    detaching: Option<Detaching>,
}

pub(crate) struct Reads<'a> {
    pub cluster: Cluster<'a>,
    pub local: &'a LocalOperations,
    pub watchdog: &'a Watchdog,
    pub fencer: &'a Fencer,
}
extends!(Reads, cluster: Cluster<'a>);

#[derive(Debug)]
pub(crate) enum Effect {
    /// A request for this node's controller, with the configuration that an earlier DC prepared for it.
    Request(Origin, Request, Option<Stamp>),
    /// The same for an attribute that no agent sets.
    AttributeOfClient(Origin, Request),
    /// An agent's records for this node's controller, and the time at which they stop waiting for a fence race.
    Records(Origin, Vec<Edit>, u64),
    /// The DC was asked to let this node detach.
    DetachRequested,
    /// The next process must obey `wait_for_all`.
    WaitForAllAgain,
    /// The DC has dismissed this node, which is not shutting down. A new view makes it expected again.
    DismissedUnexpectedly,
}

pub(crate) type Context<'a> = ComponentContext<Reads<'a>, Effect>;

impl Clients {
    pub(crate) fn on_entry(&mut self, cx: &mut Context, entry: &Entry) {
        match entry {
            Entry::Fenced { node, .. } => {
                self.on_fencing_ended(cx, *node, Ok(()));
                self.retry_reloads(cx);
            }
            Entry::FenceEvent { event: Some(event), .. } if event.state != FenceState::Pending => {
                let Some(node) = cx.id_of(&event.target) else { return };
                let reason = event.reason.as_deref().unwrap_or_default();
                let result = if event.state == FenceState::Failed { Err(reason) } else { Ok(()) };
                self.on_fencing_ended(cx, node, result);
            }
            Entry::Prepare { stamp, origin, .. } => self.on_prepared(cx, *origin, stamp),
            Entry::Dismiss { node } if *node == cx.me() => self.on_dismissed(cx),
            _ => {}
        }
    }

    /// Announces the shutdown and exits, once the DC has stopped all resources here.
    fn on_dismissed(&mut self, cx: &mut Context) {
        if !cx.local.is_leaving() && !cx.local.own_state().attributes.contains_key("shutdown") {
            return cx.emit(Effect::DismissedUnexpectedly);
        }
        let peers: Vec<NodeId> =
            cx.config.corosync.nodes.iter().map(|peer| peer.id).filter(|id| *id != cx.me()).collect();
        for peer in peers {
            cx.send(peer, Message::Leave);
        }
        cx.output(Output::Exit(Exit::Left));
    }

    pub fn expect_from_operation(&mut self, id: u64, caller: Caller) {
        self.from_operations.insert(id, caller);
    }

    /// Called for a request that is answered here, and so is never forwarded.
    pub fn forget_caller(&mut self, id: u64) {
        self.from_operations.remove(&id);
    }

    /// Forgets a forwarded request whose client has disconnected.
    pub fn abandon(&mut self, cx: &mut Context, id: u64) {
        if let Some(holder) = self.pending.remove(&id).and_then(|pending| pending.holder()) {
            cx.end_turn(id, holder);
        }
    }

    pub fn deadline(&self) -> Option<u64> {
        let forwarded = self.pending.values().map(|pending| pending.deadline);
        let reloads = self.reloads.values().map(|reload| reload.deadline);
        forwarded.chain(reloads).chain(self.detaching.as_ref().map(|detaching| detaching.deadline)).min()
    }

    pub fn check_invariants(&self, cx: &Reads) -> Checked {
        ensure(self.pending.len() <= PENDING_MAX, "the number of waiting requests is bounded")?;
        ensure(
            self.pending.values().all(|pending| cx.now.mono_ms < pending.deadline),
            "no request outlives its deadline",
        )
    }
}
