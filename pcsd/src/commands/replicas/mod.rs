//! Asks the instances of a replicated service for their positions, and compares them.
//!
//! A promotion score does not show that a replica has its primary's data. [`Replication`] has the reason for each agent.

pub mod drbd;
mod gtids;
pub mod history;
mod mysql;
mod postgres;
mod redis;
#[cfg(test)]
mod tests;

pub use rhapsody_procedures::Comparison;

use crate::app::{App, agent_surroundings};
use crate::commands::readiness::planned::agent_name;
use rhapsody_agents_catalog::Agents;
use rhapsody_agents_run::local_secrets;
use rhapsody_cib::known_agents::Replication;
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
        /// MySQL's set of executed transactions, if every transaction has an id.
        #[serde(default)]
        executed: Option<String>,
    },
    /// A replica that does not follow. `state` is a phrase such as "has lost its link".
    Stopped { state: String, needs_repair: bool },
    /// The states of DRBD's volumes.
    Disks {
        host: String,
        /// DRBD 9's id of this node.
        #[serde(default)]
        id: Option<String>,
        own: Vec<String>,
        /// Those of each connected peer, under its id and under its name.
        peers: BTreeMap<String, Vec<String>>,
    },
    /// The query has failed, for this reason.
    Failed(String),
    /// No query can be made, for this reason.
    Unsupported(String),
}

/// A resource's parameters on this node, with their secrets and with the defaults of the agent that is installed here.
struct Parameters(BTreeMap<String, String>);

impl Parameters {
    async fn load(app: &App, instance: &Candidate) -> Result<Parameters, String> {
        let mut given = instance.parameters.iter().cloned().collect();
        local_secrets::resolve(&agent_surroundings(&app.paths).secrets, &instance.id, &mut given)?;
        let (agents, name) = (app.agents.clone(), agent_name(instance));
        let metadata =
            tokio::task::spawn_blocking(move || agents.metadata(&name).map_err(|error| error.reason))
                .await
                .unwrap_or_else(|error| Err(error.to_string()))
                .map_err(|reason| format!("the agent's metadata cannot be read: {reason}"))?;
        let defaults =
            metadata.parameters.iter().filter_map(|it| Some((it.name.clone(), it.default.clone()?)));
        Ok(Parameters::new(defaults, given))
    }

    /// An empty parameter selects the default.
    fn new(defaults: impl Iterator<Item = (String, String)>, given: BTreeMap<String, String>) -> Parameters {
        Parameters(defaults.chain(given).filter(|(_, value)| !value.is_empty()).collect())
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    fn require(&self, name: &str) -> Result<&str, String> {
        self.get(name).ok_or_else(|| format!("the parameter {name} has no value and no default"))
    }

    /// The client's option `--OPTION=VALUE`, if the parameter has a value.
    fn option(&self, option: &str, name: &str) -> Option<String> {
        self.get(name).map(|value| format!("--{option}={value}"))
    }
}

fn replication_of(agent: &Agent) -> Option<Replication> {
    Replication::of(&agent.name).filter(|_| agent.class == "ocf")
}

pub fn is_mysql(agent: &Agent) -> bool {
    replication_of(agent) == Some(Replication::Mysql)
}

/// Returns the reason, if the instances of this agent cannot be compared.
pub fn unsupported(agent: &Agent) -> Option<String> {
    replication_of(agent).is_none().then(|| format!("Rhapsody cannot query the agent {}", agent.name))
}

/// Asks the instance on this node.
pub async fn read(app: &App, instance: &Candidate, role: Role) -> Reading {
    let agent = &instance.agent;
    let Some(server) = replication_of(agent) else {
        return Reading::Unsupported(unsupported(agent).unwrap_or_default());
    };
    match query(app, instance, server, role).await {
        Ok(reading) => reading,
        // Another provider's agent may have other parameters.
        Err(reason) if agent.provider.as_deref() != Some(server.provider()) => Reading::Unsupported(reason),
        Err(reason) => Reading::Failed(reason),
    }
}

/// Whether the instance on this node, once promoted, would take no write without a replica of its own. Only PAF is asked,
/// because the agent `pgsql` turns that setting off by itself.
pub async fn needs_replica(app: &App, instance: &Candidate) -> bool {
    let ask = async || postgres::needs_standby(&Parameters::load(app, instance).await?, postgres::PAF).await;
    instance.agent.name == "pgsqlms" && ask().await == Ok(true)
}

async fn query(app: &App, instance: &Candidate, server: Replication, role: Role) -> Result<Reading, String> {
    let parameters = Parameters::load(app, instance).await?;
    match server {
        Replication::Redis => redis::query(&parameters, role).await,
        Replication::Mysql => mysql::query(&parameters, role).await,
        Replication::Pgsql => postgres::query(&parameters, postgres::PGSQL, role).await,
        Replication::Paf => postgres::query(&parameters, postgres::PAF, role).await,
        Replication::Drbd => drbd::query(&parameters).await,
    }
}

/// Runs a server's client, and returns its output or the reason for its failure.
async fn run(command: &mut Command, input: &str) -> Result<String, String> {
    let output = tool::run(command, input, QUERY_TIMEOUT).await.and_then(tool::Output::success);
    output.map_err(|error| reason(&error.to_string()).to_owned())
}

/// The line that says why a client has failed. MariaDB's prints warnings and the failed query before it.
fn reason(errors: &str) -> &str {
    errors.lines().find(|line| line.contains("ERROR")).or(errors.lines().next()).unwrap_or_default()
}

/// Compares two readings. The primary's must have been taken first.
pub fn compare(primary: &Reading, replica: &Reading) -> Comparison {
    match (primary, replica) {
        (_, Reading::Stopped { state, .. }) => Comparison::Behind(state.clone()),
        (Reading::Failed(reason), _) | (_, Reading::Failed(reason)) => Comparison::Failed(reason.clone()),
        (Reading::Unsupported(reason), _) | (_, Reading::Unsupported(reason)) => {
            Comparison::Unsupported(reason.clone())
        }
        (
            Reading::Log { source, offset: written, executed: all },
            Reading::Log { source: followed, offset: reached, executed },
        ) => {
            if followed != source {
                Comparison::Behind("does not follow this primary".to_owned())
            } else if reached >= written {
                match executed.as_ref().zip(all.as_ref()).and_then(|(own, all)| gtids::contains(own, all)) {
                    Some(true) => Comparison::Complete,
                    // They need not have changed any data, as with those from the set-up of a server.
                    Some(false) => {
                        Comparison::Gap("its GTID set lacks transactions of the primary".to_owned())
                    }
                    None => Comparison::CaughtUp,
                }
            } else if reached.0 == written.0 {
                Comparison::Behind(format!("is {} bytes behind", written.1 - reached.1))
            } else {
                Comparison::Behind("is still in an earlier file of the log".to_owned())
            }
        }
        (Reading::Disks { peers: of_primary, .. }, Reading::Disks { id, own, peers, .. }) => {
            drbd::compare(drbd::find(of_primary, id.as_deref()), own, peers)
        }
        _ => Comparison::Failed("the two instances have answered in different ways".to_owned()),
    }
}

fn stopped(state: &str) -> Reading {
    Reading::Stopped { state: state.to_owned(), needs_repair: false }
}
