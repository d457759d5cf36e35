//! A wrapper around a CIB, with shorthands to find and write its elements.

use rhapsody_cib::nvpair;
use rhapsody_xml::{Document, Element};

#[derive(Clone)]
pub struct Cib(pub Document);

impl Cib {
    pub fn empty() -> Cib {
        let text = "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.2' admin_epoch='0' epoch='1' \
            num_updates='0' have-quorum='1' dc-uuid='n1'><configuration><crm_config><cluster_property_set \
            id='options'/></crm_config><nodes/><resources/><constraints/><rsc_defaults><meta_attributes \
            id='defaults'/></rsc_defaults></configuration><status/></cib>";
        Cib(Document::parse(text).expect("the text is well-formed"))
    }

    /// Returns the elements called `name` in the subtree of `parent`.
    pub fn below(&self, parent: Element, name: &str) -> Vec<Element> {
        self.0.descendants(parent).filter(|&e| self.0.name(e) == name).collect()
    }

    pub fn all(&self, name: &str) -> Vec<Element> {
        self.below(self.0.root(), name)
    }

    pub fn section(&self, name: &str) -> Element {
        self.0
            .descendants(self.0.root())
            .find(|&e| self.0.name(e) == name)
            .expect("every CIB has the section")
    }

    /// Returns an attribute's value, or an empty string if it is missing.
    pub fn attr(&self, element: Element, name: &str) -> &str {
        self.0.attr(element, name).unwrap_or_default()
    }

    pub fn id(&self, element: Element) -> String {
        self.attr(element, "id").to_owned()
    }

    /// Sets attributes, skipping those with an empty value.
    pub fn set(&mut self, element: Element, attributes: &[(&str, &str)]) {
        for (name, value) in attributes.iter().filter(|(_, value)| !value.is_empty()) {
            self.0.set_attr(element, name, value);
        }
    }

    /// Appends an element whose id is `prefix` and the lowest free number.
    pub fn add(&mut self, parent: Element, name: &str, prefix: &str, attributes: &[(&str, &str)]) -> Element {
        let id =
            (1..u32::MAX).map(|number| format!("{prefix}{number}")).find(|id| self.0.by_id(id).is_none());
        let element = self.child(parent, name, &id.unwrap_or_default());
        self.set(element, attributes);
        element
    }

    /// The child with that name and id, created if it is missing.
    pub fn child(&mut self, parent: Element, name: &str, id: &str) -> Element {
        let found = self.0.children_named(parent, name).find(|&e| self.attr(e, "id") == id);
        found.unwrap_or_else(|| {
            let element = self.0.append(parent, name);
            self.set(element, &[("id", id)]);
            element
        })
    }

    /// Sets a name-value pair in the owner's list of this kind, such as `utilization`.
    pub fn pair(&mut self, owner: Element, kind: &str, name: &str, value: &str) {
        let block = nvpair::block_mut(&mut self.0, owner, kind);
        nvpair::set(&mut self.0, block, name, value);
    }

    pub fn meta(&mut self, resource: Element, name: &str, value: &str) {
        self.pair(resource, "meta_attributes", name, value);
    }

    pub fn property(&mut self, name: &str, value: &str) {
        self.pair(self.section("crm_config"), "cluster_property_set", name, value);
    }

    pub fn constraint(&mut self, kind: &str, attributes: &[(&str, &str)]) -> Element {
        self.add(self.section("constraints"), &format!("rsc_{kind}"), kind, attributes)
    }

    pub fn remove_where(&mut self, parent: Element, filter: impl Fn(&Cib, Element) -> bool) {
        let found: Vec<Element> =
            self.0.descendants(parent).filter(|&e| e != parent && filter(self, e)).collect();
        found.into_iter().rev().for_each(|element| self.0.remove(element));
    }
}
