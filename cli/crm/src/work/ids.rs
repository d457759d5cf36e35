//! The ids of the elements within an object: generates them, carries them over to a new version of the object, and
//! resolves references to them.

use super::{Object, name_of};
use rhapsody_cib::{Cib, ids};
use rhapsody_xml::{Document, Element};
use std::collections::{HashMap, HashSet, VecDeque};

/// The elements that need a generated id. Resources and constraints always get theirs from the user.
const TAGS_WITH_GENERATED_ID: &[&str] = &[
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

/// Generates the missing ids of new objects, and resolves their references. All must be in the configuration by then,
/// because one may refer to a later one, or have an id that would be generated for an earlier one.
pub fn complete(cib: &mut Cib, objects: &[Object]) -> Result<(), String> {
    for object in objects {
        let name = name_of(cib, *object).to_owned();
        fill(cib, object.element, &name);
    }
    objects.iter().try_for_each(|object| resolve_id_refs(cib, object.element))
}

/// Generates the missing ids of `top` and its descendants. `prefix` is used where no ancestor supplies an id.
pub fn fill(cib: &mut Cib, top: Element, prefix: &str) {
    // The name of a node need not be a valid id.
    let prefix = match ids::invalid_character(prefix) {
        Some(_) => format!("node-{}", sanitized_id_suffix(prefix)),
        None => prefix.to_owned(),
    };
    let mut stack = vec![(top, prefix)];
    let mut free_ids = FreeIds::default();
    while let Some((e, prefix)) = stack.pop() {
        let tag = cib.name(e).to_owned();
        if TAGS_WITH_GENERATED_ID.contains(&tag.as_str()) && lacks_id(cib, e) {
            let id = free_ids.take(id_stem(cib, e, &tag, &prefix), &tag, cib);
            cib.set_attr(e, "id", &id);
        }
        // The lists of a node are named after the node's name, which is `prefix`, and not after its id.
        let is_node = e == top && tag == "node";
        let child_prefix = match cib.attr(e, "id") {
            Some(id) if !is_node => id.to_owned(),
            _ => prefix,
        };
        let children: Vec<Element> = cib.children(e).collect();
        stack.extend(children.into_iter().rev().map(|child| (child, child_prefix.clone())));
    }
}

/// Whether `e` has neither an id nor an `id-ref`, which takes the place of one.
fn lacks_id(doc: &Document, e: Element) -> bool {
    !doc.has_attr(e, "id") && !doc.has_attr(e, "id-ref")
}

/// Returns the preferred id of `e`, to which a number is appended if it is taken.
fn id_stem(doc: &Document, e: Element, tag: &str, prefix: &str) -> String {
    let sanitized = |attribute: &str| sanitized_id_suffix(doc.attr(e, attribute).unwrap_or_default());
    match tag {
        "nvpair" => format!("{prefix}-{}", sanitized("name")),
        "op" => format!("{prefix}-{}-{}", sanitized("name"), sanitized("interval")),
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

/// Replaces the characters that are invalid in the later part of an id with `_`.
fn sanitized_id_suffix(text: &str) -> String {
    // A digit is invalid only at the start of an id. The temporary `x` protects one at the start of `text`.
    ids::sanitized(&format!("x{text}"), "_")[1..].to_owned()
}

/// Chooses unused ids for the elements of one object. It remembers which numbers it has tried, so that an object with
/// many similar elements does not take quadratic time.
#[derive(Default)]
struct FreeIds {
    /// For each stem, the first number that has not been tried.
    next_number: HashMap<String, u64>,
    /// The number of ids that have been tried.
    searches: usize,
    /// An index of the ids in use, built after `SEARCHES_MAX` searches.
    taken: Option<HashSet<String>>,
}

impl FreeIds {
    /// For a small object, searching the document is cheaper than indexing it.
    const SEARCHES_MAX: usize = 64;

    /// Returns `stem` if it is free, and otherwise appends a number from 0. Recipients are always numbered, from 1.
    fn take(&mut self, stem: String, tag: &str, doc: &Document) -> String {
        let is_recipient = tag == "recipient";
        if !is_recipient && self.claim(&stem, doc) {
            return stem;
        }
        let first_number = if is_recipient { 1 } else { 0 };
        let mut number = self.next_number.get(&stem).copied().unwrap_or(first_number);
        loop {
            let id = format!("{stem}-{number}");
            number += 1;
            if self.claim(&id, doc) {
                self.next_number.insert(stem, number);
                return id;
            }
        }
    }

    /// Returns whether `id` is free. If so, the caller must use it.
    fn claim(&mut self, id: &str, doc: &Document) -> bool {
        self.searches += 1;
        if self.searches <= Self::SEARCHES_MAX {
            return ids::find(doc, id).is_none();
        }
        self.taken.get_or_insert_with(|| ids::taken(doc)).insert(id.to_owned())
    }
}

/// Identifies an element among its siblings, across two versions of its object.
#[derive(PartialEq, Eq, Hash)]
struct Identity {
    tag: String,
    /// The distinguishing attributes. Empty for elements that only their order distinguishes.
    key: String,
}

fn identity(doc: &Document, e: Element) -> Identity {
    let attr = |name: &str| doc.attr(e, name).unwrap_or_default();
    let tag = doc.name(e);
    let key = match tag {
        "nvpair" => attr("name").to_owned(),
        "op" => format!("{} {}", attr("name"), crate::language::normalize::interval_key(attr("interval"))),
        "fencing-level" => format!("{} {}", attr("target"), attr("index")),
        _ => String::new(),
    };
    Identity { tag: tag.to_owned(), key }
}

/// Gives each element of `new` that has no id the id of the matching element of `old`, which is about to be removed.
pub fn inherit(cib: &mut Cib, old: Element, new: Element) {
    let mut stack = vec![(old, new)];
    while let Some((old, new)) = stack.pop() {
        let mut unmatched: HashMap<Identity, VecDeque<Element>> = HashMap::new();
        for old_child in cib.children(old) {
            unmatched.entry(identity(cib, old_child)).or_default().push_back(old_child);
        }
        for new_child in cib.children(new).collect::<Vec<_>>() {
            let candidates = unmatched.get_mut(&identity(cib, new_child));
            let Some(old_child) = candidates.and_then(VecDeque::pop_front) else { continue };
            if lacks_id(cib, new_child)
                && let Some(id) = cib.attr(old_child, "id").map(str::to_owned)
            {
                // The document must never contain an id twice, even briefly.
                cib.remove_attr(old_child, "id");
                cib.set_attr(new_child, "id", &id);
            }
            stack.push((old_child, new_child));
        }
    }
}

/// Checks each `id-ref` within `top`. One that names an object is changed to the list or rule within that object.
fn resolve_id_refs(cib: &mut Cib, top: Element) -> Result<(), String> {
    for e in cib.descendants(top).collect::<Vec<_>>() {
        let Some(id) = cib.attr(e, "id-ref") else { continue };
        let target = ids::find(cib, id).ok_or_else(|| format!("Reference not found: {id}"))?;
        let tag = cib.name(e);
        // A pair cannot refer to an object, so its reference is left as it is.
        if cib.name(target) == tag || tag == "nvpair" {
            continue;
        }
        let inner_id = cib
            .children_named(target, tag)
            .find_map(|inner| cib.attr(inner, "id"))
            .ok_or_else(|| format!("Reference not found: {id} has no {tag} with an id"))?
            .to_owned();
        cib.set_attr(e, "id-ref", &inner_id);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_id_takes_a_constant_number_of_searches() {
        let mut doc = Document::parse("<rule id='e-500'/>").unwrap();
        let mut free_ids = FreeIds::default();
        for _ in 0..1000 {
            let id = free_ids.take("e".to_owned(), "expression", &doc);
            let expression = doc.append(doc.root(), "expression");
            doc.set_attr(expression, "id", &id);
        }
        // Each id tries the stem and one number. The first needs no number, and one has to skip `e-500`.
        assert_eq!(free_ids.searches, 2000);
        assert_eq!(free_ids.next_number["e"], 1000);
    }
}
