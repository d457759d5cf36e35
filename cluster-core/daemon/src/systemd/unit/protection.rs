//! Finds out whether systemd has loaded a running unit's [drop-in](drop_in), and tries again if it has not.
//!
//! Each start, probe and monitor does that, so a repair never overlaps the unit's stop. The result goes to the node
//! process as a line on stdout.

use super::client::Systemd;
use super::drop_in::{self, RESOURCES_TARGET};
use crate::systemd::bus::UNIT_INTERFACE;
use crate::systemd::state::Outcome;
use rhapsody_host::system::RUNTIME_UNITS;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A reload that was begun in the background gets this long before the drop-in counts as not loaded.
const RELOAD_TIME: Duration = Duration::from_secs(10);
/// systemd refuses a reload with less room in /run.
const RELOAD_ROOM_BYTES: u64 = 16 << 20;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Protection {
    pub unit: String,
    /// Why the unit runs without its drop-in, if it does.
    pub lacks_drop_in: Option<String>,
}

impl Protection {
    /// Reads the output of an action. `None` if that has no news.
    pub fn parse(stdout: &str) -> Option<Protection> {
        serde_json::from_str(stdout).ok()
    }

    pub(super) fn print(&self) {
        use std::io::Write;
        let _ = writeln!(std::io::stdout(), "{}", serde_json::json!(self));
    }
}

impl Systemd {
    /// Gives a running unit its drop-in. `is_new` says that the unit has just been started. Returns `None` while a
    /// reload is under way, and during a shutdown, which removes the drop-in.
    pub(super) fn protect(&mut self, unit: &str, is_new: bool) -> Result<Option<Protection>, Outcome> {
        let report =
            |reason: Option<String>| Some(Protection { unit: unit.to_owned(), lacks_drop_in: reason });
        // The drop-in's effect is asked for, because systemd also lists a file that was empty when it read it.
        let before = self.property(unit, UNIT_INTERFACE, "Before")?.texts().unwrap_or_default();
        let is_loaded = before.iter().any(|other| other == RESOURCES_TARGET);
        if is_loaded && drop_in::exists(unit) && !is_new {
            return Ok(report(None));
        }
        if self.is_shutting_down()? {
            return Ok(None);
        }
        let is_new = match drop_in::write(unit) {
            Ok(is_written) => is_written || is_new,
            Err(error) => {
                return Ok(report(Some(format!("cannot write {}: {error}", drop_in::path(unit).display()))));
            }
        };
        if is_loaded {
            if self.needs_daemon_reload(unit)? {
                drop_in::reload_in_background();
            }
            return Ok(report(None));
        }
        let written_at = drop_in::written_at(unit);
        let is_recent =
            is_new || written_at.and_then(|at| at.elapsed().ok()).is_some_and(|age| age < RELOAD_TIME);
        // Another reload would change nothing if one has followed the write.
        if is_new || (!is_recent && Some(self.reloaded_at()?) < written_at) {
            drop_in::reload_in_background();
        }
        Ok(if lacks_room_for_reload() {
            report(Some("systemd does not reload its units while /run has less than 16 MiB free".to_owned()))
        } else if is_recent {
            None
        } else {
            report(Some(format!("systemd has not loaded {}", drop_in::path(unit).display())))
        })
    }
}

fn lacks_room_for_reload() -> bool {
    rustix::fs::statvfs(RUNTIME_UNITS)
        .is_ok_and(|run| run.f_bfree.saturating_mul(run.f_bsize) < RELOAD_ROOM_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_report_is_taken_for_one() {
        let report = Protection { unit: "web.service".to_owned(), lacks_drop_in: Some("full".to_owned()) };
        assert_eq!(Protection::parse(&format!("{}\n", serde_json::json!(report))), Some(report));
        for other in ["", "started", r#"{"unit": "kg", "value": 3}"#] {
            assert_eq!(Protection::parse(other), None);
        }
    }
}
