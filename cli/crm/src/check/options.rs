//! Checks the names of meta attributes and cluster options.

use super::Findings;
use crate::language::Kind;
use crate::suggest::hint;
use crate::work::Object;
use rhapsody_agents_catalog::{Agents, Described};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// Meta attributes that are valid on any resource but missing from `Described::PrimitiveMeta`.
const RESOURCE_META: [&str; 5] =
    ["remote-node", "remote-port", "remote-addr", "remote-connect-timeout", "ordered"];
const CLONE_META: [&str; 10] = [
    "clone-max",
    "clone-node-max",
    "clone-min",
    "notify",
    "globally-unique",
    "interleave",
    "promotable",
    "promoted-max",
    "promoted-node-max",
    "ordered",
];
const OPERATION_META: [&str; 9] = [
    "timeout",
    "interval",
    "on-fail",
    "record-pending",
    "enabled",
    "role",
    "requires",
    "start-delay",
    "interval-origin",
];
/// Properties that the cluster or its tools write.
const GENERATED_PROPERTIES: [&str; 4] =
    ["last-lrm-refresh", "dc-version", "cluster-infrastructure", "probe_complete"];

/// Options that schema 3.0 and later reject, each with its replacement.
const REMOVED_OPTIONS: [(&str, &str); 8] = [
    ("default-resource-stickiness", "rsc_defaults resource-stickiness=..."),
    ("default-resource-failure-stickiness", "rsc_defaults migration-threshold=..."),
    ("default-migration-threshold", "rsc_defaults migration-threshold=..."),
    ("is-managed-default", "rsc_defaults is-managed=..."),
    ("default-action-timeout", "op_defaults timeout=..."),
    ("notification-agent", "alert"),
    ("notification-recipient", "alert"),
    ("expected-quorum-votes", "expected_votes in corosync.conf"),
];

fn pair_names(cib: &Cib, list: Element) -> impl Iterator<Item = &str> {
    cib.children_named(list, "nvpair").filter_map(|pair| cib.attr(pair, "name"))
}

/// Returns the names in `list` that are neither in the metadata `what` nor in `also_valid`, each with a spelling hint.
fn unknown_names(
    cib: &Cib,
    agents: &dyn Agents,
    list: Element,
    what: Described,
    also_valid: &[&str],
) -> Vec<String> {
    let known = agents.described(what);
    let valid_names =
        || known.parameters.iter().map(|known| known.name.as_str()).chain(also_valid.iter().copied());
    let unknown =
        pair_names(cib, list).filter(|name| known.parameter(name).is_none() && !also_valid.contains(name));
    unknown.map(|name| with_hint(name, valid_names())).collect()
}

fn with_hint<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    format!("'{name}'{}", hint(name, known))
}

fn warn_unknown(name: &str, unknown: Vec<String>, findings: &mut Findings) {
    for attribute in unknown {
        findings.warn(format!("{name}: unknown attribute {attribute}"));
    }
}

/// Checks the meta attributes of a resource.
pub fn check_meta(cib: &Cib, agents: &dyn Agents, object: Object, name: &str, findings: &mut Findings) {
    let mut also_valid = RESOURCE_META.to_vec();
    if matches!(object.kind, Kind::Clone | Kind::Ms) {
        also_valid.extend(CLONE_META);
    }
    if object.kind == Kind::Ms {
        also_valid.extend(["master-max", "master-node-max"]);
    }
    for list in cib.children_named(object.element, "meta_attributes") {
        warn_unknown(name, unknown_names(cib, agents, list, Described::PrimitiveMeta, &also_valid), findings);
    }
}

/// Checks a set of cluster options or defaults.
pub fn check_set(cib: &Cib, agents: &dyn Agents, object: Object, name: &str, findings: &mut Findings) {
    let set = object.element;
    let unknown = match object.kind {
        // Agents store their own state in other property sets, so only the cluster's set is checked.
        Kind::Property if name == "cib-bootstrap-options" => {
            warn_about_old_names(cib, set, findings);
            unknown_names(cib, agents, set, Described::ClusterProperties, &GENERATED_PROPERTIES)
        }
        Kind::Property => return,
        Kind::RscDefaults => unknown_names(cib, agents, set, Described::PrimitiveMeta, &CLONE_META),
        _ => pair_names(cib, set)
            .filter(|name| !OPERATION_META.contains(name))
            .map(|name| with_hint(name, OPERATION_META))
            .collect(),
    };
    warn_unknown(name, unknown, findings);
    if object.kind == Kind::Property {
        check_values(cib, agents, set, name, findings);
    }
}

/// Reports removed options, and invalid values of enumerated options.
fn check_values(cib: &Cib, agents: &dyn Agents, set: Element, name: &str, findings: &mut Findings) {
    if cib.schema_number().is_none_or(|schema| schema >= (3, 0)) {
        for (option, replacement) in REMOVED_OPTIONS
            .iter()
            .filter(|(removed, _)| pair_names(cib, set).any(|name_in_set| name_in_set == *removed))
        {
            findings.error(format!("{name}: {option} is gone since schema 3.0, use {replacement}"));
        }
    }
    let known = agents.described(Described::ClusterProperties);
    for pair in cib.children_named(set, "nvpair") {
        let (Some(option), Some(value)) = (cib.attr(pair, "name"), cib.attr(pair, "value")) else { continue };
        let Some(allowed) = known.parameter(option).and_then(|option| option.enum_values.as_ref()) else {
            continue;
        };
        if !allowed.iter().any(|word| word.eq_ignore_ascii_case(value)) {
            findings.error(format!("{name}: {option} is one of {}, not {value}", allowed.join(", ")));
        }
    }
}

/// Warns if a fencing option is set under both its `stonith-` and its `fencing-` name. The latter takes precedence.
fn warn_about_old_names(cib: &Cib, set: Element, findings: &mut Findings) {
    let configured: Vec<&str> = pair_names(cib, set).collect();
    for old in configured.iter().filter(|name| name.starts_with("stonith-")) {
        let new = old.replacen("stonith-", "fencing-", 1);
        if configured.contains(&new.as_str()) {
            findings.warn(format!("\"{new}\" is configured; \"{old}\" is its old name and has no effect"));
        }
    }
}
