//! `crm_mon --simple-status`: one line and an exit code for monitoring systems such as Nagios.

use crate::tools::exit::{Exit, Problem};
use rhapsody_status::{Node, Status};

/// Exit code 1, which monitoring systems read as a warning.
const WARNING: Exit = Exit::Error;
/// Exit code 2, which monitoring systems read as critical.
const CRITICAL: Exit = Exit::InvalidParameter;

/// Prints the line for a cluster whose status could not be read, and returns the exit code.
pub fn print_unreachable(problem: &Problem) -> Exit {
    say!("CLUSTER CRIT: Connection to cluster failed: {}", problem.text.lines().next().unwrap_or_default());
    CRITICAL
}

/// Prints the line for `status`, and returns the exit code.
pub fn print(status: &Status) -> Exit {
    if status.summary.dc.is_none() {
        say!("CLUSTER CRIT: No DC");
        return CRITICAL;
    }
    let offline: Vec<String> = status
        .nodes
        .iter()
        .filter(|node| !node.online && !node.standby)
        .map(|node| format!("offline node: {}", node.name))
        .collect();
    if !offline.is_empty() {
        say!("CLUSTER WARN: {}", offline.join(" "));
        return WARNING;
    }
    let resources = counted(status.summary.resources_configured, "resource instance");
    say!("CLUSTER OK: {}, {resources} configured", node_counts(&status.nodes));
    Exit::Ok
}

/// Counts the online nodes by mode, as in `2 nodes online, 1 standby node`.
fn node_counts(nodes: &[Node]) -> String {
    let online = || nodes.iter().filter(|node| node.online);
    let standby = online().filter(|node| node.standby).count();
    let maintenance = online().filter(|node| !node.standby && node.maintenance).count();
    let mut counts = vec![format!("{} online", counted(online().count() - standby - maintenance, "node"))];
    if standby > 0 {
        counts.push(counted(standby, "standby node"));
    }
    if maintenance > 0 {
        counts.push(counted(maintenance, "maintenance node"));
    }
    counts.join(", ")
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
