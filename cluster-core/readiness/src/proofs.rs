//! Proofs: node attributes in which `cluster rehearse` records that a service has started on the node.
//!
//! A proof holds as long as its fingerprint does. That is a digest which pcsd computes for a service on a node, and
//! which changes with, for example, the installed packages.

use crate::baseline::Baseline;
use crate::text::list;
use rhapsody_api::readiness::Recovery;
use rhapsody_cib::time;
use std::collections::BTreeMap;

/// The prefix of a proof's attribute name. The rest of the name is the id of a primitive.
pub const ATTRIBUTE_PREFIX: &str = "rhapsody-proved-";

/// The value of a proof's attribute: the time in seconds since 1970, and the fingerprint for which it holds.
pub fn value(at: i64, fingerprint: &str) -> String {
    format!("{at} {fingerprint}")
}

/// The key of a fingerprint among the `definitions` of the evidence. No id contains `@`.
pub fn key(resource: &str, node: &str) -> String {
    format!("{resource}@{node}")
}

/// The time of the proof, if there is one and it still holds.
pub(crate) fn proved_at(base: &Baseline, resource: &str, node: &str) -> Option<i64> {
    let cluster = &base.state.cluster;
    let current_fingerprint = base.site.evidence.as_ref()?.definitions.get(&key(resource, node))?;
    let node_state = &cluster.observed[cluster.config.node(node)?];
    let proof = node_state.attr(&format!("{ATTRIBUTE_PREFIX}{resource}"))?;
    let (at, fingerprint) = proof.split_once(' ')?;
    let holds = fingerprint == current_fingerprint && base.probes.current.contains(resource);
    if holds { at.parse().ok() } else { None }
}

/// One note for each node and day, which lists the resources that were proved.
pub(crate) fn notes(base: &Baseline, recoveries: &[Recovery]) -> Vec<String> {
    let mut by_node_and_day: BTreeMap<(&str, String), Vec<&str>> = BTreeMap::new();
    for Recovery { resource, node, .. } in recoveries {
        if let Some(at) = proved_at(base, resource, node) {
            by_node_and_day.entry((node, local_date(at))).or_default().push(resource);
        }
    }
    by_node_and_day
        .iter()
        .map(|((node, day), ids)| format!("{}: proved on {node} on {day}", list(ids)))
        .collect()
}

/// A date such as `2026-11-20`, in the local time zone.
fn local_date(seconds: i64) -> String {
    time::format_local(seconds).split(' ').next().unwrap_or_default().to_owned()
}
