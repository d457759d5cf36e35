//! Reads the state of nodes from their `<node_state>` (Pacemaker Explained, "Node State").

use super::{NodeState, Observed, attributes};
use crate::Input;
use crate::config::{Config, NoQuorum, Node, NodeIdx, NodeKind, Settings};
use rhapsody_cib::{boolean, number};
use rhapsody_xml::Element;

/// Fills in `nodes` and `dc`. Returns the nodes that have a `<node_state>`, in document order.
pub(super) fn read(input: &Input, config: &Config, observed: &mut Observed) -> Vec<NodeIdx> {
    let (doc, settings) = (input.doc, &config.settings);
    let by_id = |id: &str| config.node_indices().find(|&node| config[node].id == id);
    observed.dc = doc.attr(doc.root(), "dc-uuid").and_then(by_id);
    let mut elements = vec![None; config.nodes.len()];
    let mut reported = Vec::new();
    for element in input.status("node_state") {
        let by_name = || config.node(doc.attr(element, "uname")?);
        if let Some(node) = doc.attr(element, "id").and_then(by_id).or_else(by_name)
            && elements[node.index()].replace(element).is_none()
        {
            reported.push(node);
        }
    }
    for (index, element) in config.node_indices().zip(elements) {
        let node = &config[index];
        let is_dc = observed.dc == Some(index);
        let mut state =
            attributes::interpret(settings, node, attributes::read(input, settings, node, element, is_dc));
        state.element = element;
        match element {
            Some(element) if node.is_remote() => {
                let is_flag_set = |name| doc.attr(element, name).is_some_and(is_true_or_time);
                state.was_fenced = is_flag_set("node_fenced");
                state.told_maintenance = is_flag_set("node_in_maintenance");
            }
            Some(element) => read_member(input, settings, node, element, &mut state, observed),
            None => mark_unseen(settings, node, &mut state),
        }
        observed.nodes.push(state);
    }
    reported
}

/// Decides whether a member is online, joining, offline or unclean.
fn read_member(
    input: &Input,
    settings: &Settings,
    node: &Node,
    element: Element,
    state: &mut NodeState,
    observed: &mut Observed,
) {
    let report = Report::read(input, element, state);
    let deadline = report.joining_deadline(settings);
    observed.recheck_not_after(deadline.filter(|&time| time > input.now));
    state.expected_up = report.expected && !state.shutdown;
    let membership = if node.is_quorum_only {
        Membership::online_if(report.member == Some(true))
    } else if settings.fencing {
        let is_overdue = deadline.is_some_and(|time| time <= input.now);
        report.membership_with_fencing(is_overdue)
    } else {
        report.membership_without_fencing()
    };
    membership.apply(state);
    if state.online && !observed.quorate && settings.no_quorum == NoQuorum::Fence {
        state.mark_unclean("cluster does not have quorum");
    }
}

/// Resources may be active on a node that has never reported, so `startup-fencing` fences it.
fn mark_unseen(settings: &Settings, node: &Node, state: &mut NodeState) {
    state.unseen = true;
    let may_run_resources =
        node.kind == NodeKind::Member || (node.kind == NodeKind::Remote && node.connection.is_some());
    if may_run_resources && settings.fencing && settings.startup_fencing {
        state.mark_unclean("node is unclean");
    }
}

/// Reads a flag that is written either as a boolean, or as the time since which it holds. A time of 0 means false.
fn is_true_or_time(text: &str) -> bool {
    boolean::parse(text).unwrap_or_else(|| number::integer(text).is_some_and(|time| time > 0))
}

/// The membership fields of a member's `<node_state>`.
struct Report<'a> {
    /// `in_ccm`: whether the node is in the membership; `None` if that was never reported.
    member: Option<bool>,
    /// The time at which it became a member, if `in_ccm` holds one.
    member_since: Option<i64>,
    /// `crmd`: its controller runs.
    running: bool,
    /// The phase of its joining the DC: `down`, `pending`, `member`, `banned` or `nack`.
    join: &'a str,
    /// It is expected to be a member, because it has joined and has not shut down since.
    expected: bool,
    shutdown: bool,
    /// The node attribute `terminate` requests its fencing.
    terminate: bool,
}

/// The state of a member that follows from its [`Report`].
#[derive(Clone, Copy)]
enum Membership {
    Online,
    /// It has not finished joining the DC, and is treated as in standby until it has.
    Joining {
        online: bool,
    },
    Offline,
    /// It has dropped out of the membership, and has to be fenced.
    Lost,
    /// It has to be fenced for another reason.
    Unclean {
        why: &'static str,
        online: bool,
    },
}

impl<'a> Report<'a> {
    fn read(input: &Input<'a>, element: Element, state: &NodeState) -> Report<'a> {
        let attr = |name| input.doc.attr(element, name);
        Report {
            member: attr("in_ccm").map(is_true_or_time),
            // The value 1 is a boolean, not a time.
            member_since: attr("in_ccm").and_then(number::integer).filter(|&time| time > 1),
            running: attr("crmd").is_some_and(|text| text == "online" || is_true_or_time(text)),
            join: attr("join").unwrap_or("down"),
            expected: attr("expected") == Some("member"),
            shutdown: state.shutdown,
            terminate: state.attr("terminate").is_some_and(is_true_or_time),
        }
    }

    /// The deadline for a member whose controller has not started yet (`node-pending-timeout`).
    fn joining_deadline(&self, settings: &Settings) -> Option<i64> {
        let since = self.member_since.filter(|_| !self.running && !self.expected)?;
        (settings.node_pending_timeout_s > 0).then(|| since.saturating_add(settings.node_pending_timeout_s))
    }

    /// The state of the member when fencing is enabled. The first arm that matches decides.
    ///
    /// `is_overdue` says that the joining deadline has passed.
    fn membership_with_fencing(&self, is_overdue: bool) -> Membership {
        let member = self.member == Some(true);
        let unclean = |why| Membership::Unclean { why, online: member };
        // Any other node has not joined yet, or has left cleanly, so its absence is no reason to fence it.
        let is_expected_or_terminated = self.expected || self.terminate;
        match self {
            // A node that was asked to shut down may leave.
            Report { shutdown: true, .. } => Membership::online_if(self.running),
            Report { member: None, .. } => unclean("peer has not been seen by the cluster"),
            Report { join: "banned" | "nack", .. } => unclean("peer failed Pacemaker membership criteria"),
            _ if !is_expected_or_terminated && is_overdue => {
                unclean("peer pending timed out on joining the process group")
            }
            _ if !is_expected_or_terminated && (member || self.running) => {
                Membership::Joining { online: member }
            }
            _ if !is_expected_or_terminated => Membership::Offline,
            // Fencing was requested, but the node is already known to be down.
            Report { expected: false, member: Some(false), running: false, join: "down", .. } => {
                Membership::Offline
            }
            Report { terminate: true, .. } => unclean("fencing was requested"),
            // From here on, the node is expected to be a member.
            Report { member: Some(false), .. } => Membership::Lost,
            Report { running: false, .. } => unclean("peer process is no longer available"),
            Report { join: "member", .. } => Membership::Online,
            Report { join: "pending" | "down", .. } => Membership::Joining { online: true },
            _ => unclean("peer was in an unknown state"),
        }
    }

    /// The state of the member when fencing is disabled. A node that has left the membership is assumed to be down.
    /// One is unclean only if it is still in the membership and its controller has stopped unexpectedly.
    fn membership_without_fencing(&self) -> Membership {
        match self {
            Report { member: None | Some(false), .. } => Membership::Offline,
            Report { running: true, .. } => Membership::online_if(self.join == "member"),
            Report { expected: true, shutdown: false, .. } => {
                Membership::Unclean { why: "peer is unexpectedly down", online: false }
            }
            _ => Membership::Offline,
        }
    }
}

impl Membership {
    fn online_if(online: bool) -> Membership {
        if online { Membership::Online } else { Membership::Offline }
    }

    fn apply(self, state: &mut NodeState) {
        match self {
            Membership::Online => state.online = true,
            Membership::Joining { online } => {
                state.online = online;
                state.pending = true;
                state.standby = true;
            }
            Membership::Offline => {}
            Membership::Lost => {
                state.is_lost = true;
                state.mark_unclean("peer is no longer part of the cluster");
            }
            Membership::Unclean { why, online } => {
                state.online = online;
                state.mark_unclean(why);
            }
        }
    }
}
