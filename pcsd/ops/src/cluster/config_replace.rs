//! Replaces corosync.conf with a text that a user has edited.

use crate::conf::ConfWork;
use crate::work::Stop;
use rhapsody_conf::{Conf, Problem, Severity};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// The new content of the file.
    pub text: String,
    /// The text that was edited. The request is refused if the file has changed since.
    pub was: String,
}

/// Replaces the file if the new text is valid and names the same nodes.
pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    let original = parse(work, &request.was)?;
    if original.canonical() != work.conf.canonical() {
        return work.reports.stop(messages::corosync_config_changed_meanwhile());
    }
    let conf = parse(work, &request.text)?;
    // Warnings that the original already had are not repeated.
    let old_problems = original.check();
    for Problem { severity, line, message } in conf.check() {
        match severity {
            Severity::Error => work.reports.error(messages::corosync_config_invalid(line, &message)),
            Severity::Warning if old_problems.iter().any(|old| old.message == message) => {}
            Severity::Warning => work.reports.warning(messages::corosync_config_doubtful(line, &message)),
        }
    }
    if sorted_node_names(&original) != sorted_node_names(&conf) {
        work.reports.error(messages::corosync_config_other_nodes());
    }
    work.reports.check()?;
    work.conf = conf;
    Ok(())
}

fn parse(work: &mut ConfWork<'_>, text: &str) -> Result<Conf, Stop> {
    Conf::parse(text)
        .or_else(|error| work.reports.stop(messages::parse_error_corosync_conf(&error.to_string())))
}

fn sorted_node_names(conf: &Conf) -> Vec<String> {
    let mut names: Vec<String> = conf.settings().nodes.into_iter().map(|node| node.name).collect();
    names.sort();
    names
}
