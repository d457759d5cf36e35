//! Applies the objects of a loaded or edited text to the working copy, replacing those that exist.

use super::container::{adopt_members, release_members};
use super::extend::is_extensible;
use super::fragment::{complete, matching_node};
use super::object::find_of_kind;
use super::{Object, WorkingCopy, find, ids, name_in, name_of, named_by};
use crate::language::{CHILD, Fragment, Kind};
use rhapsody_cib::Cib;
use rhapsody_xml::Document;
use rustc_hash::FxHashSet;

/// How [`WorkingCopy::update`] treats a node or a set of options that already exists. Other objects are always
/// replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Existing {
    Replace,
    Extend,
}

impl WorkingCopy {
    /// Adds or replaces objects, which may be given in any order.
    pub fn update(&mut self, mut fragments: Vec<Fragment>, mode: Existing) -> Result<(), String> {
        prepare(&self.cib, &mut fragments)?;
        // Release all members first, because they may move from one container to another.
        for container in fragments.iter().filter(|fragment| fragment.kind.is_container()) {
            if let Some(old) = old_version(&self.cib, container) {
                release_members(&mut self.cib, old.element);
            }
        }
        let constraints: Vec<(Kind, String)> = fragments
            .iter()
            .filter(|fragment| fragment.kind.is_constraint())
            .map(|fragment| (fragment.kind, name_in(fragment)))
            .collect();
        let mut objects = Vec::new();
        for fragment in fragments {
            let old = old_version(&self.cib, &fragment);
            let object = match old {
                Some(old) if mode == Existing::Replace || !is_extensible(old.kind) => {
                    self.replace(old, fragment)?
                }
                _ => self.add(fragment)?,
            };
            objects.push(object);
        }
        ids::complete(&mut self.cib, &objects)?;
        constraints.iter().try_for_each(|(kind, name)| check_resources_exist(&self.cib, *kind, name))
    }

    /// Replaces an object in place. A node keeps its id, and so do the lists, pairs and operations that match.
    fn replace(&mut self, old: Object, mut fragment: Fragment) -> Result<Object, String> {
        let cib = &mut self.cib;
        let name = name_of(cib, old).to_owned();
        let root = fragment.doc.root();
        if let (Kind::Node, Some(id)) = (old.kind, cib.attr(old.element, "id")) {
            fragment.doc.set_attr(root, "id", id);
        }
        let parent = cib.parent(old.element).unwrap_or_else(|| cib.root());
        let element = cib.copy_before(parent, Some(old.element), &fragment.doc, root);
        ids::inherit(cib, old.element, element);
        cib.remove(old.element);
        adopt_members(cib, Object { kind: old.kind, element }, &name)?;
        self.touch(old.kind, &name);
        Ok(Object { kind: old.kind, element })
    }
}

/// Completes the definitions, refuses duplicates, and sorts them so that members come before their containers.
fn prepare(cib: &Cib, fragments: &mut [Fragment]) -> Result<(), String> {
    for fragment in fragments.iter_mut() {
        complete(cib, fragment)?;
    }
    let mut defined = FxHashSet::default();
    for fragment in fragments.iter() {
        let name = name_in(fragment);
        if !defined.insert((fragment.kind, name.clone())) {
            let noun = if fragment.kind.is_resource() { "resource" } else { "object" };
            return Err(format!("Duplicate {noun}: {name}"));
        }
    }
    for container in fragments.iter_mut().filter(|fragment| fragment.kind.is_container()) {
        replace_inline_members(&mut container.doc, &defined);
    }
    fragments.sort_by_key(|fragment| fragment.kind);
    Ok(())
}

/// Replaces a container's inline members with references, if they are also in `defined`. A container shown as XML
/// includes its members, which are shown separately as well.
fn replace_inline_members(doc: &mut Document, defined: &FxHashSet<(Kind, String)>) {
    let root = doc.root();
    for child in doc.children(root).collect::<Vec<_>>() {
        let id = doc.attr(child, "id").unwrap_or_default().to_owned();
        let kind = Kind::of_tag(doc.name(child), "resources");
        if kind.is_some_and(|kind| defined.contains(&(kind, id.clone()))) {
            let reference = doc.insert(root, doc.position(child), CHILD);
            doc.set_attr(reference, "id", &id);
            doc.remove(child);
        }
    }
}

/// Finds the configured object that `fragment` redefines.
fn old_version(cib: &Cib, fragment: &Fragment) -> Option<Object> {
    match fragment.kind {
        Kind::Node => matching_node(cib, fragment),
        kind => find_of_kind(cib, kind, &name_in(fragment)),
    }
}

/// Fails if the constraint of this kind and name refers to a resource that does not exist.
fn check_resources_exist(cib: &Cib, kind: Kind, name: &str) -> Result<(), String> {
    let Some(constraint) = find(cib, name).filter(|object| object.kind == kind) else { return Ok(()) };
    for id in named_by(cib, constraint.element) {
        if find(cib, id).is_none_or(|object| object.kind == Kind::Node) {
            return Err(format!("{} {name} refers to missing resource {id}", kind.command()));
        }
    }
    Ok(())
}
