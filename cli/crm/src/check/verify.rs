//! Validates a whole configuration with the schema and the scheduler.

use crate::language::Kind;
use crate::work::{find, node_names};
use rhapsody_cib::Cib;
use rhapsody_scheduler::{Options, schedule};
use std::time::{SystemTime, UNIX_EPOCH};

/// Returns the errors of a configuration.
pub fn verify(cib: &Cib) -> Vec<String> {
    let errors = cib.errors();
    if !errors.is_empty() {
        return errors.iter().map(ToString::to_string).collect();
    }
    // An empty configuration is valid.
    let is_empty =
        |section| cib.section(section).is_none_or(|section| cib.children(section).next().is_none());
    if ["crm_config", "nodes", "resources", "rsc_defaults", "op_defaults"].into_iter().all(is_empty) {
        return Vec::new();
    }
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64);
    let outcome = schedule(cib, &Options { now, ..Options::default() });
    let errors = outcome.issues.into_iter().filter(|issue| issue.is_error);
    let errors = errors.filter(|issue| !issue.id.as_deref().is_some_and(|id| is_for_a_new_node(cib, id)));
    errors.map(|issue| issue.text).collect()
}

/// Whether `id` is a location constraint for an unknown node. The node may be added later, so `relations` only warns.
fn is_for_a_new_node(cib: &Cib, id: &str) -> bool {
    let location = find(cib, id).filter(|found| found.kind == Kind::Location);
    let node = location.and_then(|location| cib.attr(location.element, "node"));
    node.is_some_and(|node| !node_names(cib).iter().any(|known| known == node))
}
