//! The view of a resource set.

use super::{Action, OrderKind};
use crate::{Field, Role, boolean, rules};
use rhapsody_xml::{Document, Element};

/// A `<resource_set>` of a constraint.
#[derive(Debug, Clone, Copy)]
pub struct ResourceSet<'a> {
    doc: &'a Document,
    element: Element,
}

impl<'a> ResourceSet<'a> {
    /// `element` must be a `<resource_set>`.
    pub fn new(doc: &'a Document, element: Element) -> ResourceSet<'a> {
        ResourceSet { doc, element }
    }

    fn attr(self, name: &str) -> Option<&'a str> {
        self.doc.attr(self.element, name)
    }

    fn field<T>(self, name: &str, parse: fn(&str) -> Option<T>) -> Field<'a, T> {
        Field::read(self.doc, self.element, name, parse)
    }

    /// The set that this one stands for by `id-ref`, or else itself. The error is the id that no set has.
    pub fn resolved(self) -> Result<ResourceSet<'a>, &'a str> {
        let element = rules::referenced(self.doc, self.element);
        element
            .map(|element| ResourceSet { element, ..self })
            .ok_or_else(|| self.attr("id-ref").unwrap_or(""))
    }

    pub fn element(self) -> Element {
        self.element
    }

    pub fn id(self) -> &'a str {
        self.attr("id").unwrap_or_default()
    }

    /// The ids of its resources, tags and templates.
    pub fn members(self) -> impl Iterator<Item = &'a str> {
        self.references().map(|(id, _)| id)
    }

    /// As [`ResourceSet::members`], each with its `<resource_ref>`. One without an id has an empty one.
    pub fn references(self) -> impl Iterator<Item = (&'a str, Element)> {
        let doc = self.doc;
        let references = doc.children_named(self.element, "resource_ref");
        references.map(move |reference| (doc.attr(reference, "id").unwrap_or_default(), reference))
    }

    pub fn sequential(self) -> Field<'a, bool> {
        self.field("sequential", boolean::parse)
    }

    /// Whether the constraint also holds between the members, which is the default.
    pub fn is_sequential(self) -> bool {
        self.sequential().value().unwrap_or(true)
    }

    pub fn require_all(self) -> Field<'a, bool> {
        self.field("require-all", boolean::parse)
    }

    /// Only a set of an order has this, as with [`ResourceSet::action`] and [`ResourceSet::order_kind`].
    pub fn symmetrical(self) -> Field<'a, bool> {
        self.field("symmetrical", boolean::parse)
    }

    pub fn action(self) -> Field<'a, Action> {
        self.field("action", Action::parse)
    }

    pub fn order_kind(self) -> Field<'a, OrderKind> {
        self.field("kind", OrderKind::parse)
    }

    /// `group` or `listed`.
    pub fn ordering(self) -> Option<&'a str> {
        self.attr("ordering")
    }

    pub fn role(self) -> Field<'a, Role> {
        self.field("role", Role::parse)
    }

    pub fn score(self) -> Option<&'a str> {
        self.attr("score")
    }
}
