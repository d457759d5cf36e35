//! Deletes objects and the references to them.

use super::{Object, WorkingCopy, find, name_of, references};
use crate::language::{Kind, is_child};

impl WorkingCopy {
    /// Deletes objects, and returns the names that were not found. The members of a group, clone or bundle remain
    /// unless they are named too. A constraint is deleted with its last resource.
    pub fn delete(&mut self, names: &[&str]) -> Vec<String> {
        let mut missing = Vec::new();
        let mut found: Vec<(Kind, &str)> = Vec::new();
        for name in names {
            match find(&self.cib, name) {
                Some(object) => found.push((object.kind, name)),
                None => missing.push((*name).to_owned()),
            }
        }
        // Delete clones, then groups, then primitives, so that each has already left a deleted container.
        found.sort_by_key(|(kind, _)| std::cmp::Reverse(if kind.is_resource() { Some(*kind) } else { None }));
        for (_, name) in found {
            // An earlier deletion may have removed this object too.
            if let Some(object) = find(&self.cib, name) {
                self.remove(object);
            }
        }
        missing
    }

    /// Deletes everything but nodes.
    pub fn erase(&mut self) {
        let sections =
            self.cib.configuration().into_iter().flat_map(|top| self.cib.children(top).collect::<Vec<_>>());
        for section in sections.collect::<Vec<_>>() {
            match self.cib.name(section) {
                "nodes" => {}
                "fencing-topology" => self.cib.remove(section),
                _ => self.cib.clear(section),
            }
        }
        self.touched.retain(|(kind, _)| *kind == Kind::Node);
    }

    pub(super) fn remove(&mut self, object: Object) {
        let name = name_of(&self.cib, object).to_owned();
        if let Some(parent) = self.cib.parent(object.element).and_then(|parent| self.container(parent)) {
            // A clone is deleted with its child, and a group with its last member.
            let parent_element = parent.element;
            let children = self.cib.children(parent_element).filter(|e| is_child(self.cib.name(*e))).count();
            let may_stay = parent.kind == Kind::Bundle || (parent.kind == Kind::Group && children > 1);
            if !may_stay {
                self.remove(parent);
            }
        }
        if object.kind.is_container() {
            let children = self.release(object.element);
            match children.first() {
                Some(first) => references::point_to(&mut self.cib, &name, first),
                None => references::forget(&mut self.cib, &name),
            }
        } else if matches!(object.kind, Kind::Primitive | Kind::Template) {
            references::forget(&mut self.cib, &name);
        }
        self.cib.remove(object.element);
        self.touched.remove(&(object.kind, name));
    }
}
