//! Proofs that a service has run on a node. They come from the [`Standings`](crate::Standings) of the site.
//!
//! Version 0.3.0 stored the result of a rehearsal in a node attribute, which the public items here describe. Such a run
//! had no watch, so it is no proof.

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
    let is_current = base.site.probed(node).is_some() && base.probes.current.contains(resource);
    base.site.standing(resource, node)?.as_ref().ok().copied().filter(|_| is_current)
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
