//! Computes the patch between two CIBs.

use super::matching::{Key, Pair, Siblings, match_in_order, match_nodes};
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashSet;

/// Returns the patch that turns `old` into `new`, or `None` if they differ only in white space.
pub fn diff(old: &Document, new: &Document) -> Option<String> {
    let path = format!("/{}", new.name(new.root()));
    let mut differ = Differ { old, new, path, deletions: Vec::new(), changes: Vec::new() };
    differ.compare_elements(old.root(), new.root());
    if differ.deletions.is_empty() && differ.changes.is_empty() {
        return None;
    }
    let mut patch = empty_patch(old, new);
    for change in differ.deletions.into_iter().chain(differ.changes) {
        change.write(&mut patch, new);
    }
    Some(patch.write(patch.root()))
}

/// A patch with the versions of both documents, and no changes yet.
fn empty_patch(old: &Document, new: &Document) -> Document {
    let mut patch = Document::new("diff");
    let root = patch.root();
    patch.set_attr(root, "format", "2");
    let version = patch.append(root, "version");
    for (name, doc) in [("source", old), ("target", new)] {
        let e = patch.append(version, name);
        for attr in ["admin_epoch", "epoch", "num_updates"] {
            patch.set_attr(e, attr, doc.attr(doc.root(), attr).unwrap_or("0"));
        }
    }
    patch
}

/// One `<change>` of a patch. Its elements belong to the new document.
enum Change {
    /// Only a comment is addressed with a position.
    Delete {
        path: String,
        position: Option<usize>,
    },
    /// `set` and `unset` are names of attributes.
    Modify {
        path: String,
        set: Vec<String>,
        unset: Vec<String>,
        result: Element,
    },
    Create {
        parent_path: String,
        position: usize,
        node: Element,
    },
    Move {
        path: String,
        position: usize,
    },
}

impl Change {
    fn write(self, patch: &mut Document, new: &Document) {
        match self {
            Change::Delete { path, position } => _ = append_change(patch, "delete", &path, position),
            Change::Modify { path, set, unset, result } => {
                let change = append_change(patch, "modify", &path, None);
                let list = patch.append(change, "change-list");
                for name in set {
                    let attr = append_attribute_change(patch, list, &name, "set");
                    patch.set_attr(attr, "value", new.attr(result, &name).unwrap_or(""));
                }
                for name in unset {
                    append_attribute_change(patch, list, &name, "unset");
                }
                let wrapper = patch.append(change, "change-result");
                let copy = patch.append(wrapper, new.name(result));
                for (name, value) in new.attrs(result) {
                    patch.set_attr(copy, name, value);
                }
            }
            Change::Create { parent_path, position, node } => {
                let change = append_change(patch, "create", &parent_path, Some(position));
                patch.copy_from(change, usize::MAX, new, node);
            }
            Change::Move { path, position } => _ = append_change(patch, "move", &path, Some(position)),
        }
    }
}

fn append_change(patch: &mut Document, operation: &str, path: &str, position: Option<usize>) -> Element {
    let root = patch.root();
    let change = patch.append(root, "change");
    patch.set_attr(change, "operation", operation);
    patch.set_attr(change, "path", path);
    if let Some(position) = position {
        patch.set_attr(change, "position", &position.to_string());
    }
    change
}

fn append_attribute_change(patch: &mut Document, list: Element, name: &str, operation: &str) -> Element {
    let attr = patch.append(list, "change-attr");
    patch.set_attr(attr, "name", name);
    patch.set_attr(attr, "operation", operation);
    attr
}

struct Differ<'a> {
    old: &'a Document,
    new: &'a Document,
    /// The path of the element being compared.
    path: String,
    /// Kept apart, because a patch lists them before all other changes.
    deletions: Vec<Change>,
    changes: Vec<Change>,
}

impl Differ<'_> {
    /// Compares two elements that have the same key.
    fn compare_elements(&mut self, before: Element, after: Element) {
        self.compare_attributes(before, after);
        self.compare_children(before, after);
    }

    /// Compares two child elements, with their step appended to the path.
    fn compare_child(&mut self, before: Element, after: Element) {
        let length = self.path.len();
        push_step(&mut self.path, Key::new(self.new, after));
        self.compare_elements(before, after);
        self.path.truncate(length);
    }

    fn compare_attributes(&mut self, before: Element, after: Element) {
        let (old, new) = (self.old, self.new);
        if old.attrs(before).eq(new.attrs(after)) {
            return;
        }
        let changed = new.attrs(after).filter(|&(name, value)| old.attr(before, name) != Some(value));
        let mut set: Vec<String> = changed.map(|(name, _)| name.to_owned()).collect();
        let removed = old.attrs(before).filter(|(name, _)| !new.has_attr(after, name));
        let unset: Vec<String> = removed.map(|(name, _)| name.to_owned()).collect();
        if set.is_empty() && unset.is_empty() {
            // Only the order of the attributes differs. It must be patched, because it affects digests.
            set = new.attrs(after).map(|(name, _)| name.to_owned()).collect();
        }
        self.changes.push(Change::Modify { path: self.path.clone(), set, unset, result: after });
    }

    fn compare_children(&mut self, before: Element, after: Element) {
        let (old, new) = (Siblings::within(self.old, before), Siblings::within(self.new, after));
        if match_in_order(&old, &new) {
            for (&old_node, &new_node) in old.nodes.iter().zip(&new.nodes) {
                if self.new.is_element(new_node) {
                    self.compare_child(old_node, new_node);
                }
            }
            return;
        }
        let pairs = match_nodes(&old, &new);
        self.delete_unmatched(&old.nodes, &pairs);
        let mut pairs = pairs.into_iter().peekable();
        for (position, &node) in new.nodes.iter().enumerate() {
            let Some(pair) = pairs.next_if(|pair| pair.new == node) else {
                self.changes.push(Change::Create { parent_path: self.path.clone(), position, node });
                continue;
            };
            if self.new.is_element(node) {
                self.compare_child(pair.old, node);
                if pair.is_moved {
                    let path = self.child_path(Key::new(self.new, node));
                    self.changes.push(Change::Move { path, position });
                }
            }
        }
    }

    /// Records the deletion of each old node that is in no pair. A patch is applied in order, which fixes the order
    /// here:
    ///
    /// 1. Comments, while no element is deleted yet. They are addressed by position, and each deleted comment lowers
    ///    the positions of the later ones by one.
    /// 2. Elements with an id.
    /// 3. Elements without an id. Their path selects the first remaining sibling of that name, so the siblings that
    ///    have an id must be gone by then.
    fn delete_unmatched(&mut self, old_nodes: &[Element], pairs: &[Pair]) {
        let matched: FxHashSet<Element> = pairs.iter().map(|pair| pair.old).collect();
        let mut deleted_comments = 0;
        let mut with_id = Vec::new();
        let mut without_id = Vec::new();
        for (position, &node) in old_nodes.iter().enumerate().filter(|(_, node)| !matched.contains(*node)) {
            let key = Key::new(self.old, node);
            let path = self.child_path(key);
            match key {
                Key::Comment(_) => {
                    self.deletions.push(Change::Delete { path, position: Some(position - deleted_comments) });
                    deleted_comments += 1;
                }
                Key::Element { id: Some(_), .. } => with_id.push(path),
                Key::Element { id: None, .. } => without_id.push(path),
            }
        }
        let element_paths = with_id.into_iter().chain(without_id);
        self.deletions.extend(element_paths.map(|path| Change::Delete { path, position: None }));
    }

    fn child_path(&self, key: Key) -> String {
        let mut path = self.path.clone();
        push_step(&mut path, key);
        path
    }
}

fn push_step(path: &mut String, key: Key) {
    match key {
        Key::Comment(_) => path.push_str("/comment"),
        Key::Element { name, id: None } => path.extend(["/", name]),
        Key::Element { name, id: Some(id) } => path.extend(["/", name, "[@id='", id, "']"]),
    }
}
