//! Proofs that a service has run on a node. They come from the [`Standings`](crate::Standings) of the site.
//!
//! Version 0.3.0 stored the result of a rehearsal in a node attribute, which the public items here describe. Such a run
//! had no watch, so it is no proof.

use crate::baseline::Baseline;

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
