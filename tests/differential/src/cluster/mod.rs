//! A simulated cluster. Unlike `crm_simulate`, it leaves the status that a live cluster would: a stop ends the
//! monitors, a failed start counts as INFINITY, time passes, and agents set their node attributes.
//!
//! A node's id is also its name. This file has the membership and the transitions, and `actions` the effects of one
//! action.

mod actions;

use crate::cib::Cib;
use rhapsody_cib::nvpair;
use rhapsody_scheduler::{Options, schedule_document};
use rhapsody_transition::{Action, ActionId, ActionKind};
use rhapsody_xml::Element;

/// The fixed time at which every case is scheduled, in seconds since 1970.
pub const NOW: i64 = 1_700_000_000;

/// The parameter that no agent can reload.
pub const FIXED_PARAMETER: &str = "state";

/// The name of the only ticket.
pub const TICKET: &str = "site";

/// The limit for `settle`. Without stickiness, some layouts never become idle.
const TRANSITIONS_MAX: usize = 6;

pub struct Cluster {
    pub cib: Cib,
    promotion_scores: PromotionScores,
    /// The recurring actions that run.
    pub monitors: Vec<Action>,
    last_call_id: i64,
}

/// The promotion score that a promotable agent sets in each role.
#[derive(Clone, Copy)]
pub struct PromotionScores {
    pub unpromoted: &'static str,
    pub promoted: &'static str,
}

/// An action that fails, and its exit code.
#[derive(Clone, Copy)]
pub struct Failure {
    pub action: ActionId,
    pub rc: i32,
}

/// The attributes of a `node_state`.
struct Membership {
    in_ccm: &'static str,
    crmd: &'static str,
    join: &'static str,
    expected: &'static str,
}

const ONLINE: Membership = Membership { in_ccm: "true", crmd: "online", join: "member", expected: "member" };
/// The node has left unexpectedly.
const LOST: Membership = Membership { in_ccm: "false", crmd: "offline", join: "down", expected: "member" };
/// The node was fenced or shut down.
const DOWN: Membership = Membership { in_ccm: "false", crmd: "offline", join: "down", expected: "down" };

/// Runs our scheduler, and returns the actions of the transition.
pub fn transition(cib: &Cib) -> Vec<Action> {
    schedule_document(&cib.doc, &Options { now: NOW, ..Options::default() }).transition.actions
}

impl Cluster {
    /// Brings all nodes online, and grants the ticket if a constraint needs it. No resource runs yet.
    pub fn boot(cib: Cib, promotion_scores: PromotionScores) -> Cluster {
        let mut cluster = Cluster { cib, promotion_scores, monitors: Vec::new(), last_call_id: 0 };
        for node in cluster.cib.elements("node") {
            cluster.join(&cluster.cib.id(node));
        }
        if !cluster.cib.elements("rsc_ticket").is_empty() {
            cluster.set_ticket("granted", "true");
        }
        cluster
    }

    pub fn online_nodes(&self) -> Vec<String> {
        let is_online = |&state: &Element| self.cib.attr(state, "crmd") == ONLINE.crmd;
        self.cib
            .elements("node_state")
            .into_iter()
            .filter(is_online)
            .map(|state| self.cib.id(state))
            .collect()
    }

    /// Brings a node online, without an operation history.
    pub fn join(&mut self, node: &str) {
        self.erase_history(node);
        self.set_membership(node, ONLINE);
    }

    /// Takes a node offline unexpectedly, so that it is unclean.
    pub fn lose(&mut self, node: &str) {
        self.set_membership(node, LOST);
    }

    /// Sets an attribute of the ticket's state.
    pub fn set_ticket(&mut self, name: &str, value: &str) {
        let tickets = self.cib.ensure_child(self.cib.section("status"), "tickets", "");
        let ticket = self.cib.ensure_child(tickets, "ticket_state", TICKET);
        self.cib.set_attrs(ticket, &[("last-granted", &NOW.to_string()), (name, value)]);
    }

    /// Sets a transient node attribute. An empty value deletes it.
    pub fn set_attribute(&mut self, node: &str, name: &str, value: &str) {
        let block = self.ensure_attributes(node);
        nvpair::set_or_remove(&mut self.cib.doc, block, name, value);
    }

    /// Runs transitions until only pseudo-actions remain.
    pub fn settle(&mut self) {
        for _ in 0..TRANSITIONS_MAX {
            let actions = transition(&self.cib);
            if actions.iter().all(|action| action.kind == ActionKind::Pseudo) {
                return;
            }
            self.run(&actions, None);
        }
    }

    /// Runs a transition. A `failure` ends it; only the actions that are ready at the same time still complete.
    pub fn run(&mut self, actions: &[Action], failure: Option<Failure>) {
        let mut done: Vec<ActionId> = Vec::new();
        while !failure.is_some_and(|failure| done.contains(&failure.action)) {
            let is_ready = |action: &&Action| {
                !done.contains(&action.id) && action.inputs.iter().all(|input| done.contains(input))
            };
            let ready: Vec<&Action> = actions.iter().filter(is_ready).collect();
            if ready.is_empty() {
                return;
            }
            for action in ready {
                let rc = match failure {
                    Some(failure) if failure.action == action.id => failure.rc,
                    _ => action.target_rc(),
                };
                self.perform(action, rc);
                done.push(action.id);
            }
        }
    }

    /// Changes a node's membership, which also ends its transient attributes and its monitors.
    fn set_membership(&mut self, node: &str, Membership { in_ccm, crmd, join, expected }: Membership) {
        let state = self.ensure_node_state(node);
        let attributes =
            [("uname", node), ("in_ccm", in_ccm), ("crmd", crmd), ("join", join), ("expected", expected)];
        self.cib.set_attrs(state, &attributes);
        self.cib.remove_where(state, |cib, element| cib.doc.name(element) == "transient_attributes");
        self.monitors.retain(|monitor| monitor.node.as_deref() != Some(node));
        self.update_quorum_and_dc();
    }

    fn update_quorum_and_dc(&mut self) {
        let (online, node_count) = (self.online_nodes(), self.cib.elements("node").len());
        // A two-node cluster keeps its quorum, as with `two_node`.
        let quorum = if node_count == 2 || 2 * online.len() > node_count { "1" } else { "0" };
        let dc = online.first().map_or("", String::as_str);
        self.cib.set_attrs(self.cib.doc.root(), &[("have-quorum", quorum), ("dc-uuid", dc)]);
    }

    fn erase_history(&mut self, node: &str) {
        let state = self.ensure_node_state(node);
        self.cib.remove_where(state, |cib, element| cib.doc.name(element) == "lrm");
    }

    fn ensure_node_state(&mut self, node: &str) -> Element {
        self.cib.ensure_child(self.cib.section("status"), "node_state", node)
    }

    /// Returns the block of a node's transient attributes.
    fn ensure_attributes(&mut self, node: &str) -> Element {
        let state = self.ensure_node_state(node);
        let transient = self.cib.ensure_child(state, "transient_attributes", node);
        self.cib.ensure_child(transient, "instance_attributes", &format!("status-{node}"))
    }
}
