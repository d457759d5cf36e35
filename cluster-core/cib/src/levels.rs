//! The typed view of fencing levels, through which all other code reads them.

use crate::{Field, Pattern};
use rhapsody_xml::{Document, Element};
use std::ops::RangeInclusive;

/// The indices that Pacemaker uses.
const INDICES: RangeInclusive<i64> = 1..=9;

/// A `<fencing-level>`: devices that must all succeed to fence a target.
#[derive(Debug, Clone, Copy)]
pub struct Level<'a> {
    doc: &'a Document,
    element: Element,
}

/// The nodes that a level is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target<'a> {
    Node(&'a str),
    Pattern(Pattern<'a>),
    /// The name and the value of a permanent node attribute.
    Attribute(&'a str, &'a str),
}

/// A defect of a level that the schema allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The level fences nothing, and yet keeps devices outside the topology from being tried.
    NoDevices,
    /// The level applies to no node.
    InvalidPattern,
    /// Pacemaker ignores the level.
    IndexOutOfRange,
}

/// The levels of a CIB, in document order.
pub fn all(doc: &Document) -> impl Iterator<Item = Level<'_>> {
    let configuration = doc.child(doc.root(), "configuration");
    let topology = configuration.and_then(|configuration| doc.child(configuration, "fencing-topology"));
    topology.into_iter().flat_map(move |topology| within(doc, topology))
}

/// The levels of a `<fencing-topology>`, which need not be part of a CIB.
pub fn within(doc: &Document, topology: Element) -> impl Iterator<Item = Level<'_>> {
    doc.children(topology).filter_map(move |element| Level::new(doc, element))
}

impl<'a> Level<'a> {
    /// `None` for any other element.
    pub fn new(doc: &'a Document, element: Element) -> Option<Level<'a>> {
        (doc.name(element) == "fencing-level").then_some(Level { doc, element })
    }

    fn attr(self, name: &str) -> Option<&'a str> {
        self.doc.attr(self.element, name)
    }

    pub fn element(self) -> Element {
        self.element
    }

    pub fn id(self) -> &'a str {
        self.attr("id").unwrap_or_default()
    }

    /// `None` only if the level violates the schema.
    pub fn target(self) -> Option<Target<'a>> {
        let by_pattern = || self.attr("target-pattern").map(Pattern::of_nodes).map(Target::Pattern);
        let by_attribute =
            || Some(Target::Attribute(self.attr("target-attribute")?, self.attr("target-value")?));
        self.attr("target").map(Target::Node).or_else(by_pattern).or_else(by_attribute)
    }

    /// The levels of a target are tried in ascending order of this.
    pub fn index(self) -> Field<'a, i64> {
        Field::read(self.doc, self.element, "index", |text| text.parse().ok())
    }

    /// The ids of the devices, in the order in which they are used.
    pub fn devices(self) -> impl Iterator<Item = &'a str> {
        self.device_list().split(',').map(str::trim).filter(|id| !id.is_empty())
    }

    /// The devices as they are written.
    pub fn device_list(self) -> &'a str {
        self.attr("devices").unwrap_or_default()
    }

    pub fn faults(self) -> impl Iterator<Item = Fault> + use<> {
        let has_invalid_pattern = matches!(self.target(), Some(Target::Pattern(nodes)) if !nodes.is_valid());
        let is_out_of_range = self.index().value().is_some_and(|index| !INDICES.contains(&index));
        [
            self.devices().next().is_none().then_some(Fault::NoDevices),
            has_invalid_pattern.then_some(Fault::InvalidPattern),
            is_out_of_range.then_some(Fault::IndexOutOfRange),
        ]
        .into_iter()
        .flatten()
    }
}

impl<'a> Target<'a> {
    /// The name of the node or of the attribute, or the pattern.
    pub fn name(self) -> &'a str {
        match self {
            Target::Node(name) | Target::Attribute(name, _) => name,
            Target::Pattern(pattern) => pattern.text(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(attributes: &str) -> Document {
        Document::parse(&format!("<fencing-level {attributes}/>")).unwrap()
    }

    #[test]
    fn a_level_has_one_target_and_a_list_of_devices() {
        let doc = document("target-attribute='rack' target-value='4' index='02' devices='a, b,'");
        let level = Level::new(&doc, doc.root()).unwrap();
        assert_eq!((level.target(), level.index().value()), (Some(Target::Attribute("rack", "4")), Some(2)));
        assert_eq!(Vec::from_iter(level.devices()), ["a", "b"]);
    }

    #[test]
    fn faults_are_what_the_schema_allows_and_the_fencer_cannot_use() {
        for (attributes, expected) in [
            ("target-pattern='n[0-9]' index='9' devices='a'", None),
            ("target='n1' index='1' devices=' ,'", Some(Fault::NoDevices)),
            ("target-pattern='n[0-9' index='1' devices='a'", Some(Fault::InvalidPattern)),
            ("target='n1' index='10' devices='a'", Some(Fault::IndexOutOfRange)),
        ] {
            let doc = document(attributes);
            let faults = Vec::from_iter(Level::new(&doc, doc.root()).unwrap().faults());
            assert_eq!(faults, Vec::from_iter(expected), "{attributes}");
        }
    }
}
