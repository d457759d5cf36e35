//! Has the stop of a unit end its leftover processes, and keeps those that survive for the problem in the status. The
//! executor holds that list, so that it outlasts this process.

use super::{Shell, now};
use crate::systemd::unit::{KILL_VARIABLE, Survivors};
use rhapsody_node::driver::OWN_KEYS;
use rhapsody_node::{Operation, kills_leftovers};

/// `UNIT/PID` for each process, separated by spaces.
const ATTRIBUTE: &str = "#leftovers";

fn key() -> String {
    format!("{OWN_KEYS}leftovers")
}

impl Shell {
    /// Gives the stop of a unit the parameter that its command gets as a variable.
    pub(super) fn decide_about_leftovers(&self, operation: &mut Operation) {
        let resource = &operation.resource;
        if operation.task != "stop" || !matches!(resource.class.as_str(), "systemd" | "service") {
            return;
        }
        if kills_leftovers(self.driver.node().configuration(), &resource.agent, now().wall_ms as i64 / 1000) {
            operation.params.insert(KILL_VARIABLE.to_owned(), "1".to_owned());
        }
    }

    /// Takes note of what the stop of a unit has printed.
    pub(super) fn note_survivors(&mut self, stdout: &str) {
        let Some(new) = Survivors::parse(stdout) else { return };
        let mut all = self.survivors();
        all.retain(|old| old.unit != new.unit);
        all.push(new);
        self.executor.remember(key(), serde_json::to_string(&all).ok());
    }

    /// The caller must carry out the effects.
    pub(super) fn publish_survivors(&mut self) {
        let (all, mut words) = (self.survivors(), Vec::new());
        for Survivors { unit, survivors } in &all {
            words.extend(survivors.iter().filter(|it| it.is_alive()).map(|it| format!("{unit}/{}", it.pid)));
        }
        if words.is_empty() && !all.is_empty() {
            self.executor.remember(key(), None);
        }
        self.set_attribute_if_changed(ATTRIBUTE, Some(words.join(" ")).filter(|text| !text.is_empty()));
    }

    fn survivors(&self) -> Vec<Survivors> {
        self.executor.remembered(&key()).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }
}
