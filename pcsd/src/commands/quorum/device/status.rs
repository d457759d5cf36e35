//! `quorum device status`. For the embedded engine, the labels are those of corosync-qdevice-tool, which scripts match.

use crate::app::App;
use crate::commands::conf;
use crate::local::daemons::qdevice;
use crate::run::{Ctx, Done};
use rhapsody_conf::witness::Algorithm;
use rhapsody_conf::{Conf, Settings, TieBreaker, Witness};
use rhapsody_ops::quorum::config::device;
use rhapsody_reports::core::Quorum;
use rhapsody_reports::messages;
use rhapsody_requests::daemons::ClientStatus;
use serde::Deserialize;

/// The width of the column of labels.
const LABEL_WIDTH: usize = 23;

/// A label and its value.
type Row = (&'static str, String);

/// The connection to the device, from `witness` in the core's statistics.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Connection {
    connected: bool,
    tls: bool,
    /// True if the device persists the latest change of the configuration.
    #[serde(rename = "remembers")]
    records_changes: bool,
    vote: Option<String>,
    heuristics_passed: Option<bool>,
    /// The reason why there is no vote.
    problem: Option<String>,
}

pub async fn show(ctx: &Ctx, request: ClientStatus) -> Done<String> {
    let conf = conf::read(ctx)?;
    if device(&conf).is_none() {
        return Err(ctx.stop(messages::qdevice_not_defined()));
    }
    let status = if qdevice::is_built_in(&ctx.app) {
        built_in_status(&ctx.app, &conf, request.verbose).await
    } else {
        qdevice::status(&ctx.app.paths, request.verbose).await
    };
    status.map_err(|error| ctx.stop(messages::qdevice_get_status_error(error)))
}

async fn built_in_status(app: &App, conf: &Conf, verbose: bool) -> anyhow::Result<String> {
    let Some(witness) = conf.witness() else {
        anyhow::bail!(conf.witness_problem().map(|problem| problem.to_string()).unwrap_or_default())
    };
    let quorum = app.engine().quorum().await?;
    let statistics = app.engine().statistics().await?;
    // The entry is missing while the core's client has no status.
    let connection = Connection::deserialize(&statistics["witness"]).unwrap_or_default();
    let settings = conf.settings();

    let mut node = node_rows(&settings, &quorum);
    let mut net = net_rows(&settings, &witness, &connection);
    if verbose {
        node.push(("Heuristics", either(witness.heuristics.is_some(), "Enabled", "Disabled")));
        net.extend([
            ("TLS active", either(connection.tls, "Yes", "No")),
            ("HB interval", format!("{}ms", witness.heartbeat_ms)),
            ("Lease", format!("{}ms", witness.lease_ms())),
            ("Longest wait for vote", format!("{}ms", witness.vote_wait_ms(settings.token_ms))),
        ]);
    }
    Ok(format!("{}\n{}", section("Qdevice information", &node), section("Qdevice-net information", &net)))
}

fn node_rows(settings: &Settings, quorum: &Quorum) -> Vec<Row> {
    vec![
        ("Model", "Net".to_owned()),
        ("Node ID", join_ids(quorum.members.iter().filter(|member| member.local).map(|member| member.id))),
        ("Configured node list", join_ids(settings.nodes.iter().map(|node| node.id))),
        ("Membership node list", join_ids(quorum.members.iter().map(|member| member.id))),
    ]
}

fn net_rows(settings: &Settings, witness: &Witness, connection: &Connection) -> Vec<Row> {
    let tie_breaker = match &witness.tie_breaker {
        TieBreaker::Lowest => "Node with lowest node ID".to_owned(),
        TieBreaker::Highest => "Node with highest node ID".to_owned(),
        TieBreaker::Nodes(ids) => format!("Node with node ID {}", join_ids(ids.iter().copied())),
    };
    let mut rows = vec![
        ("Cluster name", settings.cluster_name.clone().unwrap_or_default()),
        ("QNetd host", format!("{}:{}", witness.host, witness.port)),
        ("Algorithm", either(witness.algorithm == Algorithm::LastManStanding, "LMS", "Fifty-Fifty split")),
        ("Tie-breaker", tie_breaker),
        ("State", either(connection.connected, "Connected", "Connect failed")),
        ("Vote", connection.vote.as_deref().unwrap_or("none").to_owned()),
    ];
    if let Some(problem) = &connection.problem {
        rows.push(("Problem", problem.clone()));
    }
    if let Some(passed) = connection.heuristics_passed {
        rows.push(("Heuristics result", either(passed, "Pass", "Fail")));
    }
    if connection.connected {
        rows.push(("Records changes", either(connection.records_changes, "Yes", "No")));
    }
    rows
}

/// Formats rows below an underlined title.
fn section(title: &str, rows: &[Row]) -> String {
    let line = |(label, value): &Row| format!("{:LABEL_WIDTH$} {value}\n", format!("{label}:"));
    let lines: Vec<String> = rows.iter().map(line).collect();
    format!("{title}\n{}\n{}", "-".repeat(title.len()), lines.concat())
}

fn join_ids(ids: impl Iterator<Item = u32>) -> String {
    ids.map(|id| id.to_string()).collect::<Vec<_>>().join(", ")
}

fn either(condition: bool, if_true: &str, if_false: &str) -> String {
    String::from(if condition { if_true } else { if_false })
}
