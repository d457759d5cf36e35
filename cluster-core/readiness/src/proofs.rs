//! Records and looks up the starts that a rehearsal has proved to work.

use crate::baseline::Baseline;
use rhapsody_api::readiness::Recovery;
use std::collections::BTreeMap;

/// The prefix of a proof's attribute, which the id of a primitive follows.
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
pub(crate) fn find(base: &Baseline, resource: &str, node: &str) -> Option<i64> {
    let cluster = &base.state.cluster;
    let current_fingerprint = base.site.evidence.as_ref()?.definitions.get(&key(resource, node))?;
    let proof =
        cluster.observed[cluster.config.node(node)?].attr(&format!("{ATTRIBUTE_PREFIX}{resource}"))?;
    let (at, fingerprint) = proof.split_once(' ')?;
    at.parse().ok().filter(|_| fingerprint == current_fingerprint && base.probes.current.contains(resource))
}

/// One note for each node and day, which lists the resources that were proved.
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
