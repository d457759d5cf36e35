//! Asks the instances of a replicated service for their positions, and compares them.
//!
//! A promotion score does not show that a replica has its primary's data. [`AGENTS`] has the reason for each agent.

mod drbd;
mod mysql;
mod postgres;
mod redis;
#[cfg(test)]
mod tests;

pub use rhapsody_procedures::Comparison;

use crate::app::{App, agent_surroundings};
use rhapsody_agents_run::local_secrets;
use rhapsody_engine::tool;
use rhapsody_readiness::Candidate;
use rhapsody_scheduler::config::Agent;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::process::Command;

/// A replica that follows closely reaches a position of its primary within this time.
pub const LAG_MAX: Duration = Duration::from_secs(1);
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The provider and name of each agent whose instances can be compared.
const AGENTS: [(&str, &str, Server); 6] = [
    // It sets a replica's score once, and a switchover does not wait for the replica.
    ("heartbeat", "redis", Server::Redis),
    // These two apply the relay log before a promotion, but compare no positions.
    ("heartbeat", "mysql", Server::Mysql),
    ("heartbeat", "mariadb", Server::Mysql),
    // Its score shows only that the standby was streaming at the last monitor.
    ("heartbeat", "pgsql", Server::Postgres(postgres::PGSQL)),
    // It refuses to promote a standby that lacks data, but only after the primary has been demoted.
    ("heartbeat", "pgsqlms", Server::Postgres(postgres::PAF)),
    // Without DRBD's fencing, a disconnected secondary keeps a positive score.
    ("linbit", "drbd", Server::Drbd),
];

#[derive(Clone, Copy)]
enum Server {
    Redis,
    Mysql,
    Postgres(postgres::Names),
    Drbd,
}

/// The role that the cluster has given an instance.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Primary,
    Replica,
}

/// The result of asking one instance.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reading {
    /// How far a primary has written its log, or how much of that log a replica has.
    Log {
        /// Identifies the log. Offsets in different logs cannot be compared.
        source: String,
        /// The number of the file, if the log has several, and the offset in it.
        offset: (u64, u64),
    },
    /// A replica that does not follow. `state` is a phrase such as "has lost its link".
    Stopped { state: String, needs_repair: bool },
    /// The states of the volumes on this host, and on each peer that it is connected to.
    Disks { host: String, own: Vec<String>, peers: BTreeMap<String, Vec<String>> },
    /// The query has failed, for this reason.
    Failed(String),
    /// No query can be made, for this reason.
    Unsupported(String),
}

/// A resource's parameters on this node, with their secrets.
struct Parameters(BTreeMap<String, String>);

impl Parameters {
    /// An empty parameter selects the default, as it does in the agents.
    fn get<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty()).unwrap_or(default)
    }
}

/// Sites copy an agent to a provider of their own, so the provider need not match.
fn row_of(agent: &Agent) -> Option<(&'static str, &'static str, Server)> {
    AGENTS.into_iter().find(|(_, name, _)| agent.class == "ocf" && agent.name == *name)
}

/// Returns the reason, if the instances of this agent cannot be compared.
pub fn unsupported(agent: &Agent) -> Option<String> {
    row_of(agent).is_none().then(|| format!("Rhapsody cannot query the agent {}", agent.name))
}

/// Asks the instance on this node.
pub async fn read(app: &App, instance: &Candidate, role: Role) -> Reading {
    let agent = &instance.agent;
    let Some((provider, _, server)) = row_of(agent) else {
        return Reading::Unsupported(unsupported(agent).unwrap_or_default());
    };
    match query(app, instance, server, role).await {
        Ok(reading) => reading,
        // Another provider's agent may have other parameters.
        Err(reason) if agent.provider.as_deref() != Some(provider) => Reading::Unsupported(reason),
        Err(reason) => Reading::Failed(reason),
    }
}

/// Whether the instance on this node, once promoted, would take no write without a replica of its own. Only PAF is asked,
/// because the agent `pgsql` turns that setting off by itself.
pub async fn needs_replica(instance: &Candidate) -> bool {
    let parameters = Parameters(instance.parameters.iter().cloned().collect());
    instance.agent.name == "pgsqlms" && postgres::needs_standby(&parameters, postgres::PAF).await == Ok(true)
}

async fn query(app: &App, instance: &Candidate, server: Server, role: Role) -> Result<Reading, String> {
    let mut parameters = Parameters(instance.parameters.iter().cloned().collect());
    local_secrets::resolve(&agent_surroundings(&app.paths).secrets, &instance.id, &mut parameters.0)?;
    match server {
        Server::Redis => redis::query(&parameters, role).await,
        Server::Mysql => mysql::query(&parameters, &instance.agent.name, role).await,
        Server::Postgres(names) => postgres::query(&parameters, names, role).await,
        Server::Drbd => drbd::query(&parameters).await,
    }
}

/// Runs a server's client, and returns its output or the first line of its error.
async fn run(command: &mut Command) -> Result<String, String> {
    let output = tool::run(command, "", QUERY_TIMEOUT).await.and_then(tool::Output::success);
    output.map_err(|error| error.to_string().lines().next().unwrap_or_default().to_owned())
}

/// Compares two readings. The primary's must have been taken first.
pub fn compare(primary: &Reading, replica: &Reading) -> Comparison {
    match (primary, replica) {
        (_, Reading::Stopped { state, .. }) => Comparison::Behind(state.clone()),
        (Reading::Failed(reason), _) | (_, Reading::Failed(reason)) => Comparison::Failed(reason.clone()),
        (Reading::Unsupported(reason), _) | (_, Reading::Unsupported(reason)) => {
            Comparison::Unsupported(reason.clone())
        }
        (Reading::Log { source, offset: written }, Reading::Log { source: followed, offset: reached }) => {
            if followed != source {
                Comparison::Behind("does not follow this primary".to_owned())
            } else if reached >= written {
                Comparison::CaughtUp
            } else if reached.0 == written.0 {
                Comparison::Behind(format!("is {} bytes behind", written.1 - reached.1))
            } else {
                Comparison::Behind("is still in an earlier file of the log".to_owned())
            }
        }
        (Reading::Disks { peers, .. }, Reading::Disks { host, own, .. }) => drbd::compare(peers, host, own),
        _ => Comparison::Failed("the two instances have answered in different ways".to_owned()),
    }
}

fn stopped(state: &str) -> Reading {
    Reading::Stopped { state: state.to_owned(), needs_repair: false }
}
