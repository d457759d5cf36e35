//! The working copy: a configuration that is changed object by object until it is committed.
//!
//! As in crmsh, the members of a group, clone or bundle come after its attribute lists. [`WorkingCopy::attempt`] rolls a
//! failed change back.

mod ids;
mod put;
mod references;
mod remove;
mod rename;

pub use ids::fill as fill_ids;
pub use put::{Existing, name_in};
pub use references::named_by;

use crate::language::{Kind, RenderContext, Shown, is_child, show};
use rhapsody_cib::merge::merge;
use rhapsody_cib::{Cib, patch};
use rhapsody_xml::Element;
use rustc_hash::FxHashSet;

/// An element of the configuration that has its own command, such as a primitive or a constraint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Object {
    pub kind: Kind,
    pub element: Element,
}

pub struct WorkingCopy {
    /// The CIB as it was read.
    pub before: Cib,
    /// `before` in normalized form: the baseline for detecting and merging changes.
    baseline: Cib,
    /// The CIB with the uncommitted changes.
    pub cib: Cib,
    /// Names of objects that were made or changed since the last commit.
    pub touched: FxHashSet<(Kind, String)>,
}

/// Returns an object's name: its id, the `uname` of a node, or a fixed name for the fencing topology.
pub fn name_of(cib: &Cib, object: Object) -> &str {
    match object.kind {
        Kind::Node => cib.attr(object.element, "uname").unwrap_or_default(),
        Kind::Topology => "fencing_topology",
        _ => cib.attr(object.element, "id").unwrap_or_default(),
    }
}

/// Returns a "did you mean" suffix for the error about an unknown object.
pub fn did_you_mean(cib: &Cib, name: &str) -> String {
    crate::suggest::hint(name, objects(cib).into_iter().map(|object| name_of(cib, object)))
}

/// All objects, in the order of the document.
pub fn objects(cib: &Cib) -> Vec<Object> {
    let mut found = Vec::new();
    let Some(configuration) = cib.configuration() else { return found };
    for section in cib.children(configuration) {
        let name = cib.name(section);
        if name == Kind::Topology.tag() {
            found.push(Object { kind: Kind::Topology, element: section });
            continue;
        }
        let mut todo: Vec<Element> = cib.children(section).collect();
        todo.reverse();
        while let Some(element) = todo.pop() {
            let Some(kind) = Kind::of_tag(cib.name(element), name) else { continue };
            found.push(Object { kind, element });
            if kind.is_container() {
                let children: Vec<Element> = cib.children(element).collect();
                todo.extend(children.into_iter().rev().filter(|child| is_child(cib.name(*child))));
            }
        }
    }
    found
}

/// Finds an object by name. A node is returned only if no other object has that name.
pub fn find(cib: &Cib, name: &str) -> Option<Object> {
    let configuration = cib.configuration()?;
    let topology = cib.fencing_topology().filter(|_| name == "fencing_topology");
    let is_named = |e| object_at(cib, e).is_some_and(|object| object.kind != Kind::Node);
    let node = || cib.children_named(cib.nodes()?, "node").find(|e| cib.attr(*e, "uname") == Some(name));
    let named = cib.with_attr(configuration, "id", name, is_named).next();
    named.or(topology).or_else(node).and_then(|e| object_at(cib, e))
}

/// Returns `element` as an object, if [`objects`] would list it.
fn object_at(cib: &Cib, element: Element) -> Option<Object> {
    let (tag, parent) = (cib.name(element), cib.parent(element)?);
    let kind = if cib.name(parent) == "configuration" {
        Some(Kind::Topology).filter(|kind| kind.tag() == tag)
    } else if cib.parent(parent) == cib.configuration() {
        Kind::of_tag(tag, cib.name(parent))
    } else {
        object_at(cib, parent).filter(|outer| outer.kind.is_container() && is_child(tag))?;
        Kind::of_tag(tag, "resources")
    };
    kind.map(|kind| Object { kind, element })
}

pub fn node_names(cib: &Cib) -> Vec<String> {
    let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
    nodes.filter_map(|node| cib.attr(node, "uname")).map(str::to_owned).collect()
}

impl WorkingCopy {
    pub fn new(before: Cib) -> WorkingCopy {
        let mut cib = before.clone();
        normalize(&mut cib);
        cib.index_for_edits();
        WorkingCopy { before, baseline: cib.clone(), cib, touched: FxHashSet::default() }
    }

    pub fn is_changed(&self) -> bool {
        patch::diff(&self.baseline, &self.cib).is_some()
    }

    /// Merges the changes of the working copy into `current`, the cluster's current CIB. Fails on a conflict.
    pub fn merge_onto(&self, current: &Cib) -> Result<Cib, String> {
        if current.version() == self.before.version() {
            return Ok(self.cib.clone());
        }
        let mut theirs = current.clone();
        normalize(&mut theirs);
        merge(&self.baseline, &self.cib, &theirs).map_err(|clashes| {
            format!(
                "the same objects were changed concurrently, nothing is committed:\n{}\n'refresh' in \
                 configure loads the current configuration and discards uncommitted changes",
                clashes.join("\n")
            )
        })
    }

    pub fn find(&self, name: &str) -> Option<Object> {
        find(&self.cib, name)
    }

    /// Records that an object has changed, so that the next commit checks it.
    pub fn touch(&mut self, kind: Kind, name: &str) {
        self.touched.insert((kind, name.to_owned()));
    }

    pub fn is_touched(&self, kind: Kind, name: &str) -> bool {
        self.touched.contains(&(kind, name.to_owned()))
    }

    /// Applies `change`, and rolls it back if it fails.
    pub fn attempt<T>(
        &mut self,
        change: impl FnOnce(&mut WorkingCopy) -> Result<T, String>,
    ) -> Result<T, String> {
        let (cib, touched) = (self.cib.clone(), self.touched.clone());
        change(self).inspect_err(|_| {
            self.cib = cib;
            self.cib.index_for_edits();
            self.touched = touched;
        })
    }

    /// Ids that something refers to by `id-ref`.
    fn referenced(&self) -> FxHashSet<String> {
        let all = self.cib.configuration().into_iter().flat_map(|top| self.cib.descendants(top));
        all.filter_map(|e| self.cib.attr(e, "id-ref")).map(str::to_owned).collect()
    }

    /// Renders objects, masking the values whose names match one of `secrets`.
    pub fn show(&self, objects: &[Object], secrets: &[String]) -> Vec<Shown> {
        let nodes = node_names(&self.cib);
        let referenced = self.referenced();
        let context = RenderContext { doc: &self.cib, nodes: &nodes, referenced: &referenced, secrets };
        objects.iter().map(|object| show(&context, object.kind, object.element)).collect()
    }
}

/// Element, attribute and default value. Normalization removes attributes that have their default value.
const DEFAULTS: [(&str, &str, &str); 5] = [
    ("node", "type", "member"),
    ("node", "type", "normal"),
    ("rule", "boolean-op", "and"),
    ("resource_set", "sequential", "true"),
    ("resource_set", "require-all", "true"),
];

/// Removes attributes that have their default value, and moves each container's members after its attribute lists.
fn normalize(cib: &mut Cib) {
    for e in cib.configuration().into_iter().flat_map(|top| cib.descendants(top)).collect::<Vec<_>>() {
        let defaults = DEFAULTS
            .iter()
            .filter(|(tag, name, value)| cib.name(e) == *tag && cib.attr(e, name) == Some(value));
        for name in defaults.map(|(_, name, _)| *name).collect::<Vec<_>>() {
            cib.remove_attr(e, name);
        }
    }
    for object in objects(cib).into_iter().filter(|object| object.kind.is_container()) {
        let children: Vec<Element> = cib.children(object.element).collect();
        let Some(first) = children.iter().position(|child| is_child(cib.name(*child))) else { continue };
        if children[first..].iter().all(|child| is_child(cib.name(*child))) {
            continue;
        }
        for child in children.into_iter().filter(|child| is_child(cib.name(*child))).collect::<Vec<_>>() {
            cib.move_before(child, object.element, None);
        }
    }
}
