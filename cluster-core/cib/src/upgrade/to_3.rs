//! The upgrade from schemas 1.x and 2.x to 3.0. Its steps are those that `cibadmin --upgrade` can be seen to do.

use super::select;
use crate::{Cib, nvpair};
use rhapsody_xml::Element;

/// Old names of cluster options, with their new names.
const RENAMED_OPTIONS: &[(&str, &str)] = &[
    ("cluster_recheck_interval", "cluster-recheck-interval"),
    ("cluster_delay", "cluster-delay"),
    ("transition_idle_timeout", "cluster-delay"),
    ("dc_deadtime", "dc-deadtime"),
    ("election_timeout", "election-timeout"),
    ("no_quorum_policy", "no-quorum-policy"),
    ("remove_after_stop", "remove-after-stop"),
    ("shutdown_escalation", "shutdown-escalation"),
    ("startup_fencing", "startup-fencing"),
    ("stonith_action", "stonith-action"),
    ("stonith_enabled", "stonith-enabled"),
    ("stop_orphan_actions", "stop-orphan-actions"),
    ("stop_orphan_resources", "stop-orphan-resources"),
    ("symmetric_cluster", "symmetric-cluster"),
    ("is_managed_default", "is-managed-default"),
    ("default_resource_stickiness", "default-resource-stickiness"),
];

/// Cluster options that have no counterpart in schema 3.0, and are removed.
const DROPPED_OPTIONS: &[&str] = &[
    "default-migration-threshold",
    "default_migration_threshold",
    "default-resource-failure-stickiness",
    "default_resource_failure_stickiness",
    "expected-quorum-votes",
    "notification-agent",
    "notification-recipient",
];

pub(super) fn upgrade(cib: &mut Cib) {
    for node in select(cib, "/cib/configuration/nodes/node[@type='normal']") {
        cib.set_attr(node, "type", "member");
    }
    for pair in select(cib, "/cib/configuration/crm_config/cluster_property_set/nvpair") {
        convert_option(cib, pair);
    }
    for op in select(cib, "//operations/op") {
        move_requires(cib, op);
    }
    // Schema 3.0 has no counterpart of this meta attribute.
    for pair in select(cib, "//meta_attributes/nvpair[@name='isolation']") {
        cib.remove(pair);
    }
}

/// Renames or drops a cluster option, or moves it to the resource or operation defaults.
fn convert_option(cib: &mut Cib, pair: Element) {
    let Some(old_name) = cib.attr(pair, "name").map(str::to_owned) else { return };
    let renamed = RENAMED_OPTIONS.iter().find(|(old, _)| *old == old_name);
    match renamed.map_or(old_name.as_str(), |(_, new)| new) {
        "default-action-timeout" | "default_action_timeout" => {
            move_to_defaults(cib, pair, "op_defaults", "timeout")
        }
        "default-resource-stickiness" => move_to_defaults(cib, pair, "rsc_defaults", "resource-stickiness"),
        "is-managed-default" => move_to_defaults(cib, pair, "rsc_defaults", "is-managed"),
        name if name.is_empty() || DROPPED_OPTIONS.contains(&name) => cib.remove(pair),
        name if renamed.is_some() => cib.set_attr(pair, "name", name),
        _ => {}
    }
}

/// Replaces a cluster option with the meta attribute `name` in a section of defaults. It overwrites a value that
/// the first set of that section already has.
fn move_to_defaults(cib: &mut Cib, pair: Element, section: &str, name: &str) {
    let value = cib.attr(pair, "value").unwrap_or("").to_owned();
    cib.remove(pair);
    let section = cib.section_mut(section);
    let block = nvpair::block_mut(cib, section, "meta_attributes");
    nvpair::set(cib, block, name, &value);
}

/// Moves `requires` from a start or promote operation to its resource, and drops it from other operations. The
/// operation's XML attribute takes precedence over its meta attributes.
fn move_requires(cib: &mut Cib, op: Element) {
    let mut value = cib.attr(op, "requires").map(str::to_owned);
    cib.remove_attr(op, "requires");
    let blocks: Vec<Element> = cib.children_named(op, "meta_attributes").collect();
    for block in blocks {
        if let Some(old) = nvpair::get(cib, block, "requires").map(str::to_owned) {
            value = value.or(Some(old));
            nvpair::remove(cib, block, "requires");
        }
    }
    if !matches!(cib.attr(op, "name"), Some("start" | "promote")) {
        return;
    }
    let resource = cib.parent(op).and_then(|operations| cib.parent(operations));
    if let (Some(value), Some(resource)) = (value, resource) {
        let block = nvpair::block_mut(cib, resource, "meta_attributes");
        nvpair::set(cib, block, "requires", &value);
    }
}
