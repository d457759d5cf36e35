//! Checks that the resources and nodes that constraints and fencing levels refer to exist and are of a suitable kind.

use super::Findings;
use crate::language::Kind;
use crate::work::{Object, find, named_by, node_names};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

pub fn check_constraint(cib: &Cib, object: Object, name: &str, findings: &mut Findings) {
    check_schema_limits(cib, object, name, findings);
    if object.kind == Kind::Location {
        check_nodes(cib, object.element, name, findings);
        check_pattern(cib, object.element, name, findings);
    }
    for id in named_by(cib, object.element) {
        let Some(resource) = find(cib, id).filter(|found| found.kind != Kind::Node) else {
            findings
                .warn(format!("{name}: resource {id} does not exist{}", crate::work::did_you_mean(cib, id)));
            continue;
        };
        let parent = cib.parent(resource.element).map(|parent| cib.name(parent)).unwrap_or_default();
        if matches!(parent, "clone" | "master") {
            findings.warn(format!("{name}: resource {id} ambiguous, apply constraints to container"));
        } else if parent == "group" && object.kind == Kind::Colocation {
            findings.warn(format!("{name}: resource {id} is grouped, constraints should apply to the group"));
        }
    }
}

/// Warns about unknown nodes that a location names, either directly or in a `#uname` expression.
fn check_nodes(cib: &Cib, location: Element, name: &str, findings: &mut Findings) {
    let known = node_names(cib);
    let by_rule = cib.descendants(location).filter(|e| cib.attr(*e, "attribute") == Some("#uname"));
    let named = cib.attr(location, "node").into_iter().chain(by_rule.filter_map(|e| cib.attr(e, "value")));
    for node in named.filter(|node| !known.iter().any(|known| known.eq_ignore_ascii_case(node))) {
        if !is_remote(cib, node) {
            findings.warn(format!("{name}: referenced node {node} does not exist"));
        }
    }
}

/// Whether `node` names a remote node, a guest node or a bundle's replica. Resources define all of these.
fn is_remote(cib: &Cib, node: &str) -> bool {
    let bundle = node.rsplit_once('-').and_then(|(bundle, _)| find(cib, bundle));
    if bundle.is_some_and(|found| found.kind == Kind::Bundle) {
        return true;
    }
    let Some(resources) = cib.resources() else { return false };
    let is_connection = |e| cib.name(e) == "primitive" && cib.attr(e, "type") == Some("remote");
    let is_guest = |e| cib.name(e) == "nvpair" && cib.attr(e, "name") == Some("remote-node");
    cib.with_attr(resources, "id", node, is_connection).next().is_some()
        || cib.with_attr(resources, "value", node, is_guest).next().is_some()
}

/// Reports forms of a constraint that newer schemas reject.
fn check_schema_limits(cib: &Cib, object: Object, name: &str, findings: &mut Findings) {
    let e = object.element;
    let has_sets = cib.child(e, "resource_set").is_some();
    if object.kind == Kind::Colocation && has_sets && cib.has_attr(e, "node-attribute") {
        findings.error(format!("{name}: a colocation of sets cannot have a node-attribute"));
    }
    let is_schema_4 = cib.schema_number().is_none_or(|schema| schema >= (4, 0));
    if object.kind == Kind::Location && is_schema_4 && cib.children_named(e, "rule").count() > 1 {
        findings.error(format!("{name}: a location has one rule since schema 4.0; make a location for each"));
    }
}

/// A pattern that matches nothing is only a warning, because it also applies to resources created later.
fn check_pattern(cib: &Cib, location: Element, name: &str, findings: &mut Findings) {
    let Some(pattern) = cib.attr(location, "rsc-pattern") else { return };
    match regex::Regex::new(pattern) {
        Ok(regex) => {
            let objects = crate::work::objects(cib);
            let mut resources = objects.iter().filter(|object| object.kind.is_resource());
            if !resources.any(|object| cib.attr(object.element, "id").is_some_and(|id| regex.is_match(id))) {
                findings.warn(format!("{name}: no resource fits /{pattern}/ yet"));
            }
        }
        Err(_) => findings.warn(format!("{name}: /{pattern}/ is no pattern")),
    }
}

pub fn check_topology(cib: &Cib, topology: Element, findings: &mut Findings) {
    let nodes = node_names(cib);
    for level in cib.children_named(topology, "fencing-level") {
        let target = cib.attr(level, "target").filter(|target| !nodes.iter().any(|node| node == target));
        if let Some(target) = target {
            findings.warn(format!("fencing_topology: target {target} not a node"));
        }
        for device in cib.attr(level, "devices").unwrap_or_default().split(',') {
            match find(cib, device) {
                None => findings.warn(format!("fencing_topology: resource {device} does not exist")),
                Some(found) if cib.attr(found.element, "class") != Some("stonith") => {
                    findings.warn(format!("fencing_topology: {device} not a stonith resource"));
                }
                Some(_) => {}
            }
        }
    }
}
