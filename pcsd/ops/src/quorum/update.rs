//! `quorum update`: options of votequorum.

use super::{INCOMPATIBLE_WITH_DEVICE, has_device, update_two_node};
use crate::conf::ConfWork;
use crate::conf::tables::QUORUM;
use crate::options::{Check, Options};
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// An empty value removes the option.
    pub quorum_options: Options,
}

/// Sets and removes options of the `quorum` section, and updates `two_node` to match.
pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    let mut options = request.quorum_options;
    options.sort_keys();
    Check { kind: "quorum", table: QUORUM, update: true, force: None }.run(&options, &mut work.reports);
    if has_device(&work.conf) {
        check_compatible_with_device(&options, &mut work.reports);
    }
    check_window(work, &options);
    work.reports.check()?;
    for (name, value) in &options {
        if value.is_empty() {
            work.conf.remove("quorum", name);
        } else {
            work.conf.set("quorum", name, value);
        }
    }
    update_two_node(&mut work.conf);
    let disables_wait_for_all = options.get("wait_for_all").is_some_and(|value| value == "0");
    if disables_wait_for_all && work.conf.get("quorum", "two_node") == Some("1") {
        work.reports.warning(messages::pair_without_waiting());
    }
    Ok(())
}

fn check_compatible_with_device(options: &Options, reports: &mut Reports) {
    let incompatible: Vec<&String> = options
        .iter()
        .filter(|(name, value)| INCOMPATIBLE_WITH_DEVICE.contains(&name.as_str()) && !value.is_empty())
        .map(|(name, _)| name)
        .collect();
    if !incompatible.is_empty() {
        reports.error(messages::corosync_options_incompatible_with_qdevice(&incompatible));
    }
}

/// Checks a new `last_man_standing_window` against the value that `last_man_standing` has after the update. A window
/// that the request does not set is not checked.
fn check_window(work: &mut ConfWork<'_>, options: &Options) {
    if options.get("last_man_standing_window").is_none_or(String::is_empty) {
        return;
    }
    let last_man_standing = match options.get("last_man_standing") {
        Some(value) => Some(value.as_str()).filter(|value| !value.is_empty()),
        None => work.conf.get("quorum", "last_man_standing"),
    };
    require_last_man_standing(last_man_standing, &mut work.reports);
}

/// Reports `last_man_standing_window` as invalid unless `last_man_standing` is on.
pub(crate) fn require_last_man_standing(last_man_standing: Option<&str>, reports: &mut Reports) {
    if last_man_standing.is_none_or(|value| value == "0") {
        reports.error(messages::prerequisite_option_must_be_enabled_as_well(
            "quorum",
            "last_man_standing_window",
            "last_man_standing",
        ));
    }
}
