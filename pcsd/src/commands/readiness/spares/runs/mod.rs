//! This node's record of the last run of each service, which is what `cluster check` takes as a proof.
//!
//! It is a file of this node. A node attribute would change the epoch, or at least cause a transition.

mod inputs;
pub mod recorder;
#[cfg(test)]
mod tests;

use super::collect::{parameters_digest, settling_command};
use super::usage::{LastChange, Usage};
use super::{Host, packages};
use inputs::Inputs;
use rhapsody_host::{Paths, files};
use rhapsody_readiness::Candidate;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

/// A service may write its configuration as the first step of its start.
const START_MS: i64 = 2000;

/// The records by the id of their primitive.
pub type Records = BTreeMap<String, Record>;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    run: Option<Run>,
    /// The time of the last failure that the CIB has shown. Each failure ends a proof once.
    counted_failure: Option<i64>,
    /// The time and description of a failed start or rehearsal. It stays until the service has started again.
    failed_start: Option<(i64, String)>,
}

/// One run of a service on this node.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Run {
    boot: String,
    /// A digest of the agent and the parameters.
    definition: String,
    packages: String,
    /// When the service started, in milliseconds since 1970.
    began_ms: i64,
    inputs: Inputs,
    /// The input that has changed last, and when.
    changed: Option<(String, i64)>,
    /// The first start after that change, if an earlier run is known.
    first_used_ms: Option<i64>,
    /// When the service was seen to have outlived its watch, in milliseconds since 1970.
    proved_ms: Option<i64>,
    /// True if the agent's validation failed here before this run.
    refutes_validation: bool,
    /// True for a replica that has not been promoted here with these inputs, and so has served no client.
    is_only_replica: bool,
    /// The [mark](recorder::mark) of the start, until the service has been seen stopped.
    mark: Option<String>,
}

/// What this node knows of its own runs of a service.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    #[default]
    Never,
    /// The time is in seconds since 1970.
    Holds {
        at: i64,
        refutes_validation: bool,
        /// The reason, if this run does not outweigh a difference between the nodes.
        weakness: Option<String>,
    },
    /// The service has run here, but that no longer counts for this reason.
    Ended(String),
    Failed(String),
}

impl Record {
    /// Whether a change of the path ends the proof of the last run.
    pub fn has_input(&self, path: &str) -> bool {
        self.run.as_ref().is_some_and(|run| run.inputs.covers(path))
    }
}

impl Run {
    /// Describes the present run of a service. `since_s` is its start by the CIB, for a service without processes.
    pub fn observe(host: &Host, candidate: &Candidate, usage: &Usage, since_s: Option<i64>) -> Run {
        let previous = host.records.get(&candidate.id).and_then(|record| record.run.as_ref());
        let of_process = host.services.get(&candidate.id).and_then(|service| service.began_ms);
        let began_ms = of_process.or(since_s.map(|seconds| seconds * 1000)).unwrap_or(host.now_ms);
        let inputs = Inputs::collect(host, candidate, usage, previous.map(|run| &run.inputs));

        let replaced = previous.and_then(|run| {
            let name = run.inputs.first_change(&host.reader)?;
            let is_same_run = (run.began_ms - began_ms).abs() < START_MS && run.boot == host.boot;
            let written_ms =
                inputs::written_ms(&host.reader, &name).map_or(began_ms, |at_ms| at_ms.min(began_ms));
            Some((name, if is_same_run { host.now_ms } else { written_ms }))
        });
        let first_used_ms =
            if replaced.is_some() { Some(began_ms) } else { previous.and_then(|run| run.first_used_ms) };
        let is_only_replica = replaced.is_some() || previous.is_none_or(|run| run.is_only_replica);
        let deleted = usage.deleted.clone().map(|path| (path, host.now_ms));
        let changes = [
            previous.and_then(|run| run.changed.clone()),
            inputs.newest(previous.map(|run| &run.inputs)),
            replaced,
            deleted,
        ];
        Run {
            boot: host.boot.clone(),
            definition: definition(candidate),
            packages: packages::database_stamp(),
            began_ms,
            inputs,
            is_only_replica,
            first_used_ms,
            changed: changes.into_iter().flatten().max_by_key(|(_, at_ms)| *at_ms),
            ..Run::default()
        }
    }

    /// An input that has changed since the service started.
    pub fn stale_input(&self) -> Option<&str> {
        let (name, at_ms) = self.changed.as_ref()?;
        (*at_ms > self.began_ms + START_MS).then_some(name.as_str())
    }

    /// The last change as an age, which other nodes can use whatever their clocks say.
    pub fn last_change(&self, now_ms: i64) -> Option<LastChange> {
        let used_for_ms = self.first_used_ms.map(|at_ms| now_ms - at_ms);
        self.changed.clone().map(|(name, at_ms)| LastChange { name, age_ms: now_ms - at_ms, used_for_ms })
    }
}

fn definition(candidate: &Candidate) -> String {
    let agent = &candidate.agent;
    let provider = agent.provider.as_deref().unwrap_or_default();
    format!("{}:{provider}:{} {}", agent.class, agent.name, parameters_digest(candidate))
}

/// Judges this node's record of a service. `usage` describes the service on its active node.
pub fn proof(host: &Host, candidate: &Candidate, usage: &Usage) -> Proof {
    let Some(record) = host.records.get(&candidate.id) else { return Proof::Never };
    if let Some((_, description)) = &record.failed_start {
        return Proof::Failed(description.clone());
    }
    let Some(run) = &record.run else { return Proof::Never };
    let ended = |what: &str| Proof::Ended(format!("{what} since it ran there"));
    let is_running = run.mark.is_some() && host.layout.runs_on(&candidate.id, &host.name);
    let Some(proved_ms) = run.proved_ms else {
        return Proof::Ended("it did not stay up in its last run there".to_owned());
    };
    if run.boot != host.boot {
        return ended("the node has rebooted");
    }
    if run.definition != definition(candidate) {
        return ended("its parameters have changed");
    }
    if let Some(name) = run.inputs.first_change(&host.reader).as_deref().or(run.stale_input()) {
        let (here, advice) = (&host.name, settling_command(candidate, &host.name));
        return if is_running {
            Proof::Ended(format!("{name} has changed on {here} since it started there; {advice}"))
        } else {
            ended(&format!("{name} has changed on {here}"))
        };
    }
    let mut weakness = run.is_only_replica.then(|| "it has not been promoted there".to_owned());
    if !is_running && run.packages != packages::database_stamp() {
        return ended(&format!("packages have changed on {}", host.name));
    }
    if let Some(change) = usage.last_change.as_ref().filter(|_| !is_running) {
        let proved_age_ms = host.now_ms - proved_ms;
        if change.age_ms < proved_age_ms {
            return ended(&format!("{} has changed on {}", change.name, usage.node));
        }
        // A new version may have converted the shared data at its first start.
        if change.used_for_ms.is_some_and(|age_ms| age_ms < proved_age_ms) {
            weakness = Some(format!("{} has used a new {} since it ran there", usage.node, change.name));
        }
    }
    Proof::Holds { at: proved_ms / 1000, refutes_validation: run.refutes_validation, weakness }
}

/// The records in memory. They are read at their first use.
#[derive(Default)]
pub struct Store(Mutex<Option<Arc<Records>>>);

impl Store {
    fn path(paths: &Paths) -> PathBuf {
        paths.pcsd("service-runs.json")
    }

    /// It may read the file, so call it on a blocking thread.
    pub fn get(&self, paths: &Paths) -> Arc<Records> {
        self.update(paths, |_| false)
    }

    pub fn erase(&self, paths: &Paths) -> std::io::Result<()> {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *guard = None;
        files::remove(&Store::path(paths)).map(drop)
    }

    /// Edits the records, and stores them if `edit` returns true.
    fn update(&self, paths: &Paths, edit: impl FnOnce(&mut Arc<Records>) -> bool) -> Arc<Records> {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let records = guard.get_or_insert_with(|| Arc::new(load(paths)));
        if edit(records) {
            let path = Store::path(paths);
            let bytes = serde_json::to_vec(&**records).unwrap_or_default();
            if let Err(error) = files::write_whole(&path, &bytes, 0o600) {
                // The earlier file may have a proof that has just ended.
                let _ = files::remove(&path);
                tracing::warn!(
                    "cannot write {}, so proofs last only until pcsd restarts: {error}",
                    path.display()
                );
            }
        }
        records.clone()
    }
}

fn load(paths: &Paths) -> Records {
    let path = Store::path(paths);
    let loaded = rhapsody_host::state::StateFile::read_json(&path, u32::MAX).into_result();
    loaded.map(Option::unwrap_or_default).unwrap_or_else(|damage| {
        tracing::warn!("{damage}; no service is proven on this node");
        Records::new()
    })
}
