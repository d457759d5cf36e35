//! Reads the state of nodes from `<node_state>` and their attributes (Pacemaker Explained, "Node State", "Special
//! node attributes" and "Tracking Node Health").

use super::{NodeState, Observed};
use crate::Input;
use crate::config::{Config, HealthStrategy, INFINITY, NoQuorum, Node, NodeIdx, NodeKind, Settings, Values};
use rhapsody_cib::{RuleContext, Score, boolean, number, nvpair};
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
    for (at, element) in config.node_indices().zip(elements) {
        let node = &config[at];
        let attributes = attributes(input, settings, node, element, observed.dc == Some(at));
        let mut state = from_attributes(settings, node, attributes);
        state.element = element;
        match element {
            Some(element) if node.is_remote() => {
                let is_flag_set = |name| doc.attr(element, name).is_some_and(is_set);
                state.was_fenced = is_flag_set("node_fenced");
                state.told_maintenance = is_flag_set("node_in_maintenance");
            }
            Some(element) => {
                let report = Report::read(input, element, &state);
                let deadline = report.joining_deadline(settings);
                observed.recheck_not_after(deadline.filter(|&at| at > input.now));
                state.expected_up = report.expected && !state.shutdown;
                let membership = if node.is_quorum_only {
                    Membership::online_if(report.member == Some(true))
                } else if settings.fencing {
                    report.with_fencing(deadline.is_some_and(|at| at <= input.now))
                } else {
                    report.without_fencing()
                };
                membership.apply(&mut state);
                if state.online && !observed.quorate && settings.no_quorum == NoQuorum::Fence {
                    state.mark_unclean("cluster does not have quorum");
                }
            }
            None => {
                state.unseen = true;
                let may_run_resources = node.kind == NodeKind::Member
                    || (node.kind == NodeKind::Remote && node.connection.is_some());
                if may_run_resources && settings.fencing && settings.startup_fencing {
                    state.mark_unclean("node is unclean");
                }
            }
        }
        observed.nodes.push(state);
    }
    reported
}

/// A boolean, or a time where 0 means "no".
fn is_set(text: &str) -> bool {
    boolean::parse(text).unwrap_or_else(|| number::integer(text).is_some_and(|time| time > 0))
}

fn attributes(
    input: &Input,
    settings: &Settings,
    node: &Node,
    state: Option<Element>,
    is_dc: bool,
) -> Values {
    let doc = input.doc;
    let kind = match node.kind {
        NodeKind::Member => "cluster",
        NodeKind::Remote => "remote",
        NodeKind::Guest => "container",
    };
    let cluster_name = settings.property("cluster-name");
    let built_in = [
        ("#uname", Some(node.name.as_str())),
        ("#id", Some(node.id.as_str())),
        ("#kind", Some(kind)),
        ("#is_dc", Some(if is_dc { "true" } else { "false" })),
        ("#cluster-name", cluster_name),
    ];
    let mut attributes: Values =
        built_in.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))).collect();
    let transient =
        state.filter(|_| !node.is_removed).and_then(|state| doc.child(state, "transient_attributes"));
    for owner in [node.element, transient].into_iter().flatten() {
        let context = RuleContext { node: Some(&attributes), ..input.rule_context() };
        let values = nvpair::resolve(doc, owner, "instance_attributes", &context);
        attributes.extend(values);
    }
    if let Some(site) = attributes.get("site-name").cloned().or(cluster_name.map(Into::into)) {
        attributes.entry("#site-name".into()).or_insert(site);
    }
    attributes
}

fn from_attributes(settings: &Settings, node: &Node, attributes: Values) -> NodeState {
    let get = |name: &str| attributes.get(name).map(|value| value.as_str());
    let health = || {
        let values = attributes.iter().filter(|(name, _)| name.starts_with("#health"));
        values.map(|(_, value)| value.as_str())
    };
    let sum = || {
        let scores = health().map(|value| Score(settings.score(value).unwrap_or(0)));
        scores.fold(Score(settings.health_base), |sum, score| sum + score).0
    };
    // Probes may be skipped on a remote node only if fencing can stop resources that would go unnoticed.
    let may_skip_probes = node.kind == NodeKind::Guest || (node.is_remote() && settings.fencing);
    NodeState {
        standby: get("standby").is_some_and(boolean::is_true),
        maintenance: get("maintenance").is_some_and(boolean::is_true),
        shutdown: get("shutdown").is_some_and(|time| time != "0"),
        discovery: !may_skip_probes || get("resource-discovery-enabled").is_none_or(boolean::is_true),
        health: (settings.health != HealthStrategy::None).then(sum),
        worst_health: health().map(|value| colour(settings, value)).min().unwrap_or(1),
        attributes,
        ..NodeState::default()
    }
}

/// -1 for red, 0 for yellow, 1 for green. A number has the colour whose score it does not exceed.
fn colour(settings: &Settings, value: &str) -> i32 {
    let number = || settings.score(value).unwrap_or(INFINITY);
    match value.to_ascii_lowercase().as_str() {
        "red" => -1,
        "yellow" => 0,
        "green" => 1,
        _ if number() <= settings.red => -1,
        _ if number() <= settings.yellow && settings.yellow != 0 => 0,
        _ => 1,
    }
}

/// The membership fields of a member's `<node_state>`.
struct Report<'a> {
    /// Whether the node is in the membership; `None` if that was never reported.
    member: Option<bool>,
    member_since: Option<i64>,
    /// Its cluster program runs.
    running: bool,
    join: &'a str,
    expected: bool,
    shutdown: bool,
    terminate: bool,
}

/// The state of a member that follows from its [`Report`].
#[derive(Clone, Copy)]
enum Membership {
    Online,
    Joining { online: bool },
    Offline,
    Unclean { why: &'static str, online: bool },
}

const LOST_REASON: &str = "peer is no longer part of the cluster";

impl<'a> Report<'a> {
    fn read(input: &Input<'a>, element: Element, state: &NodeState) -> Report<'a> {
        let attr = |name| input.doc.attr(element, name);
        Report {
            member: attr("in_ccm").map(is_set),
            member_since: attr("in_ccm").and_then(number::integer).filter(|&time| time > 1),
            running: attr("crmd").is_some_and(|text| text == "online" || is_set(text)),
            join: attr("join").unwrap_or("down"),
            expected: attr("expected") == Some("member"),
            shutdown: state.shutdown,
            terminate: state.attr("terminate").is_some_and(is_set),
        }
    }

    /// The deadline for a member whose cluster program has not started yet.
    fn joining_deadline(&self, settings: &Settings) -> Option<i64> {
        let since = self.member_since.filter(|_| !self.running && !self.expected)?;
        (settings.node_pending_timeout_s > 0).then(|| since.saturating_add(settings.node_pending_timeout_s))
    }

    fn with_fencing(&self, is_overdue: bool) -> Membership {
        let member = self.member == Some(true);
        let unclean = |why| Membership::Unclean { why, online: member };
        let is_expected_or_terminated = self.expected || self.terminate;
        match self {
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
            Report { expected: false, member: Some(false), running: false, join: "down", .. } => {
                Membership::Offline
            }
            Report { terminate: true, .. } => unclean("fencing was requested"),
            Report { member: Some(false), .. } => unclean(LOST_REASON),
            Report { running: false, .. } => unclean("peer process is no longer available"),
            Report { join: "member", .. } => Membership::Online,
            Report { join: "pending" | "down", .. } => Membership::Joining { online: true },
            _ => unclean("peer was in an unknown state"),
        }
    }

    fn without_fencing(&self) -> Membership {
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
                (state.online, state.pending, state.standby) = (online, true, true)
            }
            Membership::Offline => {}
            Membership::Unclean { why, online } => {
                state.online = online;
                state.is_lost = why == LOST_REASON;
                state.mark_unclean(why);
            }
        }
    }
}

impl NodeState {
    /// Marks the node unclean. The first reason stays.
    pub(super) fn mark_unclean(&mut self, why: &str) {
        self.unclean.get_or_insert_with(|| why.to_owned());
    }
}

impl Observed {
    pub(super) fn recheck_not_after(&mut self, time: Option<i64>) {
        self.recheck_at = self.recheck_at.into_iter().chain(time).min();
    }
}
