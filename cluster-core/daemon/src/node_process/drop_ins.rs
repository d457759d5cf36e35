//! The units that run on this node without the cluster's drop-in, for the warning in the status. The executor keeps the
//! list, because a unit without a monitor would not be reported again after a restart of this process.

use super::Shell;
use crate::log;
use crate::systemd::unit::{self, Protection};
use rhapsody_node::driver::OWN_KEYS;
use rhapsody_transition::ActionResource;
use std::collections::BTreeSet;

/// The names of the units, separated by spaces.
const ATTRIBUTE: &str = "#units-without-drop-in";

fn key() -> String {
    format!("{OWN_KEYS}units-without-drop-in")
}

impl Shell {
    /// Takes note of what the action of a unit has printed.
    pub(super) fn note_protection(&mut self, stdout: &str) {
        let Some(Protection { unit, lacks_drop_in }) = Protection::parse(stdout) else { return };
        if self.set_lacks_drop_in(&unit, lacks_drop_in.is_some()) {
            match lacks_drop_in {
                Some(reason) => log::warning(format!("{unit} runs without the cluster's drop-in: {reason}")),
                None => log::info(format!("systemd has loaded the cluster's drop-in for {unit}")),
            }
        }
    }

    /// Ends the warning about a resource that is stopped, probed again or no longer managed.
    pub(super) fn forget_protection(&mut self, resource: &ActionResource) {
        if matches!(resource.class.as_str(), "systemd" | "service") {
            self.set_lacks_drop_in(&unit::full_name(&resource.agent), false);
        }
    }

    /// The caller must carry out the effects.
    pub(super) fn publish_units_without_drop_in(&mut self) {
        self.set_attribute_if_changed(ATTRIBUTE, self.executor.remembered(&key()).map(str::to_owned));
    }

    /// Returns whether that is a change.
    fn set_lacks_drop_in(&mut self, unit: &str, lacks_it: bool) -> bool {
        let mut units: BTreeSet<&str> =
            self.executor.remembered(&key()).unwrap_or_default().split_whitespace().collect();
        let has_changed = if lacks_it { units.insert(unit) } else { units.remove(unit) };
        if has_changed {
            let text = Vec::from_iter(units).join(" ");
            self.executor.remember(key(), Some(text).filter(|text| !text.is_empty()));
        }
        has_changed
    }
}
