//! A wrapper around a CIB, with shorthands to find and write its elements.

use rhapsody_cib::nvpair;
use rhapsody_xml::{Document, Element};

const EMPTY: &str = "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.2' admin_epoch='0' epoch='1' \
    num_updates='0' have-quorum='1' dc-uuid='n1'><configuration><crm_config><cluster_property_set \
    id='options'/></crm_config><nodes/><resources/><constraints/><rsc_defaults><meta_attributes \
    id='defaults'/></rsc_defaults></configuration><status/></cib>";

/// Throughout this type, an empty string stands for an attribute that is absent.
#[derive(Clone)]
pub struct Cib {
    pub doc: Document,
}

impl Cib {
    pub fn empty() -> Cib {
        Cib { doc: Document::parse(EMPTY).expect("the text is well-formed") }
    }

    /// Returns all elements called `name`.
    pub fn elements(&self, name: &str) -> Vec<Element> {
        self.elements_in(self.doc.root(), name)
    }

    /// Returns the elements called `name` in the subtree of `top`, which includes `top` itself.
    pub fn elements_in(&self, top: Element, name: &str) -> Vec<Element> {
        self.doc.descendants(top).filter(|&element| self.doc.name(element) == name).collect()
    }

    pub fn section(&self, name: &str) -> Element {
        let mut elements = self.doc.descendants(self.doc.root());
        elements.find(|&element| self.doc.name(element) == name).expect("every CIB has the section")
    }

    pub fn attr(&self, element: Element, name: &str) -> &str {
        self.doc.attr(element, name).unwrap_or_default()
    }

    pub fn id(&self, element: Element) -> String {
        self.attr(element, "id").to_owned()
    }

    /// Sets attributes, skipping those with an empty value.
    pub fn set_attrs(&mut self, element: Element, attributes: &[(&str, &str)]) {
        for (name, value) in attributes.iter().filter(|(_, value)| !value.is_empty()) {
            self.doc.set_attr(element, name, value);
        }
    }

    /// Appends an element whose id is `prefix` and the lowest free number.
    pub fn add(&mut self, parent: Element, name: &str, prefix: &str, attributes: &[(&str, &str)]) -> Element {
        let mut ids = (1..u32::MAX).map(|number| format!("{prefix}{number}"));
        let id = ids.find(|id| self.doc.by_id(id).is_none()).unwrap_or_default();
        let element = self.ensure_child(parent, name, &id);
        self.set_attrs(element, attributes);
        element
    }

    /// Appends the constraint `rsc_KIND`.
    pub fn add_constraint(&mut self, kind: &str, attributes: &[(&str, &str)]) -> Element {
        self.add(self.section("constraints"), &format!("rsc_{kind}"), kind, attributes)
    }

    /// Returns the child with that name and id, and appends it if it is missing.
    pub fn ensure_child(&mut self, parent: Element, name: &str, id: &str) -> Element {
        let existing = self.doc.children_named(parent, name).find(|&child| self.attr(child, "id") == id);
        existing.unwrap_or_else(|| {
            let child = self.doc.append(parent, name);
            self.set_attrs(child, &[("id", id)]);
            child
        })
    }

    /// Sets a name-value pair in the owner's block of this kind, such as `utilization`.
    pub fn set_pair(&mut self, owner: Element, kind: &str, name: &str, value: &str) {
        let block = nvpair::block_mut(&mut self.doc, owner, kind);
        nvpair::set(&mut self.doc, block, name, value);
    }

    pub fn set_meta(&mut self, resource: Element, name: &str, value: &str) {
        self.set_pair(resource, "meta_attributes", name, value);
    }

    pub fn set_property(&mut self, name: &str, value: &str) {
        self.set_pair(self.section("crm_config"), "cluster_property_set", name, value);
    }

    /// Removes the elements below `parent`, at any depth, that satisfy `filter`.
    pub fn remove_where(&mut self, parent: Element, filter: impl Fn(&Cib, Element) -> bool) {
        let below = self.doc.descendants(parent).filter(|&element| element != parent);
        let matching: Vec<Element> = below.filter(|&element| filter(self, element)).collect();
        // Children go first, because removing an element invalidates the handles of its subtree.
        for element in matching.into_iter().rev() {
            self.doc.remove(element);
        }
    }
}

/// Strips the instance number from the id of a cloned primitive: `redis` for `redis:0`.
pub fn without_instance(id: &str) -> &str {
    id.split(':').next().unwrap_or(id)
}
