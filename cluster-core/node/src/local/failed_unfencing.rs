//! Recognises the probes that cannot work because this node's unfencing has failed.
//!
//! An agent may need the storage even to probe. Such a probe gets a short timeout, and an error counts as "not
//! running". `fencer::unfencing` has the resource probed again once the node is unfenced.

use super::{LocalOperations, Reads};
use crate::Cib;
use crate::fencing::{UNFENCED, UNFENCING_FAILED, devices};
use crate::resources::base;
use rhapsody_cib::nvpair;
use rhapsody_transition::ActionResource;

impl LocalOperations {
    /// Whether the resource needs an unfencing that has failed on this node, and was not started here.
    pub(super) fn lacks_unfencing(&self, cx: &Reads, resource: &ActionResource) -> bool {
        let has_attribute = |name| self.state.attributes.contains_key(name);
        has_attribute(UNFENCING_FAILED)
            && !has_attribute(UNFENCED)
            && resource.class != "stonith"
            && !self.started.contains_key(&resource.id)
            && needs_unfencing(cx.cib(), &resource.id)
    }
}

/// Whether the resource has `requires=unfencing`, which is the default with an unfencing device. Rules are not
/// evaluated, so any other value on the resource, its parents, its template or the defaults makes this false.
fn needs_unfencing(cib: &Cib, id: &str) -> bool {
    let id = Some(base(id));
    let mut elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    let Some(resource) = elements.find(|e| cib.attr(*e, "id") == id) else { return false };
    let parents = std::iter::successors(Some(resource), |e| cib.parent(*e));
    let defaults = cib.configuration().and_then(|root| cib.children_named(root, "rsc_defaults").next());
    let owners = parents.chain([devices::kind(cib, resource)]).chain(defaults);
    let blocks = owners.flat_map(|owner| cib.children_named(owner, "meta_attributes"));
    blocks.filter_map(|block| nvpair::get(cib, block, "requires")).all(|value| value == "unfencing")
}
