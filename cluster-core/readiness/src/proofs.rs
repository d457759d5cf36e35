//! Starts that a rehearsal has proved.
//!
//! A proof is a node attribute with its time and a fingerprint of the service on that node. It counts while the
//! probes report the same fingerprint.

use crate::baseline::Baseline;
use rhapsody_api::readiness::Recovery;
use std::collections::BTreeMap;

/// Followed by the id of a primitive.
pub const ATTRIBUTE_PREFIX: &str = "rhapsody-proved-";

pub fn value(at: i64, fingerprint: &str) -> String {
    format!("{at} {fingerprint}")
}

/// The key of a fingerprint among the `definitions` of the evidence. No id contains `@`.
pub fn key(resource: &str, node: &str) -> String {
    format!("{resource}@{node}")
}

/// When it was proved.
pub(crate) fn find(base: &Baseline, resource: &str, node: &str) -> Option<i64> {
    let cluster = &base.state.cluster;
    let present = base.site.evidence.as_ref()?.definitions.get(&key(resource, node))?;
    let proof =
        cluster.observed[cluster.config.node(node)?].attr(&format!("{ATTRIBUTE_PREFIX}{resource}"))?;
    let (at, fingerprint) = proof.split_once(' ')?;
    at.parse().ok().filter(|_| fingerprint == present && base.probes.current.contains(resource))
}

/// One line for all that were proved on one node on one day.
pub(crate) fn notes(base: &Baseline, recoveries: &[Recovery]) -> Vec<String> {
    let mut proved: BTreeMap<(&str, String), Vec<&str>> = BTreeMap::new();
    for Recovery { resource, node, .. } in recoveries {
        if let Some(at) = find(base, resource, node) {
            let day = rhapsody_cib::time::format_local(at).split(' ').take(1).collect();
            proved.entry((node, day)).or_default().push(resource);
        }
    }
    let line = |((node, day), ids)| format!("{}: proved on {node} on {day}", crate::text::list::<&str>(ids));
    proved.into_iter().map(line).collect()
}
