//! `quorum update`: options of votequorum.

use super::{has_device, update_two_node};
use crate::conf::ConfWork;
use crate::conf::tables::QUORUM;
use crate::options::{Check, Options};
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_api::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    pub quorum_options: Options,
}

/// Options that cannot be combined with a quorum device.
pub(super) const WITHOUT_DEVICE: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    let mut options = request.quorum_options;
    options.sort_keys();
    Check { kind: "quorum", table: QUORUM, update: true, force: None }.run(&options, &mut work.reports);
    if has_device(&work.conf) {
        let clashing: Vec<&String> = options
            .iter()
            .filter(|(name, value)| WITHOUT_DEVICE.contains(&name.as_str()) && !value.is_empty())
            .map(|(name, _)| name)
            .collect();
        if !clashing.is_empty() {
            work.reports.error(messages::corosync_options_incompatible_with_qdevice(&clashing));
        }
    }
    let value_after_update = |name: &str| match options.get(name) {
        Some(value) => Some(value.as_str()).filter(|value| !value.is_empty()),
        None => work.conf.get("quorum", name),
    };
    // An existing inconsistency is only reported if the request sets the window.
    if options.get("last_man_standing_window").is_some_and(|window| !window.is_empty()) {
        window_needs_last_man(value_after_update("last_man_standing"), &mut work.reports);
    }
    work.reports.check()?;
    for (name, value) in &options {
        match value.as_str() {
            "" => {
                work.conf.remove("quorum", name);
            }
            value => work.conf.set("quorum", name, value),
        }
    }
    update_two_node(&mut work.conf);
    let stops_waiting = options.get("wait_for_all").is_some_and(|value| value == "0");
    if stops_waiting && work.conf.get("quorum", "two_node") == Some("1") {
        work.reports.warning(messages::pair_without_waiting());
    }
    Ok(())
}

/// Reports `last_man_standing_window` as invalid unless `last_man_standing` is on.
pub(crate) fn window_needs_last_man(last_man_standing: Option<&str>, reports: &mut Reports) {
    if last_man_standing.is_none_or(|value| value == "0") {
        let (window, last_man) = ("last_man_standing_window", "last_man_standing");
        reports.error(messages::prerequisite_option_must_be_enabled_as_well("quorum", window, last_man));
    }
}
