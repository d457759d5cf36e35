//! The typed views of constraints, through which all other code reads them.
//!
//! A view borrows the document and reads an attribute when it is asked for, so it costs no more than the XML does.
//! [`Constraint`] has what all kinds share, and the view of each kind dereferences to it. Scores stay text, because
//! the value of `red`, `yellow` and `green` depends on cluster properties.

mod kinds;
mod set;

pub use kinds::{Action, Colocation, Discovery, Location, LossPolicy, Order, OrderKind, Side, Ticket};
pub use set::ResourceSet;

use crate::Field;
use rhapsody_xml::{Document, Element};

/// The attributes in which a constraint without sets names a resource, a tag or a template.
pub const RESOURCE_ATTRIBUTES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

/// The kinds of constraint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Location,
    Colocation,
    Order,
    Ticket,
}

impl Kind {
    pub fn element_name(self) -> &'static str {
        match self {
            Kind::Location => "rsc_location",
            Kind::Colocation => "rsc_colocation",
            Kind::Order => "rsc_order",
            Kind::Ticket => "rsc_ticket",
        }
    }
}

/// A constraint of any kind.
#[derive(Debug, Clone, Copy)]
pub struct Constraint<'a> {
    doc: &'a Document,
    element: Element,
    kind: Kind,
}

fn elements(doc: &Document) -> impl Iterator<Item = Element> {
    let configuration = doc.child(doc.root(), "configuration");
    let section = configuration.and_then(|configuration| doc.child(configuration, "constraints"));
    section.into_iter().flat_map(move |section| doc.children(section))
}

/// The constraints of a CIB, in document order, as with the functions for each kind.
pub fn all(doc: &Document) -> impl Iterator<Item = Constraint<'_>> {
    elements(doc).filter_map(move |element| Constraint::new(doc, element))
}

pub fn locations(doc: &Document) -> impl Iterator<Item = Location<'_>> {
    elements(doc).filter_map(move |element| Location::new(doc, element))
}

pub fn colocations(doc: &Document) -> impl Iterator<Item = Colocation<'_>> {
    elements(doc).filter_map(move |element| Colocation::new(doc, element))
}

pub fn orders(doc: &Document) -> impl Iterator<Item = Order<'_>> {
    elements(doc).filter_map(move |element| Order::new(doc, element))
}

pub fn tickets(doc: &Document) -> impl Iterator<Item = Ticket<'_>> {
    elements(doc).filter_map(move |element| Ticket::new(doc, element))
}

impl<'a> Constraint<'a> {
    /// `None` for any other element.
    pub fn new(doc: &'a Document, element: Element) -> Option<Constraint<'a>> {
        let (name, kinds) =
            (doc.name(element), [Kind::Location, Kind::Colocation, Kind::Order, Kind::Ticket]);
        let kind = kinds.into_iter().find(|kind| kind.element_name() == name)?;
        Some(Constraint { doc, element, kind })
    }

    fn attr(self, name: &str) -> Option<&'a str> {
        self.doc.attr(self.element, name)
    }

    fn field<T>(self, name: &str, parse: fn(&str) -> Option<T>) -> Field<'a, T> {
        Field::read(self.doc, self.element, name, parse)
    }

    pub fn element(self) -> Element {
        self.element
    }

    pub fn kind(self) -> Kind {
        self.kind
    }

    pub fn id(self) -> &'a str {
        self.attr("id").unwrap_or_default()
    }

    pub fn score(self) -> Option<&'a str> {
        self.attr("score")
    }

    /// The sets as they are written; see [`ResourceSet::resolved`].
    pub fn sets(self) -> impl Iterator<Item = ResourceSet<'a>> {
        let doc = self.doc;
        doc.children_named(self.element, "resource_set").map(move |element| ResourceSet::new(doc, element))
    }

    pub fn has_sets(self) -> bool {
        self.sets().next().is_some()
    }

    /// The ids that the constraint names outside of sets.
    pub fn direct_resources(self) -> impl Iterator<Item = &'a str> {
        RESOURCE_ATTRIBUTES.into_iter().filter_map(move |name| self.attr(name))
    }

    /// The ids in its sets.
    pub fn set_members(self) -> impl Iterator<Item = &'a str> {
        self.sets().flat_map(ResourceSet::members)
    }

    /// The ids of all resources, tags and templates that the constraint names.
    pub fn resources(self) -> impl Iterator<Item = &'a str> {
        self.direct_resources().chain(self.set_members())
    }

    /// The rules of the deprecated `<lifetime>`.
    pub fn lifetime(self) -> impl Iterator<Item = Element> {
        let doc = self.doc;
        let lifetime = doc.child(self.element, "lifetime");
        lifetime.into_iter().flat_map(move |lifetime| doc.children_named(lifetime, "rule"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cib, Role};

    fn cib() -> Cib {
        Cib::parse(
            "<cib><configuration><constraints>
               <rsc_location id='l' rsc-pattern='!a' node='n1' score='5' resource-discovery='Never'/>
               <rsc_colocation id='c' rsc='a' with-rsc='b' with-rsc-role='Master' influence='perhaps'/>
               <rsc_order id='o' first='a' first-action='stop' then='b'/>
               <rsc_order id='s'><resource_set id='s1' sequential='no'><resource_ref id='c'/></resource_set></rsc_order>
               <rsc_ticket id='t' ticket='x'><resource_set id-ref='s1'/><resource_set id-ref='gone'/></rsc_ticket>
               <unknown/>
             </constraints></configuration></cib>",
        )
        .unwrap()
    }

    #[test]
    fn every_kind_lists_the_resources_that_it_names() {
        let cib = cib();
        let named = all(&cib).map(|each| format!("{}:{}", each.id(), String::from_iter(each.resources())));
        assert_eq!(Vec::from_iter(named), ["l:", "c:ab", "o:ab", "s:c", "t:"]);
    }

    #[test]
    fn a_field_is_absent_valid_or_invalid() {
        let cib = cib();
        let colocation = colocations(&cib).next().unwrap();
        assert_eq!(colocation.dependent().role().checked(), Ok(None));
        assert_eq!(colocation.primary().role().checked(), Ok(Some(Role::Promoted)));
        assert_eq!(colocation.primary().role().text(), Some("Master"));
        assert_eq!(colocation.influence().checked(), Err("perhaps"));
        assert_eq!(locations(&cib).next().unwrap().discovery().value(), Some(Discovery::Never));
    }

    #[test]
    fn the_second_action_of_an_order_defaults_to_the_first() {
        let cib = cib();
        assert_eq!(Vec::from_iter(orders(&cib).map(Order::actions)), [("stop", "stop"), ("start", "start")]);
    }

    #[test]
    fn a_set_may_refer_to_another() {
        let cib = cib();
        let sets = tickets(&cib).next().unwrap().sets();
        let resolved = sets.map(|set| set.resolved().map(ResourceSet::is_sequential));
        assert_eq!(Vec::from_iter(resolved), [Ok(false), Err("gone")]);
    }
}
