//! Digests of the definitions of primitives. A probe's result counts only while the digest is unchanged.

use rhapsody_cib::digest::md5_hex;
use rhapsody_cib::{Cib, Element};
use rhapsody_fencing::devices;
use std::collections::{BTreeMap, BTreeSet};

/// A digest of the agent and the parameters of each primitive, and of whether it is disabled, by id.
pub fn definitions(cib: &Cib) -> BTreeMap<String, String> {
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    let primitives = elements.filter(|e| cib.name(*e) == "primitive");
    primitives.filter_map(|e| Some((cib.attr(e, "id")?.to_owned(), digest(cib, e)))).collect()
}

fn digest(cib: &Cib, primitive: Element) -> String {
    // Without a template, the primitive's parameters enter the text twice, which does not affect comparisons.
    let template_or_self = devices::kind(cib, primitive);
    let mut text: String =
        ["class", "provider", "type"].iter().filter_map(|name| cib.attr(template_or_self, name)).collect();
    for owner in [primitive, template_or_self] {
        for set in cib.children_named(owner, "instance_attributes") {
            let attributes: BTreeSet<_> = cib.descendants(set).flat_map(|e| cib.attrs(e)).collect();
            text.extend(attributes.into_iter().flat_map(|(name, value)| ["\0", name, "=", value]));
        }
    }
    // A disabled resource is not probed, so the results must not count once it is enabled.
    if is_disabled(cib, primitive) {
        text.push_str("\0disabled");
    }
    md5_hex(text.as_bytes())
}

/// Whether the primitive or one of its ancestors has `target-role=Stopped`, whatever rules apply to that.
fn is_disabled(cib: &Cib, primitive: Element) -> bool {
    let lineage = std::iter::successors(Some(primitive), |e| cib.parent(*e));
    let sets = lineage.flat_map(|e| cib.children_named(e, "meta_attributes"));
    sets.flat_map(|set| cib.children(set)).any(|nvpair| {
        cib.attr(nvpair, "name") == Some("target-role")
            && cib.attr(nvpair, "value").is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    })
}
