//! `quorum device status` for the embedded engine. The labels are those of corosync-qdevice-tool, which scripts match.

use rhapsody_api::core::Quorum;
use rhapsody_conf::witness::Algorithm;
use rhapsody_conf::{Settings, TieBreaker, Witness};
use serde_json::Value;

fn section(title: &str, rows: Vec<(&str, String)>) -> String {
    let rows: Vec<String> =
        rows.iter().map(|(label, value)| format!("{:23} {value}\n", format!("{label}:"))).collect();
    format!("{title}\n{}\n{}", "-".repeat(title.len()), rows.concat())
}

fn join_ids(ids: impl Iterator<Item = u32>) -> String {
    ids.map(|id| id.to_string()).collect::<Vec<_>>().join(", ")
}

/// Formats the status. `client` is the core's statistics of its connection to the device.
pub fn text(
    settings: &Settings,
    witness: &Witness,
    quorum: &Quorum,
    client: &Value,
    verbose: bool,
) -> String {
    let either = |is_true: bool, yes: &str, no: &str| if is_true { yes } else { no }.to_owned();
    let is_connected = client["connected"] == true;
    let mut node = vec![
        ("Model", "Net".to_owned()),
        ("Node ID", join_ids(quorum.members.iter().filter(|member| member.local).map(|member| member.id))),
        ("Configured node list", join_ids(settings.nodes.iter().map(|node| node.id))),
        ("Membership node list", join_ids(quorum.members.iter().map(|member| member.id))),
    ];
    let tie_breaker = match &witness.tie_breaker {
        TieBreaker::Lowest => "Node with lowest node ID".to_owned(),
        TieBreaker::Highest => "Node with highest node ID".to_owned(),
        TieBreaker::Nodes(ids) => format!("Node with node ID {}", join_ids(ids.iter().copied())),
    };
    let mut net = vec![
        ("Cluster name", settings.cluster_name.clone().unwrap_or_default()),
        ("QNetd host", format!("{}:{}", witness.host, witness.port)),
        ("Algorithm", either(witness.algorithm == Algorithm::LastManStanding, "LMS", "Fifty-Fifty split")),
        ("Tie-breaker", tie_breaker),
        ("State", either(is_connected, "Connected", "Connect failed")),
        ("Vote", client["vote"].as_str().unwrap_or("none").to_owned()),
    ];
    net.extend(client["problem"].as_str().map(|problem| ("Problem", problem.to_owned())));
    net.extend(
        client["heuristics_passed"]
            .as_bool()
            .map(|passed| ("Heuristics result", either(passed, "Pass", "Fail"))),
    );
    if is_connected {
        net.push(("Records changes", either(client["remembers"] == true, "Yes", "No")));
    }
    if verbose {
        node.push(("Heuristics", either(witness.heuristics.is_some(), "Enabled", "Disabled")));
        net.extend([
            ("TLS active", either(client["tls"] == true, "Yes", "No")),
            ("HB interval", format!("{}ms", witness.heartbeat_ms)),
            ("Lease", format!("{}ms", witness.lease_ms())),
            ("Longest wait for vote", format!("{}ms", witness.vote_wait_ms(settings.token_ms))),
        ]);
    }
    format!("{}\n{}", section("Qdevice information", node), section("Qdevice-net information", net))
}
