//! Merges a primitive with its template, which `--query-xml` shows and `--query-xml-raw` does not.

use super::find_resource;
use rhapsody_cib::{Cib, Document, Element};

/// Returns a copy of the resource. Its own operations replace those of the template with the same name and role.
pub(super) fn expanded(cib: &Cib, resource: Element) -> Document {
    let mut copy = cib.extract(resource);
    let Some(template) = cib.attr(resource, "template").and_then(|id| find_resource(cib, id)) else {
        return copy;
    };
    let root = copy.root();
    copy.remove_attr(root, "template");
    for (name, value) in cib.attrs(template).filter(|(name, _)| !cib.has_attr(resource, name)) {
        copy.set_attr(root, name, value);
    }
    let key = |op| (cib.attr(op, "name"), cib.attr(op, "role"));
    let own: Vec<_> = cib.descendants(resource).filter(|e| cib.name(*e) == "op").map(key).collect();
    for (position, child) in cib.children(template).enumerate() {
        let Some(operations) = copy.child(root, "operations").filter(|_| cib.name(child) == "operations")
        else {
            copy.copy_from(root, position, cib, child);
            continue;
        };
        for op in cib.children(child).filter(|op| !own.contains(&key(*op))) {
            copy.copy_from(operations, usize::MAX, cib, op);
        }
    }
    copy
}
