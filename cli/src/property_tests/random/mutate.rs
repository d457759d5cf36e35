//! Corrupts a CIB at random.

use super::Random;
use super::vocabulary::IDS;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

const EDITS_MAX: usize = 6;
/// A duplicate is inserted at one of this many first positions in its parent.
const DUPLICATE_POSITIONS: usize = 4;

const ELEMENT_NAMES: &[&str] = &[
    "primitive",
    "group",
    "clone",
    "rule",
    "nvpair",
    "meta_attributes",
    "rsc_location",
    "resource_set",
    "tag",
    "x-y",
];
const ATTRIBUTE_VALUES: &[&str] =
    &["", "vip", "true", "-1", "INFINITY", "web", "Master", "1.5", "☃", "2030-01-01"];

#[derive(Clone, Copy)]
enum Edit {
    Remove,
    RemoveAttribute,
    SetAttribute,
    Duplicate,
    Rename,
    AddChild,
}

/// `SetAttribute` is listed twice, which makes it twice as likely.
const EDITS: &[Edit] = &[
    Edit::Remove,
    Edit::RemoveAttribute,
    Edit::SetAttribute,
    Edit::SetAttribute,
    Edit::Duplicate,
    Edit::Rename,
    Edit::AddChild,
];

/// Applies a few random edits, which may make the CIB invalid.
pub fn mutate(cib: &mut Cib, random: &mut Random) {
    for _ in 0..1 + random.below(EDITS_MAX) {
        let elements: Vec<Element> = cib.descendants(cib.root()).collect();
        let element = random.pick(&elements);
        if element != cib.root() {
            edit_element(cib, element, random);
        }
    }
}

fn edit_element(cib: &mut Cib, element: Element, random: &mut Random) {
    let attributes: Vec<String> = cib.attrs(element).map(|(name, _)| name.to_owned()).collect();
    match random.pick(EDITS) {
        Edit::Remove => cib.remove(element),
        Edit::RemoveAttribute if !attributes.is_empty() => {
            cib.remove_attr(element, &attributes[random.below(attributes.len())]);
        }
        Edit::SetAttribute if !attributes.is_empty() => {
            let name = &attributes[random.below(attributes.len())];
            cib.set_attr(element, name, random.pick(ATTRIBUTE_VALUES));
        }
        Edit::Duplicate => {
            let parent = cib.parent(element).unwrap_or_else(|| cib.root());
            cib.duplicate(element, parent, random.below(DUPLICATE_POSITIONS));
        }
        Edit::Rename => cib.rename(element, random.pick(ELEMENT_NAMES)),
        // An element without attributes gets a child instead.
        Edit::AddChild | Edit::RemoveAttribute | Edit::SetAttribute => {
            let child = cib.append(element, random.pick(ELEMENT_NAMES));
            cib.set_attr(child, "id", random.pick(IDS));
        }
    }
}
