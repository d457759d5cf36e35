//! Recognises the probes that cannot work because this node's unfencing has failed.
//!
//! An agent may need the storage even to probe. Such a probe gets a short timeout, and an error counts as "not
//! running". `fencer::unfencing` has the resource probed again once the node is unfenced.

use super::{LocalOperations, Reads};
use crate::coverage::cover;
use crate::fencing::{UNFENCED, UNFENCING_FAILED, devices};
use crate::ocf::OcfCode;
use crate::resources::base;
use crate::{Cib, Executed, OpStatus};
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

/// Turns the error or the timeout of such a probe into "not running".
pub(super) fn count_error_as_stopped(executed: &mut Executed) {
    if executed.code().is_some_and(OcfCode::is_error) || executed.status == OpStatus::Timeout {
        cover!(BlindProbeErrorIgnored);
        executed.status = OpStatus::Done;
        executed.rc = OcfCode::NotRunning.into();
        executed.exit_reason = "it cannot be probed before this node is unfenced".to_owned();
    }
}

/// Whether the resource has `requires=unfencing`, which is the default with an unfencing device. Rules are not
/// evaluated, so any other value on the resource, its parents, its template or the defaults makes this false.
fn needs_unfencing(cib: &Cib, id: &str) -> bool {
    let id = Some(base(id));
    let mut elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    let Some(resource) = elements.find(|e| cib.attr(*e, "id") == id) else { return false };
    let with_parents = std::iter::successors(Some(resource), |e| cib.parent(*e));
    let template = devices::kind(cib, resource);
    let defaults = cib.configuration().and_then(|root| cib.children_named(root, "rsc_defaults").next());
    let owners = with_parents.chain([template]).chain(defaults);
    let sets = owners.flat_map(|owner| cib.children_named(owner, "meta_attributes"));
    sets.filter_map(|set| nvpair::get(cib, set, "requires")).all(|value| value == "unfencing")
}
