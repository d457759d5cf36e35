//! Lookups in the tree of resources: parents, members, kinds and agents.

use crate::ids;
use crate::sections;
use rhapsody_xml::{Document, Element};

/// The names of the elements that are resources.
pub const KINDS: &[&str] = &["primitive", "group", "clone", "master", "bundle"];

pub fn is_resource(doc: &Document, element: Element) -> bool {
    KINDS.contains(&doc.name(element))
        && sections::get(doc, "resources").is_some_and(|section| doc.is_within(element, section))
}

pub fn is_clone(doc: &Document, element: Element) -> bool {
    matches!(doc.name(element), "clone" | "master")
}

/// The resource with this id.
pub fn find(doc: &Document, id: &str) -> Option<Element> {
    let section = sections::get(doc, "resources")?;
    doc.with_attr(section, "id", id, |element| KINDS.contains(&doc.name(element))).next()
}

/// All primitives.
pub fn primitives(doc: &Document) -> Vec<Element> {
    let Some(section) = sections::get(doc, "resources") else { return Vec::new() };
    doc.descendants(section).filter(|element| doc.name(*element) == "primitive").collect()
}

/// The group, clone or bundle that directly contains a resource.
pub fn parent(doc: &Document, resource: Element) -> Option<Element> {
    doc.parent(resource).filter(|parent| KINDS.contains(&doc.name(*parent)))
}

/// The primitives and groups inside of a group, clone or bundle.
pub fn members(doc: &Document, resource: Element) -> Vec<Element> {
    doc.children(resource).filter(|child| matches!(doc.name(*child), "primitive" | "group")).collect()
}

/// The outermost resource that contains this one, or the resource itself.
pub fn top(doc: &Document, resource: Element) -> Element {
    let mut top = resource;
    while let Some(parent) = parent(doc, top) {
        top = parent;
    }
    top
}

/// All primitives inside of a resource, itself included.
pub fn primitives_in(doc: &Document, resource: Element) -> Vec<Element> {
    doc.descendants(resource).filter(|element| doc.name(*element) == "primitive").collect()
}

/// The outermost resources of `old` that `new` lacks. A group or clone whose primitives remain was only dissolved,
/// and is not included.
pub fn gone(old: &Document, new: &Document) -> Vec<Element> {
    let mut found = Vec::new();
    let mut pending: Vec<Element> = sections::get(old, "resources").into_iter().collect();
    while let Some(parent) = pending.pop() {
        for child in old.children(parent).filter(|child| is_resource(old, *child)) {
            let remains = |resource| find(new, &id(old, resource)).is_some();
            let survives = remains(child)
                || (old.name(child) != "bundle" && primitives_in(old, child).into_iter().any(remains));
            if survives { pending.push(child) } else { found.push(child) }
        }
    }
    found
}

pub fn is_stonith(doc: &Document, element: Element) -> bool {
    doc.name(element) == "primitive" && doc.attr(element, "class") == Some("stonith")
}

pub fn is_promotable(doc: &Document, clone: Element) -> bool {
    doc.name(clone) == "master"
        || crate::nvset::value(doc, clone, "meta_attributes", "promotable")
            .is_some_and(rhapsody_cib::boolean::is_true)
}

/// The full agent name of a primitive.
pub fn agent_of(doc: &Document, primitive: Element) -> String {
    let attribute = |name: &str| doc.attr(primitive, name);
    match attribute("provider") {
        Some(provider) => {
            format!("{}:{provider}:{}", attribute("class").unwrap_or(""), attribute("type").unwrap_or(""))
        }
        None => format!("{}:{}", attribute("class").unwrap_or(""), attribute("type").unwrap_or("")),
    }
}

/// The id of an element for messages.
pub fn id(doc: &Document, element: Element) -> String {
    doc.attr(element, "id").unwrap_or_default().to_owned()
}

/// The users' term for an element's type: `resource`, `group`, `clone`, ...
pub fn kind_of(doc: &Document, element: Element) -> String {
    match doc.name(element) {
        "primitive" if is_stonith(doc, element) => "stonith resource".to_owned(),
        "primitive" => "resource".to_owned(),
        "master" => "clone".to_owned(),
        other => other.to_owned(),
    }
}

/// The element of any type with this id.
pub fn any(doc: &Document, id: &str) -> Option<Element> {
    ids::find(doc, id)
}
