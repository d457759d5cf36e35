//! The problems of the membership, of quorum and of single nodes.

use super::{Apart, Cause, Facts, List, Urgency, remote};
use crate::text;
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_reports::core::{FenceEvent, FenceState};
use rhapsody_status::{Health, Node};

/// While a fencing is under way, an older failure is of another incident. Pacemaker may pause for 15 minutes.
const RETRY_PAUSE_MAX_S: i64 = 20 * 60;

/// The reasons for dropping a packet that keep two nodes apart, with their meanings and remedies.
const DROPS: [(&str, &str, &str); 3] = [
    ("wrong_key", "another authkey", "Give all nodes the same /etc/corosync/authkey"),
    ("other_cluster", "another cluster_name", "Give all nodes the same corosync.conf"),
    ("other_version", "another version of the protocol", "Give all nodes the same version of Rhapsody"),
];

pub(super) fn add<'a>(list: &mut List<'a>, facts: Facts<'a>) {
    let status = facts.status;
    let mut apart = facts.apart.cloned().unwrap_or_default();
    apart
        .nodes
        .retain(|name| !status.nodes.iter().any(|node| node.name == *name && (node.online || node.pending)));
    let running = apart.nodes.clone();
    let may_confirm = |node: &Node| status.summary.quorate && !node.online && !running.contains(&node.name);

    // Each unclean node gets a problem of its own instead.
    list.take(|it| it.kind == Kind::WaitingForFencing);
    for node in status.nodes.iter().filter(|node| !node.online) {
        if let Some(problem) = unresolved(list, node, may_confirm(node)) {
            apart.nodes.retain(|name| *name != node.name);
            list.add(Cause::Node(&node.name), problem);
        }
    }
    // These say why this node is alone, and so refute the guess of a firewall.
    let alone = list.take(|it| matches!(it.kind, Kind::CannotJoin | Kind::AddressOnLoopback));
    if !apart.nodes.is_empty() && (alone.is_none() || dropped(&apart).is_some()) {
        let mut problem = packets_lost(&apart);
        problem.evidence.extend(alone.map(|it| it.sentence()));
        for node in status.nodes.iter().filter(|node| apart.nodes.contains(&node.name) && !node.unclean) {
            list.positions.insert(Cause::Node(&node.name), list.problems.len());
        }
        list.problems.push(problem);
    } else {
        list.problems.extend(alone);
    }
    if !status.summary.quorate {
        add_missing_quorum(list, facts, &running);
    }
    // Without quorum, this node knows only that it does not reach the others.
    let is_known =
        |node: &&Node| node.online || status.summary.quorate || status.summary.no_quorum_policy == "ignore";
    for node in status.nodes.iter().filter(is_known) {
        if list.has(Cause::Node(&node.name)) {
            continue;
        }
        let found = match node.unclean && status.summary.stonith_enabled {
            true => Some(unfenced(facts, node, may_confirm(node))),
            false if node.is_remote() && (!node.online || remote::is_tried_in_vain(facts, &node.name)) => {
                remote::offline(list, facts, &node.name)
            }
            false => unavailable(list, node, status.summary.maintenance_mode),
        };
        if let Some(mut problem) = found {
            problem.nodes = vec![node.name.clone()];
            list.add(Cause::Node(&node.name), problem);
        }
    }
}

fn dropped(apart: &Apart) -> Option<(&'static str, &'static str, &'static str)> {
    DROPS.into_iter().find(|(reason, ..)| apart.dropped.iter().any(|it| it == reason))
}

/// The problem of nodes that run the cluster apart from this one.
pub fn packets_lost(apart: &Apart) -> Condition {
    let (local, names, ports) = (&apart.local, text::list(&apart.nodes), text::list(&apart.ports));
    let text = format!(
        "The cluster runs on {names} too, but no cluster packets get through between there and {local}"
    );
    let mut problem = Kind::PacketsLost.says(text).on_all(&apart.nodes);
    let (evidence, advice) = match dropped(apart) {
        Some((reason, meaning, remedy)) => (
            format!("{local} drops packets that have {meaning} ({reason})"),
            format!("{remedy}, and restart the cluster on each node that you have changed"),
        ),
        None => (
            format!("pcsd answers there, so a firewall probably drops UDP port {ports}"),
            format!(
                "Open UDP port {ports} on all nodes and between them; if it is open, check the links' cables and addresses"
            ),
        ),
    };
    problem.evidence.push(evidence);
    problem.advice(advice)
}

fn unresolved(list: &mut List, node: &Node, may_confirm: bool) -> Option<Condition> {
    let problem = list.take(|it| it.kind == Kind::NameUnresolved && it.node() == node.name)?;
    let name = quote(&node.name);
    let fence = Advice::after(
        format!("If that cannot be done, and {name} may be reset, run"),
        format!("rhapsody stonith fence {name}"),
    );
    let may_fence = may_confirm && node.unclean;
    Some(if may_fence { problem.advice(fence).advice(confirm_advice(&name)) } else { problem })
}

/// The problems so far say why nodes are missing, so the first of them is the cause.
fn add_missing_quorum(list: &mut List, facts: Facts, running: &[String]) {
    let mut problem = list
        .take(|it| it.kind == Kind::NoQuorum)
        .unwrap_or(Kind::NoQuorum.says("This partition has no quorum"));
    // Unblocking is for nodes that are down.
    let unblock = list.take(|it| it.kind == Kind::WaitingForAll).filter(|_| running.is_empty());
    if let Some(cause) = list.problems.first_mut() {
        cause.consequences.push(problem.text);
    } else {
        let absent =
            facts.status.nodes.iter().filter(|node| !node.online && !node.pending && !node.is_remote());
        problem.nodes = absent.map(|node| node.name.clone()).collect();
        if !problem.nodes.is_empty() {
            let arguments = problem.nodes.iter().map(|name| quote(name)).collect::<Vec<_>>().join(" ");
            problem.evidence.push(format!("it does not reach {}", text::list(&problem.nodes)));
            let look =
                "Look at the status on the other nodes first: they may be the majority, and run the services";
            let start = Advice::after(
                "If the cluster is stopped there, run",
                format!("rhapsody cluster start {arguments}"),
            );
            problem.advice = vec![look.into(), start];
        }
        list.problems.push(problem);
    }
    list.problems[0].advice.extend(unblock.and_then(|it| Some(it.sequel?.when(&it.text))));
    if facts.status.summary.no_quorum_policy != "ignore" {
        list.problems[0].urgency = Urgency::Critical;
        list.positions.insert(Cause::NoQuorum, 0);
    }
}

/// The condition of a node whose last fencing has failed. `history` has the pending operations, and then the newest.
pub fn failed_fencing(history: &[FenceEvent], node: &str, now: i64) -> Option<Condition> {
    let mut attempts = history.iter().filter(|event| event.target == node && event.action != "on");
    let is_under_way = attempts.clone().any(|event| event.state == FenceState::Pending);
    let last = attempts.find(|event| event.state != FenceState::Pending)?;
    let is_old = is_under_way && last.completed.is_some_and(|at| now.saturating_sub(at) > RETRY_PAUSE_MAX_S);
    let mut found = Kind::FencingBlocked.says(format!("Node {node} could not be fenced")).on(node);
    (found.evidence, found.fix) = (Vec::from_iter(last.reason.clone()), Some(found.next_command()));
    let advice = "Repair the fence device or its settings; the cluster tries again by itself";
    (last.state == FenceState::Failed && !is_old).then(|| found.advice(advice))
}

fn unfenced(facts: Facts, node: &Node, may_confirm: bool) -> Condition {
    let (name, argument) = (&node.name, quote(&node.name));
    let mut found = if let Some(failed) = failed_fencing(&facts.status.fencing, name, facts.cluster.now) {
        failed
    } else if facts.status.summary.maintenance_mode || !facts.cluster.config.can_fence() {
        let unknown = Kind::NodeDown.says(format!("Node {name} is in an unknown state"));
        if node.is_remote() { unknown } else { unknown.advice(start_advice(&argument)) }
    } else {
        let text =
            format!("Waiting until fencing of {name} is confirmed before its resources start elsewhere");
        Kind::WaitingForFencing.says(text).advice("Give the fencing time to end")
    };
    found.urgency = Urgency::Critical;
    found.advice.extend(may_confirm.then(|| confirm_advice(&argument)));
    found
}

fn confirm_advice(name: &str) -> Advice {
    Advice::after(
        format!("Only if you have made sure that {name} is powered off, run"),
        format!("rhapsody stonith confirm {name}"),
    )
}

fn start_advice(name: &str) -> Advice {
    Advice::after(
        format!("Once {name} is up and fit to return, run"),
        format!("rhapsody cluster start {name}"),
    )
}

/// The most serious reason why a node takes no resources.
fn unavailable(list: &mut List, node: &Node, is_maintenance_mode: bool) -> Option<Condition> {
    let (name, argument) = (&node.name, quote(&node.name));
    let found = |kind: Kind, state: &str, advice: Advice| {
        let found = kind.says(format!("Node {name} {state}")).advice(advice);
        Some(found.next(format!("rhapsody log --node {argument}")))
    };
    let when_done = |verb: &str| {
        Advice::after(
            format!("Once the work on {name} is done, run"),
            format!("rhapsody node {verb} {argument}"),
        )
    };
    if node.pending {
        return None;
    }
    if !node.online {
        return found(Kind::NodeDown, "is offline", start_advice(&argument));
    }
    let state = if node.maintenance && !is_maintenance_mode {
        let state = "is in maintenance: its resources are not recovered";
        found(Kind::Maintenance, state, when_done("unmaintenance"))
    } else if node.standby_onfail {
        let advice =
            Advice::after("Repair the cause, and run", format!("rhapsody resource cleanup node={argument}"));
        found(Kind::NodeStandby, "is in standby because of a failure", advice)
    } else if node.standby {
        found(Kind::NodeStandby, "is in standby and takes no resources", when_done("unstandby"))
    } else {
        let advice = "Repair what its #health attributes report".into();
        found(Kind::NodeUnhealthy, "reports poor health", advice).filter(|_| node.health != Health::Green)
    };
    // Planned work has words of its own, and may have its own way back.
    let is_planned = |kind| matches!(kind, Kind::NodeIsOut | Kind::MaintenanceOverdue | Kind::NodeDetached);
    let Some(mut planned) = list.take(|it| is_planned(it.kind) && it.nodes.contains(name)) else {
        return state;
    };
    if planned.sequel.is_none() {
        planned.advice = state.map(|state| state.advice).unwrap_or_default();
    }
    Some(planned)
}
