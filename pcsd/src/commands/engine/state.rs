//! The progress of an engine switch. Every node stores it, so that any of them can continue the switch.

use anyhow::Context;
use rhapsody_engine::EngineKind;
use rhapsody_engine::migration::guard::Guard;
use rhapsody_host::{Paths, files};
use rhapsody_reports::{Message, messages};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

/// The steps of a switch. Each can be repeated after an interruption.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    Freeze,
    Stop,
    Install,
    Start,
    Restore,
    Resume,
}

impl Step {
    pub const ALL: [Step; 6] =
        [Step::Freeze, Step::Stop, Step::Install, Step::Start, Step::Restore, Step::Resume];

    pub fn next(self) -> Option<Step> {
        Step::ALL.get(self as usize + 1).copied()
    }

    /// The progress message that announces this step.
    pub fn message(self, target: EngineKind) -> Message {
        messages::engine_switch_step(target, self as usize + 1, Step::ALL.len(), self.description())
    }

    fn description(self) -> &'static str {
        match self {
            Step::Freeze => "Entering maintenance mode and saving the cluster's state",
            Step::Stop => "Stopping the old engine; resources keep running",
            Step::Install => "Handing the configuration and the systemd units to the new engine",
            Step::Start => "Starting the new engine and waiting for its probes",
            Step::Restore => "Restoring node attributes, fail counts and tickets",
            Step::Resume => "Simulating, and leaving maintenance mode if nothing would change",
        }
    }
}

/// A switch in progress.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct State {
    /// Orders the nodes' copies: the one with the highest number is current.
    pub serial: u64,
    pub from: EngineKind,
    pub to: EngineKind,
    /// The step to take next.
    pub step: Step,
    /// The administrator's own value of `maintenance-mode`.
    pub maintenance: Option<String>,
    /// The nodes that start the cluster at boot.
    pub enabled: Vec<String>,
    /// The saved CIB, with its status. It is empty before the first step.
    pub cib: String,
    /// The digests of the configurations that the new engine had from an earlier use, or `None` if unknown.
    #[serde(default)]
    pub leftovers: Option<BTreeSet<String>>,
    /// The nodes that the switch continues without.
    #[serde(default)]
    pub left_out: BTreeSet<String>,
    /// The left-out nodes that must still be fenced, with the time when they were left out.
    #[serde(default)]
    pub to_fence: BTreeMap<String, i64>,
    /// True if this rolls back an unfinished switch.
    #[serde(default)]
    pub is_reversed: bool,
    /// When the switch began, in seconds since 1970.
    #[serde(default)]
    pub began: u64,
}

/// The last switch that this node has finished. A node that missed its end still has an older [`State`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Finished {
    /// The last [`State::serial`] of that switch.
    pub serial: u64,
    /// The nodes that start the cluster at boot.
    pub enabled: Vec<String>,
}

impl State {
    /// Returns the state that rolls the switch back from its current step.
    pub fn reversed(self) -> State {
        let step = match self.step {
            // The old engine still runs, and only has to leave maintenance mode.
            Step::Freeze => Step::Resume,
            // The new engine has the complete state, so the way back is a whole switch.
            Step::Resume => Step::Freeze,
            // The saved state is still the only complete one.
            Step::Stop | Step::Install | Step::Start | Step::Restore => Step::Stop,
        };
        State { from: self.to, to: self.from, step, is_reversed: true, ..self }
    }
}

/// Whether this machine has booted since the cluster's state was saved.
pub fn has_rebooted(paths: &Paths) -> bool {
    !paths.switch_boot_marker().exists()
}

/// The time since this switch began, unless the machine has booted since.
pub fn age(paths: &Paths) -> Option<Duration> {
    paths.switch_boot_marker().metadata().ok()?.modified().ok()?.elapsed().ok()
}

/// The switch that is in progress on this node.
pub fn load(paths: &Paths) -> anyhow::Result<Option<State>> {
    read(&paths.switch_state())
}

pub fn finished(paths: &Paths) -> anyhow::Result<Finished> {
    read(&paths.switch_finished()).map(Option::unwrap_or_default)
}

/// Reads a JSON file, if it exists.
pub fn read<T: serde::de::DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    Ok(rhapsody_host::state::StateFile::read_json(path, u32::MAX).into_result()?)
}

/// Records the end of the switch, and removes its guard and its state.
pub fn finish(paths: &Paths, finished: &Finished) -> anyhow::Result<()> {
    let path = paths.switch_finished();
    files::write_whole(&path, &serde_json::to_vec(finished)?, 0o600)
        .with_context(|| format!("cannot write {}", path.display()))?;
    Guard::Off.store(paths)?;
    store(paths, None)
}

/// Stores the state, or removes it if `state` is `None` because the switch is finished.
pub fn store(paths: &Paths, state: Option<&State>) -> anyhow::Result<()> {
    if state.is_some_and(|state| state.step == Step::Freeze) {
        // A switch begins, so discard the status that an earlier one has saved.
        files::remove(&super::last_status::path(paths))?;
        let marker = paths.switch_boot_marker();
        files::write_volatile(&marker, b"", 0o600)
            .with_context(|| format!("cannot write {}", marker.display()))?;
    }
    let path = paths.switch_state();
    let stored = match state {
        Some(state) => files::write_whole(&path, &serde_json::to_vec(state)?, 0o600),
        None => files::remove(&path).map(drop),
    };
    stored.with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unfinished_switch_of_each_release_is_read_whole() {
        for release in ["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"] {
            let path = Path::new(env!("CARGO_MANIFEST_DIR"))
                .join(format!("../tests/fixtures/{release}/unfinished/engine-switch.json"));
            let state: State = read(&path).unwrap().unwrap();
            assert_eq!((state.from, state.to), (EngineKind::Embedded, EngineKind::Pacemaker));
            let stored: serde_json::Value = read(&path).unwrap().unwrap();
            let written = serde_json::json!(state);
            assert!(stored.as_object().unwrap().iter().all(|(field, value)| written[field] == *value));
        }
    }
}
