//! The problems listed on the overview, each with a description and a next step.

use crate::readiness::UNFENCEABLE_PREFIX;
use crate::state::{State, Tone, label};
use crate::widgets::{button, node_url, resource_url};
use crate::{Cluster, Context};
use maud::{Markup, Render, html};
use rhapsody_api::core::FenceState;
use rhapsody_ops::objects::Kind;
use rhapsody_readiness::{Finding, Readiness, text};
use rhapsody_rest::hosts::Known;
use rhapsody_status::{Entry, Failure, Health, Node, Warning};

/// The code of the status warning that ACLs hide a part of the CIB from the user.
pub const HIDDEN_BY_ACLS: &str = "SEEN_IN_PART";
/// The code of the status warning that this partition has no quorum.
const NO_QUORUM: &str = "NO_QUORUM";

const MINORITY_NOTE: &str = "It may be the minority: the other nodes may be healthy and run the services.";

/// The port of a node's console if the known hosts name no other.
const PCSD_PORT: u16 = 2224;

pub struct Problem {
    pub tone: Tone,
    text: String,
    /// The buttons and links for the next step.
    next_step: Markup,
}

impl Problem {
    fn new(tone: Tone, text: impl Into<String>, next_step: Markup) -> Problem {
        Problem { tone, text: text.into(), next_step }
    }
}

impl Render for Problem {
    fn render(&self) -> Markup {
        html! { li.problem.(self.tone) { p.mark { (self.text) } div.buttons { (self.next_step) } } }
    }
}

/// Collects all problems, the most urgent first.
pub fn collect(context: &Context, cluster: Cluster, readiness: Option<&Readiness>) -> Vec<Problem> {
    let status = cluster.status;
    let mut problems: Vec<_> =
        status.warnings.iter().filter_map(|warning| warning_problem(context, cluster, warning)).collect();
    if !cluster.quorum.quorate && status.warnings.iter().all(|warning| warning.code != NO_QUORUM) {
        problems.push(quorum_problem(context, cluster, "This partition has no quorum."));
    }
    if status.summary.maintenance_mode {
        let text = "The cluster is in maintenance mode: nothing is monitored or recovered.";
        let next_step = button(context, "End maintenance", "end-cluster-maintenance", &[]);
        problems.push(Problem::new(Tone::Warn, text, next_step));
    }
    problems.extend(status.nodes.iter().filter_map(|node| node_problem(context, cluster, node)));
    problems.extend(status.resources.iter().filter_map(|entry| resource_problem(context, entry)));
    problems.extend(status.failures.iter().map(|failure| failure_problem(context, failure)));
    if cluster.quorum.quorate {
        problems.extend(readiness.and_then(|readiness| readiness_problem(cluster, readiness)));
    }
    problems.sort_by_key(|problem| problem.tone);
    problems
}

/// Turns a warning of the status into a problem, unless another problem reports the same.
fn warning_problem(context: &Context, cluster: Cluster, warning: &Warning) -> Option<Problem> {
    let add_device = || button(context, "Add fence device", "fence-device", &[]);
    let text = format!("{}.", warning.text.trim_end_matches('.'));
    Some(match warning.code {
        // The problems of nodes and resources already report these.
        "NOTHING_STARTS" | "WAITING_FOR_FENCING" => return None,
        // `node_problem` reports only the links of this node. One between two other nodes needs the warning.
        "LINK_DOWN" if cluster.status.nodes.iter().any(|node| has_dead_link(cluster, node)) => return None,
        // `readiness_problem` reports these from the full result of the check.
        "NOT_READY" | "NOT_PROVEN" => return None,
        HIDDEN_BY_ACLS => Problem::new(Tone::Idle, text, html! {}),
        NO_QUORUM => quorum_problem(context, cluster, &text),
        "FENCING_REPEATS" => Problem::new(Tone::Bad, text, log_link()),
        "NO_STONITH" => {
            Problem::new(Tone::Bad, "No resource starts until the cluster has a fence device.", add_device())
        }
        "FENCING_OFF" if Kind::FenceDevice.elements(cluster.cib).is_empty() => {
            Problem::new(Tone::Warn, text, add_device())
        }
        "FENCING_OFF" => {
            Problem::new(Tone::Warn, text, button(context, "Turn fencing on", "enable-fencing", &[]))
        }
        _ => Problem::new(Tone::Warn, text, log_link()),
    })
}

/// Reports the loss of quorum, with links to the consoles of the nodes that this one does not reach.
fn quorum_problem(context: &Context, cluster: Cluster, sentence: &str) -> Problem {
    // If the known hosts cannot be read, the links use the nodes' names.
    let known_hosts = context.query(rhapsody_rest::HOST_LIST, &rhapsody_rest::Nothing {}).unwrap_or_default();
    let links = html! {
        @for member in cluster.members.members.iter().filter(|member| !member.online) {
            a href=(console_url(&member.name, known_hosts.get(&member.name))) { "Console of " (member.name) }
        }
        (log_link())
    };
    Problem::new(Tone::Bad, format!("{sentence} {MINORITY_NOTE}"), links)
}

/// The URL of a node's console: the first address of its known host, or else the node's name.
fn console_url(node: &str, known_host: Option<&Known>) -> String {
    let destination = known_host.and_then(|host| host.dest_list.first());
    let address = destination.map(|destination| destination.addr.as_str());
    let host = address.filter(|address| !address.is_empty()).unwrap_or(node);
    let port = destination.map_or(PCSD_PORT, |destination| destination.port);
    let is_ipv6 = host.contains(':');
    if is_ipv6 { format!("https://[{host}]:{port}/") } else { format!("https://{host}:{port}/") }
}

fn log_link() -> Markup {
    html! { a href="/ui/log" { "Read the log" } }
}

/// Returns the most serious problem of a node, if it has any.
fn node_problem(context: &Context, cluster: Cluster, node: &Node) -> Option<Problem> {
    let name = node.name.as_str();
    let action = |label, dialog| button(context, label, dialog, &[("id", name)]);
    let details = || html! { a href=(node_url(name)) { "Details" } };
    let problem = if node.unclean && !cluster.quorum.quorate {
        let text = "cannot be reached from here. Look at its own console before you act.";
        Problem::new(Tone::Bad, text, details())
    } else if node.unclean {
        let next_step = html! {
            (details()) (action("Fence", "fence")) (action("Confirm it is off", "confirm-off"))
        };
        Problem::new(Tone::Bad, unclean_text(cluster, node), next_step)
    } else if !node.online && !node.pending {
        let next_step = html! { (details()) @if !node.is_remote() { (action("Start node", "start-node")) } };
        Problem::new(Tone::Bad, "is offline.", next_step)
    } else if has_dead_link(cluster, node) {
        Problem::new(Tone::Warn, "has a link that is down.", details())
    } else if node.maintenance {
        let next_step = action("End maintenance", "end-maintenance");
        Problem::new(Tone::Warn, "is in maintenance: its resources are not recovered.", next_step)
    } else if node.standby_onfail {
        let next_step = button(context, "Clean up", "cleanup", &[("node", name)]);
        Problem::new(Tone::Warn, "is in standby because of a failure.", next_step)
    } else if node.standby {
        Problem::new(
            Tone::Warn,
            "is in standby and takes no resources.",
            action("End standby", "end-standby"),
        )
    } else if node.health != Health::Green {
        Problem::new(Tone::Warn, "reports poor health.", details())
    } else {
        return None;
    };
    Some(Problem { text: format!("Node {name} {}", problem.text), ..problem })
}

/// Completes the sentence about an unclean node, according to its latest fencing.
fn unclean_text(cluster: Cluster, node: &Node) -> &'static str {
    let latest_fencing = cluster.status.fencing.iter().find(|event| event.target == node.name);
    if latest_fencing.is_some_and(|event| event.state == FenceState::Failed) {
        "could not be fenced. Its resources cannot start elsewhere."
    } else {
        "is in an unknown state. Its resources wait until it is fenced."
    }
}

/// Whether `node` is online, but one of the links from this node to it is down.
fn has_dead_link(cluster: Cluster, node: &Node) -> bool {
    let members = &cluster.members.members;
    members.iter().any(|member| member.name == node.name && member.online && member.links.contains(&false))
}

fn resource_problem(context: &Context, entry: &Entry) -> Option<Problem> {
    let (id, instances) = (entry.id(), entry.primitives());
    if instances.iter().all(|instance| instance.orphaned && !instance.active) {
        return None;
    }
    let outage = |text: &str| {
        let next_step = html! { a href=(resource_url(id)) { "See why" } };
        Problem::new(Tone::Bad, format!("Resource {id} {text}"), next_step)
    };
    // `capped` means that `target-role=Unpromoted` prevents the promotion on purpose.
    let should_be_promoted = matches!(entry, Entry::Clone(clone) if clone.promotable)
        && !instances.iter().any(|instance| instance.capped);
    Some(match State::of_instances(&instances).label {
        label::BLOCKED => outage("is blocked: the cluster cannot recover it."),
        label::FAILED => outage("has failed."),
        label::STOPPED => outage("is not running."),
        label::PARTLY_STARTED => outage("runs only in part."),
        label::UNPROMOTED if should_be_promoted => outage("has no promoted instance."),
        label::UNMANAGED => {
            let text = format!("Resource {id} is unmanaged and is not recovered.");
            Problem::new(Tone::Warn, text, button(context, "Manage", "manage", &[("id", id)]))
        }
        _ => return None,
    })
}

fn failure_problem(context: &Context, failure: &Failure) -> Problem {
    let id = failure.resource();
    let next_step = html! {
        a href=(resource_url(id)) { "Details" }
        (button(context, "Clean up", "cleanup", &[("id", id), ("node", &failure.node)]))
    };
    Problem::new(Tone::Warn, failure_text(failure), next_step)
}

/// Describes a failed action in one sentence.
pub fn failure_text(failure: &Failure) -> String {
    // The `op-status` of an agent that ran to completion. Only then is its exit code meaningful.
    const STATUS_DONE: i32 = 0;
    let result = if failure.status_code == STATUS_DONE { failure.rc_text } else { failure.status };
    let result = result.to_lowercase();
    let reason =
        if failure.exit_reason.is_empty() { String::new() } else { format!(" ({})", failure.exit_reason) };
    format!("The {} of {} failed on {}: {result}{reason}.", failure.task, failure.resource(), failure.node)
}

/// Summarizes the readiness check in one line; its card has the details. A one-node cluster is not reported for being
/// unable to survive the loss of its node.
fn readiness_problem(cluster: Cluster, readiness: &Readiness) -> Option<Problem> {
    let summary = text::summary(readiness).filter(|_| cluster.status.nodes.len() > 1);
    let finding = readiness.findings.iter().find(|finding| needs_own_problem(finding));
    let text = summary.or_else(|| finding.map(|finding| finding.text.clone()))?;
    Some(Problem::new(Tone::Warn, format!("{text}."), html! { a href="#readiness" { "See why" } }))
}

/// Whether a finding is an unacknowledged error that no problem of a node or of the status reports.
fn needs_own_problem(finding: &Finding) -> bool {
    const ID_PREFIXES: [&str; 3] = [UNFENCEABLE_PREFIX, "same-plug@", "corosync-conf-refused"];
    finding.acknowledged.is_none() && ID_PREFIXES.iter().any(|prefix| finding.id.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_known_host_without_an_address_is_linked_by_its_name() {
        let host: Known = serde_json::from_value(json!({"dest_list": [{"addr": "", "port": 2300}]})).unwrap();
        assert_eq!(console_url("n2", Some(&host)), "https://n2:2300/");
    }
}
