//! Ids for elements that have none: made of where an element is and what it says.

use rhapsody_cib::{Cib, ids};
use rhapsody_xml::{Document, Element};

/// What has an id, besides resources and constraints, which have one already.
const NAMED: &[&str] = &[
    "instance_attributes",
    "meta_attributes",
    "utilization",
    "nvpair",
    "rule",
    "expression",
    "date_expression",
    "rsc_expression",
    "op_expression",
    "duration",
    "date_spec",
    "op",
    "recipient",
    "resource_set",
    "acl_permission",
    "port-mapping",
    "storage-mapping",
    "attribute",
    "fencing-level",
];

/// Gives ids to `top` and all below it; `prefix` is what the ids of its parts begin with.
pub fn fill(cib: &mut Cib, top: Element, prefix: &str) {
    let mut todo = vec![(top, prefix.to_owned())];
    while let Some((e, prefix)) = todo.pop() {
        let tag = cib.name(e).to_owned();
        if NAMED.contains(&tag.as_str()) && !cib.has_attr(e, "id") && !cib.has_attr(e, "id-ref") {
            let id = unique(&base(cib, e, &tag, &prefix), &tag, cib);
            cib.set_attr(e, "id", &id);
        }
        let own = cib.attr(e, "id").filter(|_| e != top || tag != "node").map(str::to_owned);
        let prefix = own.unwrap_or(prefix);
        let children: Vec<Element> = cib.children(e).collect();
        todo.extend(children.into_iter().rev().map(|child| (child, prefix.clone())));
    }
}

fn base(doc: &Document, e: Element, tag: &str, prefix: &str) -> String {
    let part = |name: &str| ids::sanitized(&format!("x{}", doc.attr(e, name).unwrap_or_default()), "_");
    match tag {
        "nvpair" => format!("{prefix}-{}", &part("name")[1..]),
        "op" => format!("{prefix}-{}-{}", &part("name")[1..], &part("interval")[1..]),
        "expression" | "date_expression" | "rsc_expression" | "op_expression" => {
            format!("{prefix}-expression")
        }
        "instance_attributes" | "meta_attributes" | "utilization" | "rule" | "duration" | "date_spec" => {
            format!("{prefix}-{tag}")
        }
        "recipient" => format!("{prefix}-recipient"),
        "fencing-level" => "fencing".to_owned(),
        _ => prefix.to_owned(),
    }
}

/// Recipients are counted from 1 in any case, everything else from 0 when its name is taken.
fn unique(base: &str, tag: &str, doc: &Document) -> String {
    let is_free = |id: &str| ids::find(doc, id).is_none();
    let first = if tag == "recipient" { 1 } else { 0 };
    if tag != "recipient" && is_free(base) {
        return base.to_owned();
    }
    // Ends: there are only as many taken ids as elements.
    (first..).map(|n: u64| format!("{base}-{n}")).find(|id| is_free(id)).unwrap_or_default()
}

/// What an element is, for finding it again in another version of its object.
fn key(doc: &Document, e: Element) -> String {
    let part = |name: &str| doc.attr(e, name).unwrap_or_default();
    match doc.name(e) {
        "nvpair" => part("name").to_owned(),
        "op" => format!("{} {}", part("name"), part("interval")),
        "fencing-level" => format!("{} {}", part("target"), part("index")),
        _ => String::new(),
    }
}

/// Parts of `new` without an id take that of the same part of `old`, which is about to go.
pub fn inherit(cib: &mut Cib, old: Element, new: Element) {
    let mut todo = vec![(old, new)];
    while let Some((old, new)) = todo.pop() {
        let mut theirs: Vec<Element> = cib.children(old).collect();
        let mine: Vec<Element> = cib.children(new).collect();
        for child in mine {
            let same =
                |other: &Element| cib.name(*other) == cib.name(child) && key(cib, *other) == key(cib, child);
            let Some(at) = theirs.iter().position(same) else { continue };
            let other = theirs.remove(at);
            let id = cib.attr(other, "id").map(str::to_owned);
            if let Some(id) = id.filter(|_| !cib.has_attr(child, "id") && !cib.has_attr(child, "id-ref")) {
                // One id cannot be there twice, not even for a moment.
                cib.remove_attr(other, "id");
                cib.set_attr(child, "id", &id);
            }
            todo.push((other, child));
        }
    }
}
