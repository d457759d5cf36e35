//! The problems listed on the overview, each with a description and a next step.

use crate::state::{State, Tone};
use crate::widgets::{button, node_url, resource_url};
use crate::{Cluster, Context};
use maud::{Markup, Render, html};
use rhapsody_api::core::FenceState;
use rhapsody_ops::objects::Kind;
use rhapsody_readiness::{Readiness, text};
use rhapsody_status::{Entry, Failure, Health, Node, Warning};

const MINORITY_NOTE: &str = "It may be the minority: the other nodes may be healthy and run the services.";

const PCSD_PORT: u16 = 2224;

pub struct Problem {
    pub tone: Tone,
    text: String,
    /// The buttons and links for the next step.
    next: Markup,
}

impl Render for Problem {
    fn render(&self) -> Markup {
        html! { li.problem.(self.tone) { p.mark { (self.text) } div.buttons { (self.next) } } }
    }
}

/// Collects all problems, the most urgent first.
pub fn all(context: &Context, cluster: Cluster, readiness: Option<&Readiness>) -> Vec<Problem> {
    let status = cluster.status;
    let mut problems: Vec<_> =
        status.warnings.iter().filter_map(|warning| warning_problem(context, cluster, warning)).collect();
    if !cluster.quorum.quorate && status.warnings.iter().all(|warning| warning.code != "NO_QUORUM") {
        let text = format!("This partition has no quorum. {MINORITY_NOTE}");
        problems.push(Problem { tone: Tone::Bad, text, next: other_consoles(context, cluster) });
    }
    if status.summary.maintenance_mode {
        let text = "The cluster is in maintenance mode: nothing is monitored or recovered.".into();
        problems.push(Problem {
            tone: Tone::Warn,
            text,
            next: button(context, "End maintenance", "end-cluster-maintenance", &[]),
        });
    }
    problems.extend(status.nodes.iter().filter_map(|node| node_problem(context, cluster, node)));
    problems.extend(status.resources.iter().filter_map(|entry| resource_problem(context, entry)));
    problems.extend(status.failures.iter().map(|failure| failure_problem(context, failure)));
    problems.extend(
        readiness
            .filter(|_| cluster.quorum.quorate)
            .and_then(|readiness| readiness_problem(cluster, readiness)),
    );
    problems.sort_by_key(|problem| problem.tone);
    problems
}

/// Links to the consoles of the nodes that this one does not reach.
fn other_consoles(context: &Context, cluster: Cluster) -> Markup {
    let known_hosts = context.query(rhapsody_rest::HOST_LIST, &rhapsody_rest::Nothing {}).unwrap_or_default();
    let url = |name: &String| {
        let first_destination = known_hosts.get(name).and_then(|host| host.dest_list.first());
        let (host, port) = first_destination
            .map_or((name.as_str(), PCSD_PORT), |destination| (destination.addr.as_str(), destination.port));
        if host.contains(':') {
            format!("https://[{host}]:{port}/")
        } else {
            format!("https://{host}:{port}/")
        }
    };
    html! {
        @for member in cluster.members.members.iter().filter(|member| !member.online) {
            a href=(url(&member.name)) { "Console of " (member.name) }
        }
        (log_link())
    }
}

/// Summarizes the readiness check in one line; its card has the details. A one-node cluster is not reported for being
/// unable to survive the loss of its node.
fn readiness_problem(cluster: Cluster, readiness: &Readiness) -> Option<Problem> {
    let mut findings = readiness.findings.iter().filter(|finding| finding.acknowledged.is_none());
    // Other error findings are already reported as problems of a node or of the status.
    let finding = findings.find(|finding| {
        ["unfenceable@", "same-plug@", "corosync-conf-refused"]
            .iter()
            .any(|code| finding.id.starts_with(code))
    });
    let summary = text::summary(readiness).filter(|_| cluster.status.nodes.len() > 1);
    let text = format!("{}.", summary.or(finding.map(|finding| finding.text.clone()))?);
    Some(Problem { tone: Tone::Warn, text, next: html! { a href="#readiness" { "See why" } } })
}

fn log_link() -> Markup {
    html! { a href="/ui/log" { "Read the log" } }
}

fn warning_problem(context: &Context, cluster: Cluster, warning: &Warning) -> Option<Problem> {
    let add_device = || button(context, "Add fence device", "fence-device", &[]);
    let mut text = format!("{}.", warning.text.trim_end_matches('.'));
    let (tone, next) = match warning.code {
        // The problems of nodes and resources already report these.
        "NOTHING_STARTS" | "WAITING_FOR_FENCING" | "LINK_DOWN"
            if !is_unreported_link_failure(cluster, warning) =>
        {
            return None;
        }
        "SEEN_IN_PART" => (Tone::Idle, html! {}),
        "NO_STONITH" => {
            text = "No resource starts until the cluster has a fence device.".into();
            (Tone::Bad, add_device())
        }
        "FENCING_OFF" if Kind::FenceDevice.elements(cluster.cib).is_empty() => (Tone::Warn, add_device()),
        "FENCING_OFF" => (Tone::Warn, button(context, "Turn fencing on", "enable-fencing", &[])),
        "NO_QUORUM" => {
            text = format!("{text} {MINORITY_NOTE}");
            (Tone::Bad, other_consoles(context, cluster))
        }
        // `readiness_problem` reports these from the full result of the check.
        "NOT_READY" | "NOT_PROVEN" => return None,
        _ => (Tone::Warn, log_link()),
    };
    Some(Problem { tone, text, next })
}

/// Whether this is a `LINK_DOWN` that no node's problem reports, because the link is between two other nodes.
fn is_unreported_link_failure(cluster: Cluster, warning: &Warning) -> bool {
    warning.code == "LINK_DOWN" && !cluster.status.nodes.iter().any(|node| has_dead_link(cluster, node))
}

fn has_dead_link(cluster: Cluster, node: &Node) -> bool {
    cluster
        .members
        .members
        .iter()
        .any(|member| member.name == node.name && member.online && member.links.contains(&false))
}

/// Returns the most serious problem of a node, if it has any.
fn node_problem(context: &Context, cluster: Cluster, node: &Node) -> Option<Problem> {
    let name = node.name.as_str();
    let action = |label, dialog| button(context, label, dialog, &[("id", name)]);
    let details = || html! { a href=(node_url(name)) { "Details" } };
    let fencing = cluster.status.fencing.iter().find(|event| event.target == name);
    let (tone, text, next) = if node.unclean && !cluster.quorum.quorate {
        (Tone::Bad, "cannot be reached from here. Look at its own console before you act.", details())
    } else if node.unclean {
        let text = if fencing.is_some_and(|event| event.state == FenceState::Failed) {
            "could not be fenced. Its resources cannot start elsewhere."
        } else {
            "is in an unknown state. Its resources wait until it is fenced."
        };
        (
            Tone::Bad,
            text,
            html! { (details()) (action("Fence", "fence")) (action("Confirm it is off", "confirm-off")) },
        )
    } else if !node.online && !node.pending {
        (
            Tone::Bad,
            "is offline.",
            html! { (details()) @if !node.is_remote() { (action("Start node", "start-node")) } },
        )
    } else if has_dead_link(cluster, node) {
        (Tone::Warn, "has a link that is down.", details())
    } else if node.maintenance {
        (
            Tone::Warn,
            "is in maintenance: its resources are not recovered.",
            action("End maintenance", "end-maintenance"),
        )
    } else if node.standby_onfail {
        (
            Tone::Warn,
            "is in standby because of a failure.",
            button(context, "Clean up", "cleanup", &[("node", name)]),
        )
    } else if node.standby {
        (Tone::Warn, "is in standby and takes no resources.", action("End standby", "end-standby"))
    } else if node.health != Health::Green {
        (Tone::Warn, "reports poor health.", details())
    } else {
        return None;
    };
    Some(Problem { tone, text: format!("Node {name} {text}"), next })
}

fn resource_problem(context: &Context, entry: &Entry) -> Option<Problem> {
    let (id, instances) = (entry.id(), entry.primitives());
    if instances.iter().all(|instance| instance.orphaned && !instance.active) {
        return None;
    }
    let why = || html! { a href=(resource_url(id)) { "See why" } };
    let wants_promotion = matches!(entry, Entry::Clone(clone) if clone.promotable)
        && !instances.iter().any(|instance| instance.capped);
    let (tone, text, next) = match State::of_all(&instances).label {
        "Blocked" => (Tone::Bad, "is blocked: the cluster cannot recover it.", why()),
        "Failed" => (Tone::Bad, "has failed.", why()),
        "Stopped" => (Tone::Bad, "is not running.", why()),
        "Partly started" => (Tone::Bad, "runs only in part.", why()),
        "Unpromoted" if wants_promotion => (Tone::Bad, "has no promoted instance.", why()),
        "Unmanaged" => (
            Tone::Warn,
            "is unmanaged and is not recovered.",
            button(context, "Manage", "manage", &[("id", id)]),
        ),
        _ => return None,
    };
    Some(Problem { tone, text: format!("Resource {id} {text}"), next })
}

fn failure_problem(context: &Context, failure: &Failure) -> Problem {
    let id = failure.resource();
    let next = html! {
        a href=(resource_url(id)) { "Details" }
        (button(context, "Clean up", "cleanup", &[("id", id), ("node", &failure.node)]))
    };
    Problem { tone: Tone::Warn, text: failure_text(failure), next }
}

pub fn failure_text(failure: &Failure) -> String {
    // The exit code is meaningful only if the agent ran to completion.
    let result = if failure.status_code == 0 { failure.rc_text } else { failure.status }.to_lowercase();
    let reason =
        if failure.exit_reason.is_empty() { String::new() } else { format!(" ({})", failure.exit_reason) };
    format!("The {} of {} failed on {}: {result}{reason}.", failure.task, failure.resource(), failure.node)
}
