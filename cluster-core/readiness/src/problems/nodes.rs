//! The problems of the membership, of quorum and of single nodes.

use super::{Apart, Cause, Facts, List, Problem, Urgency, problem, remote, warnings};
use crate::text::{self, quote};
use rhapsody_api::core::{FenceEvent, FenceState};
use rhapsody_status::{Health, Node};

/// While a fencing is under way, an older failure is of another incident. Pacemaker may pause for 15 minutes.
const RETRY_PAUSE_MAX_S: i64 = 20 * 60;

/// The warnings that say why this node is alone, and so refute the guess of a firewall.
const WHY_ALONE: [&str; 2] = ["CANNOT_JOIN", "NODE_ADDRESS_ON_LOOPBACK"];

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
    list.take_warning(|warning| warning.code == "WAITING_FOR_FENCING");
    for node in status.nodes.iter().filter(|node| !node.online) {
        if let Some(problem) = unresolved(list, node, may_confirm(node)) {
            apart.nodes.retain(|name| *name != node.name);
            list.add(Cause::Node(&node.name), problem);
        }
    }
    let alone = list.take_warning(|warning| WHY_ALONE.contains(&warning.code));
    let is_dropping = DROPS.iter().any(|(reason, ..)| apart.dropped.iter().any(|it| it == reason));
    if !apart.nodes.is_empty() && (alone.is_none() || is_dropping) {
        let mut problem = packets_lost(&apart);
        problem.evidence.extend(alone.map(|warning| warning.text.clone()));
        for node in status.nodes.iter().filter(|node| apart.nodes.contains(&node.name) && !node.unclean) {
            list.positions.insert(Cause::Node(&node.name), list.problems.len());
        }
        list.problems.push(problem);
    } else {
        list.problems.extend(alone.map(warnings::convert));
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

/// The problem of nodes that run the cluster apart from this one.
pub fn packets_lost(apart: &Apart) -> Problem {
    let (local, names, ports) = (&apart.local, text::list(&apart.nodes), text::list(&apart.ports));
    let text = format!(
        "The cluster runs on {names} too, but no cluster packets get through between there and {local}"
    );
    let mut problem = problem("PACKETS_LOST", text, "status links");
    (problem.severity, problem.nodes) = (Urgency::Critical, apart.nodes.clone());
    let (evidence, advice) = match DROPS
        .iter()
        .find(|(reason, ..)| apart.dropped.iter().any(|it| it == reason))
    {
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
    (problem.evidence, problem.advice) = (vec![evidence], vec![advice]);
    problem
}

fn unresolved(list: &mut List, node: &Node, may_confirm: bool) -> Option<Problem> {
    let names_it = |text: &str| {
        text.split(' ').any(|word| word.trim_matches(|c: char| !c.is_alphanumeric()) == node.name)
    };
    let warning =
        list.take_warning(|warning| warning.code == "NAME_UNRESOLVED" && names_it(&warning.text))?;
    let mut problem = warnings::convert(warning);
    problem.nodes = vec![node.name.clone()];
    if may_confirm && node.unclean {
        let name = quote(&node.name);
        problem.advice.push(format!(
            "If that cannot be done, and {name} may be reset, run 'rhapsody stonith fence {name}'"
        ));
        problem.advice.push(confirm_advice(&name));
    }
    Some(problem)
}

/// The problems so far say why nodes are missing, so the first of them is the cause.
fn add_missing_quorum(list: &mut List, facts: Facts, running: &[String]) {
    let warning = list.take_warning(|warning| warning.code == "NO_QUORUM");
    let text = warning.map_or("This partition has no quorum", |warning| warning.text.as_str());
    // Unblocking is for nodes that are down.
    let unblock =
        list.take_warning(|warning| warning.code == "WAITING_FOR_ALL").filter(|_| running.is_empty());
    if let Some(cause) = list.problems.first_mut() {
        cause.consequences.push(text.to_owned());
    } else {
        let mut problem = problem("NO_QUORUM", text, "quorum status");
        let absent =
            facts.status.nodes.iter().filter(|node| !node.online && !node.pending && !node.is_remote());
        problem.nodes = absent.map(|node| node.name.clone()).collect();
        if !problem.nodes.is_empty() {
            let arguments = problem.nodes.iter().map(|name| quote(name)).collect::<Vec<_>>().join(" ");
            problem.evidence.push(format!("it does not reach {}", text::list(&problem.nodes)));
            problem.advice = vec![
                "Look at the status on the other nodes first: they may be the majority, and run the services"
                    .to_owned(),
                format!("If the cluster is stopped there, run 'rhapsody cluster start {arguments}'"),
            ];
        }
        list.problems.push(problem);
    }
    list.problems[0].advice.extend(unblock.map(|warning| warning.text.clone()));
    if facts.status.summary.no_quorum_policy != "ignore" {
        list.problems[0].severity = Urgency::Critical;
        list.positions.insert(Cause::NoQuorum, 0);
    }
}

/// The last attempt to fence the node, if it has failed. `history` has the pending operations, and then the newest.
pub fn failed_fencing<'a>(history: &'a [FenceEvent], node: &str, now: i64) -> Option<&'a FenceEvent> {
    let mut attempts = history.iter().filter(|event| event.target == node && event.action != "on");
    let is_under_way = attempts.clone().any(|event| event.state == FenceState::Pending);
    let last = attempts.find(|event| event.state != FenceState::Pending)?;
    let is_old = is_under_way && last.completed.is_some_and(|at| now.saturating_sub(at) > RETRY_PAUSE_MAX_S);
    (last.state == FenceState::Failed && !is_old).then_some(last)
}

fn unfenced(facts: Facts, node: &Node, may_confirm: bool) -> Problem {
    let (name, argument) = (&node.name, quote(&node.name));
    let mut found;
    if let Some(attempt) = failed_fencing(&facts.status.fencing, name, facts.cluster.now) {
        found = problem(
            "FENCING_FAILS",
            format!("Node {name} could not be fenced"),
            &format!("stonith test {argument}"),
        );
        found.evidence.extend(attempt.reason.clone());
        found
            .advice
            .push("Repair the fence device or its settings; the cluster tries again by itself".to_owned());
    } else if facts.status.summary.maintenance_mode || !facts.cluster.config.can_fence() {
        found = problem(
            "NODE_DOWN",
            format!("Node {name} is in an unknown state"),
            &format!("log --node {argument}"),
        );
        found.advice.extend((!node.is_remote()).then(|| start_advice(&argument)));
    } else {
        let text =
            format!("Waiting until fencing of {name} is confirmed before its resources start elsewhere");
        found = problem("WAITING_FOR_FENCING", text, "stonith history");
        found.advice.push("Give the fencing time to end".to_owned());
    }
    found.severity = Urgency::Critical;
    found.advice.extend(may_confirm.then(|| confirm_advice(&argument)));
    found
}

fn confirm_advice(name: &str) -> String {
    format!("Only if you have made sure that {name} is powered off, run 'rhapsody stonith confirm {name}'")
}

fn start_advice(name: &str) -> String {
    format!("Once {name} is up and fit to return, run 'rhapsody cluster start {name}'")
}

/// The most serious reason why a node takes no resources.
fn unavailable(list: &mut List, node: &Node, is_maintenance_mode: bool) -> Option<Problem> {
    let (name, argument) = (&node.name, quote(&node.name));
    let found = |code, state: &str, advice: Option<String>| {
        let mut problem = problem(code, format!("Node {name} {state}"), &format!("log --node {argument}"));
        problem.advice.extend(advice);
        Some(problem)
    };
    let when_done =
        |verb: &str| Some(format!("Once the work on {name} is done, run 'rhapsody node {verb} {argument}'"));
    if node.pending {
        return None;
    }
    if !node.online {
        return found("NODE_DOWN", "is offline", Some(start_advice(&argument)));
    }
    // Planned work has words of its own, and may have its own way back.
    let planned = list.take_warning(|warning| match warning.code {
        "NODE_IS_OUT" => warning.text.starts_with(&format!("{name} is ")),
        "MAINTENANCE_OVERDUE" => warning.text.contains(&format!(" of {name} is ")),
        "NODE_AWAY" => warning.text.split([' ', ',']).any(|word| word == name),
        _ => false,
    });
    let state = if node.maintenance && !is_maintenance_mode {
        found(
            "MAINTENANCE_ON",
            "is in maintenance: its resources are not recovered",
            when_done("unmaintenance"),
        )
    } else if node.standby_onfail {
        let advice = format!("Repair the cause, and run 'rhapsody resource cleanup node={argument}'");
        found("NODE_STANDBY", "is in standby because of a failure", Some(advice))
    } else if node.standby {
        found("NODE_STANDBY", "is in standby and takes no resources", when_done("unstandby"))
    } else if node.health != Health::Green {
        found(
            "NODE_UNHEALTHY",
            "reports poor health",
            Some("Repair what its #health attributes report".to_owned()),
        )
    } else {
        None
    };
    let Some(warning) = planned else { return state };
    let mut problem = warnings::convert(warning);
    if !warning.text.contains("'rhapsody ") {
        problem.advice = state.map(|state| state.advice).unwrap_or_default();
    }
    Some(problem)
}
