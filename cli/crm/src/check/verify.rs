//! Validates a whole configuration with the schema and the scheduler.

use crate::language::Kind;
use crate::work::{find, node_names};
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::Location;
use rhapsody_scheduler::{Options, schedule};

/// A configuration in which these sections are all empty is valid without being scheduled.
const SCHEDULED_SECTIONS: [&str; 5] = ["crm_config", "nodes", "resources", "rsc_defaults", "op_defaults"];

/// Returns the schema violations of a configuration or, if there are none, the errors that the scheduler reports.
pub fn validation_errors(cib: &Cib) -> Vec<String> {
    let violations = cib.errors();
    if !violations.is_empty() {
        return violations.iter().map(ToString::to_string).collect();
    }
    if SCHEDULED_SECTIONS.into_iter().all(|section| is_empty(cib, section)) {
        return Vec::new();
    }
    let now = rhapsody_host::unix_seconds() as i64;
    let issues = schedule(cib, &Options { now, ..Options::default() }).issues;
    issues
        .into_iter()
        .filter(|issue| issue.is_error)
        .filter(|issue| !issue.id.as_deref().is_some_and(|id| is_location_of_unknown_node(cib, id)))
        .map(|issue| issue.text)
        .collect()
}

fn is_empty(cib: &Cib, section: &str) -> bool {
    cib.section(section).is_none_or(|section| cib.children(section).next().is_none())
}

/// Whether `id` is a location constraint for an unknown node. The node may be added later, so `relations` only warns.
fn is_location_of_unknown_node(cib: &Cib, id: &str) -> bool {
    let location = find(cib, id).filter(|object| object.kind == Kind::Location);
    let node = location.and_then(|location| Location::new(cib, location.element)?.node());
    node.is_some_and(|node| !node_names(cib).iter().any(|name| name == node))
}
